import {
  deepEqual,
  hasDigest,
  type ImageNode,
  imageNamespace,
  isImageId,
  isImageReference,
  resources,
  shortImageName,
} from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { imageRecordKey } from '@berth/api/images';
import { found, inParallel } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import {
  appliedTemplate,
  isIdle,
  type ServiceImage,
  type StackService,
  templateOf,
  type Workload,
} from '@berth/compose';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { resourceOf } from '../cluster/stack-objects.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import { askedNodesMax, faultText, type ImageFault, type ImageInspections } from './image-inspection.ts';
import { buildOf } from './image-references.ts';
import type { PlanOptions, StackPlan } from './stack-plan.ts';
import { restartReason } from './unchanged-services.ts';

/** In a larger cluster, only the nodes on which a service runs now get its image before the deploy. */
const smallClusterNodesMax = 5;
/** The other nodes of a larger service pull the image during its rolling update. */
const preparedNodesMax = 10;
const nodesAtOnce = 3;

interface ImageCheck {
  readonly context: DeployContext;
  readonly plan: Omit<StackPlan, 'obstacles'>;
  readonly inspections: ImageInspections;
  readonly options: PlanOptions;
}

/**
 * Makes sure that the pods which a deploy creates can get their images. Returns a message for each image that they
 * cannot get. Without `pullTimeoutMs`, it assumes that builds and pulls would succeed.
 */
export async function imageObstacles(check: ImageCheck): Promise<readonly string[]> {
  const { context, inspections, options, plan } = check;
  const isDryRun = options.pullTimeoutMs === undefined;
  const obstacles: string[] = [];
  const unchecked = new Set<string>();
  for (const service of plan.services.filter(({ workload }) => !isIdle(workload)))
    for (const image of service.images) {
      const build = buildOf(plan.builds, image.name);
      const isBuilt = build !== undefined && options.existing?.has(build.image) !== true;
      const fault = isBuilt && isDryRun ? undefined : await faultOf(image, service, check);
      if (fault === undefined || (isDryRun && fault.kind === 'absent' && isPullable(image))) continue;
      if (fault.kind !== 'unknown')
        obstacles.push(
          `${image.origin}: the image ${image.name} ${faultText(fault)}. ${remedyFor(fault, image, inspections)}`,
        );
      else if (!isDryRun && !isBuilt && inspections.failures.has(image.name)) unchecked.add(image.name);
    }
  if (unchecked.size > 0)
    context.terminal.error(
      `Warning: no node can be asked about ${[...unchecked].join(', ')}, so it is unknown whether these images exist, and new VOLUMEs in them get no claims`,
    );
  return obstacles;
}

async function faultOf(image: ServiceImage, service: StackService, check: ImageCheck): Promise<ImageFault | undefined> {
  const { inspections, options, plan } = check;
  const live = plan.live.get(service.workload.metadata.name ?? '');
  const own = [
    ...new Set(
      live?.allPods.flatMap(({ metadata, spec }) => (metadata.deletionTimestamp ? [] : (spec.nodeName ?? []))),
    ),
  ];
  const isDown = own.some((node) => inspections.unreachableNodes.has(node));
  const isUpdated = plan.forceRecreate || !hasSameTemplate(service.workload, live?.workload);
  const startsPods = isUpdated || (!isDown && restartReason(plan, service) !== undefined);
  const first = inspections.faults.get(image.name);
  const nodes = live === undefined ? [] : possibleNodes(service.workload, live.workload, own, options.nodes);
  const faultOnNodes = async (isPulled: boolean): Promise<ImageFault | undefined> => {
    const faults = new Map<string, ImageFault | undefined>();
    await inParallel(nodes, nodesAtOnce, async (node) => {
      faults.set(node, await inspections.faultOn(node, image, { isPulled }));
    });
    // A node that does not respond matters only if it runs the service.
    return nodes
      .map((node) => (faults.get(node)?.kind === 'unreachable' && !own.includes(node) ? undefined : faults.get(node)))
      .find((each) => each !== undefined);
  };
  if (!startsPods) {
    // An unchanged service needs no image, unless the file asks for the newest one.
    if (image.pull !== 'always' || isDown) return undefined;
    // A template of 0.4.0 has no digest, so its next pod runs whatever the tag names on its node.
    if (first === undefined) await faultOnNodes(true);
    return first?.kind === 'pull' ? first : undefined;
  }
  const reference = referenceOf(image, service);
  // In a large cluster, the nodes that keep a loaded image may not have been asked.
  if (first !== undefined)
    return options.nodes.length > askedNodesMax && (await isLoadedImage(check, reference)) ? undefined : first;
  const mayBeLoaded = !inspections.wasPulled(reference) && (await faultOnNodes(false))?.kind === 'absent';
  const isLoaded = mayBeLoaded && (await isLoadedImage(check, reference));
  if (isLoaded) return undefined;
  const fault = await faultOnNodes(true);
  return isLoaded === undefined && !inspections.wasPulled(reference) ? undefined : fault;
}

/** The ready nodes on which the successors of a workload's pods can be placed. */
function possibleNodes(
  wanted: Workload,
  deployed: Workload,
  own: readonly string[],
  all: readonly ImageNode[],
): readonly string[] {
  const { affinity, volumes = [] } = templateOf(wanted).spec ?? {};
  // Which nodes satisfy new constraints is unknown to a user who may not read nodes.
  if (!deepEqual(affinity, appliedTemplate(deployed)?.spec?.affinity)) return [];
  const isTied =
    wanted.kind === 'DaemonSet' || affinity !== undefined || volumes.some((each) => each.persistentVolumeClaim);
  const ready = all.filter((node) => node.ready);
  const staysThere = isTied || ready.length > smallClusterNodesMax;
  return ready
    .filter(({ name, schedulable }) => (staysThere ? own.includes(name) : schedulable))
    .map(({ name }) => name)
    .slice(0, preparedNodesMax);
}

function referenceOf({ container, name }: ServiceImage, { workload }: StackService): string {
  return templateOf(workload).spec?.containers.find((each) => each.name === container)?.image ?? name;
}

/**
 * Whether the cluster copies the image to the nodes that lack it. Undefined if the user may not read its record: an
 * image that some node has then counts as loaded.
 */
export async function isLoadedImage(
  { context, options }: Pick<ImageCheck, 'context' | 'options'>,
  name: string,
): Promise<boolean | undefined> {
  try {
    for (const architecture of new Set(options.nodes.flatMap((node) => node.architecture ?? []))) {
      const [namespace, record] = imageRecordKey({ architecture, image: shortImageName(name) }).split('/');
      if (await found(context.client, pathOf(resourceOf(resources.loadedImages), namespace, record))) return true;
    }
    return false;
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 403) return undefined;
    throw error;
  }
}

function isPullable({ name, pull }: ServiceImage): boolean {
  return pull !== 'never' && imageNamespace(name) === undefined;
}

function remedyFor(fault: ImageFault, { name, pull }: ServiceImage, { faults }: ImageInspections): string {
  const load = `send a local image with \`berth image load ${name}\``;
  if (fault.kind === 'unreachable') return 'Deploy again when the node is ready; `berth status` shows its problems';
  if (!isImageReference(name) && !isImageId(name))
    return 'Correct the name and the variables in it: expected NAME[:TAG][@DIGEST], with a name in lower case and a tag of letters, digits, `_`, `.` and `-`';
  // An archive does not keep a digest, so `berth image load` is no remedy.
  if (hasDigest(name))
    return pull === 'never'
      ? 'Remove `pull_policy: never`, because only a registry can supply an image with a digest'
      : "Check the name and its digest, your `docker login` and the node's access to the registry";
  // Other nodes have the image.
  if (!faults.has(name))
    return `The service may be placed there. Make the image available to that node, for example with \`berth image load ${name}\`, or exclude the node in deploy.placement.constraints`;
  if (fault.kind === 'absent')
    return `Correct the name, ${pull === 'never' ? 'remove `pull_policy: never`, ' : ''}or ${load}`;
  const otherwise = pull === 'always' ? 'change `pull_policy` to use the image that the nodes have' : load;
  return `Check the name, your \`docker login\` and the node's access to the registry, or ${otherwise}`;
}
