import {
  type ApiObject,
  type ConfigMap,
  type ImageNode,
  namespaceImage,
  type PersistentVolumeClaim,
  resources,
} from '@berth/api';
import type { ClusterFacts, ImageFacts } from '../convert/cluster-facts.ts';
import type { Stack } from '../convert/stack.ts';
import { templateOf } from '../convert/workload-template.ts';
import { withPodAnnotations } from '../convert/workloads.ts';
import { addressFacts } from './address-facts.ts';
import { withStartingReplicas } from './autoscaled-replicas.ts';
import { type Content, isContent, withContentVersions } from './content-versions.ts';
import { deletedClaimObstacles, restoreObstacles } from './data-obstacles.ts';
import type { DeployContext, DeployingProgram, ReadStack } from './deploy-context.ts';
import { withDeployedRevisions } from './deployed-revisions.ts';
import { imageObstacles } from './image-checks.ts';
import { type ImageInspections, inspectImages } from './image-inspection.ts';
import { ingressFacts } from './ingress-facts.ts';
import { accountPullSecrets, registryAuth } from './registry-auth.ts';
import type { ReleaseSummary } from './release-records.ts';
import { isPolicy, mayWritePolicies, stackMembers } from './stack-kinds.ts';
import { missingObjects, objectsOf, type StackObject } from './stack-objects.ts';
import { type LiveService, liveServices } from './stack-view.ts';

export interface PlanOptions {
  readonly program: DeployingProgram;
  readonly nodes: readonly ImageNode[];
  /** Absent when nothing is built: services then keep the images that were built last. */
  readonly built?: ReadonlyMap<string, { readonly reference: string; readonly image: ImageFacts }>;
  /** Whether the user's `docker login` is stored for the pods. */
  readonly registryAuth: boolean;
  /** If absent, no images are pulled. */
  readonly pullTimeoutMs?: number;
  /** Replaces the pods of unchanged services too. */
  readonly forceRecreate?: boolean;
}

/** A stack as it has to be written into this cluster. */
export interface StackPlan extends Stack {
  readonly live: ReadonlyMap<string, LiveService>;
  /** The objects of the stack before this deploy. */
  readonly members: readonly StackObject[];
  readonly forceRecreate: boolean;
  /** Why the stack cannot be deployed: missing images and external objects, and data that is being deleted or restored. */
  readonly obstacles: readonly string[];
  /** The release that a rollback deploys. */
  readonly returnsTo?: ReleaseSummary;
  /** The number of its own release, once the deploy has begun. */
  readonly release?: number | undefined;
}

/** A pod annotation that changes when a tag points to a different image, so that the pods are replaced. */
const imageIdAnnotation = 'berth.dev/image-id';

/**
 * Converts the stack again using the cluster's state and the images' metadata. Prints any errors and returns undefined
 * in that case.
 */
export async function planStack(
  context: DeployContext,
  read: ReadStack,
  options: PlanOptions,
): Promise<StackPlan | undefined> {
  const { forceRecreate = false, nodes, program, pullTimeoutMs } = options;
  const [live, accountSecrets] = await Promise.all([liveServices(context, read.services), accountPullSecrets(context)]);
  const references = builtReferences(context, read, live, options.built);
  const names = read.services.flatMap(({ images }) => images.map(({ name }) => name));
  // A built image needs credentials only if it is in a registry, where its digest names it.
  const pulled = names.filter((name) => references.get(name)?.includes('@') ?? true);
  // The services that are not selected keep their credentials.
  for (const { workload } of read.selected ? live.values() : [])
    pulled.push(...(templateOf(workload).spec?.containers ?? []).flatMap(({ image }) => image ?? []));
  const auth = options.registryAuth ? await registryAuth(context, program, pulled) : undefined;
  const secrets = [...(auth === undefined ? [] : [auth.secret]), ...accountSecrets];
  const inspections = await inspectImages(program, {
    services: read.services,
    live,
    nodes,
    references,
    pullSecrets: secrets.map(({ data = {} }) => data),
    ...(pullTimeoutMs !== undefined && { pullTimeoutMs }),
  });
  const [claims, members, restoring, ...present] = await Promise.all([
    objectsOf<StackObject & PersistentVolumeClaim>(context, resources.persistentVolumeClaims),
    stackMembers(context),
    restoreObstacles(context),
    ...[resources.configMaps, resources.secrets].map((kind) => objectsOf<StackObject & Content>(context, kind)),
  ]);
  const stack = read.convertFor({
    ...(await ingressFacts(context, read)),
    ...(await addressFacts(context, read)),
    workloads: deployedWorkloads(live),
    claims: new Map(claims.map((claim) => [claim.metadata.name, claim])),
    configMaps: new Map((present[0] ?? []).map((each) => [each.metadata.name, each as ConfigMap])),
    images: imageFacts(inspections, options),
    references,
    outdatedNodes: inspections.unreachableNodes,
    ...(auth && { pullSecret: { name: auth.secret.metadata.name ?? '', images: auth.images } }),
  });
  if (stack === undefined) return undefined;
  const { versions, workloads } = withContentVersions(
    stack.services.map(({ workload }) => workload),
    { wanted: stack.shared.filter((object): object is Content => isContent(object)), present: present.flat() },
    context.world,
  );
  const services = stack.services.map((service, index) => {
    const { name = '' } = service.workload.metadata;
    const deployed = live.get(name)?.workload;
    const id =
      inspections.newer.get(name) ?? (deployed && templateOf(deployed).metadata?.annotations?.[imageIdAnnotation]);
    const workload = withPodAnnotations(
      withStartingReplicas(workloads[index] ?? service.workload, stack.shared, deployed),
      id === undefined ? {} : { [imageIdAnnotation]: id },
    );
    return { ...service, workload };
  });
  const isIsolated = await mayWritePolicies(context);
  if (!isIsolated)
    context.terminal.error(
      "Warning: you may not create NetworkPolicies, so the stack's networks do not isolate its services",
    );
  const own = stack.shared.filter((object) => isIsolated || !isPolicy(object));
  const shared: readonly ApiObject[] = [...(auth === undefined ? [] : [auth.secret]), ...own, ...versions];
  const plan = await withDeployedRevisions(context, { ...stack, shared, services, live, members, forceRecreate });
  const obstacles = [
    ...deletedClaimObstacles([...services, ...live.values()], claims),
    ...restoring,
    ...(await missingObjects(context, plan.expected)),
    ...(await imageObstacles({ context, plan, inspections, options })),
  ];
  return { ...plan, obstacles };
}

function deployedWorkloads(live: ReadonlyMap<string, LiveService>): ClusterFacts['workloads'] {
  const entries = [...live].map(([name, { allPods, workload }]) => {
    const pods = allPods.flatMap(({ metadata, spec, status }) => {
      // An evicted pod of a Deployment has been replaced; the last pod of a Job is where its data is.
      const isOver =
        metadata.deletionTimestamp !== undefined || (workload.kind !== 'Job' && status?.phase === 'Failed');
      return isOver || !spec.nodeName ? [] : [{ name: metadata.name ?? '', node: spec.nodeName }];
    });
    return [name, { workload, pods }] as const;
  });
  return new Map(entries);
}

function imageFacts({ images }: ImageInspections, { built }: PlanOptions): ClusterFacts['images'] {
  const facts = new Map(images);
  for (const [name, { image }] of built ?? []) {
    const { healthcheck, ports, volumes } = image;
    facts.set(name, { volumes, ...(healthcheck && { healthcheck }), ...(ports && { ports }) });
  }
  return facts;
}

/** Without a build, uses the images that are running, because only a build can show whether they would change. */
function builtReferences(
  { namespace }: DeployContext,
  { builds, services }: Stack,
  live: ReadonlyMap<string, LiveService>,
  built: PlanOptions['built'],
): ReadonlyMap<string, string> {
  if (built !== undefined) return new Map([...built].map(([name, { reference }]) => [name, reference]));
  const references = new Map<string, string>();
  for (const { images, workload } of services) {
    const deployed = live.get(workload.metadata.name ?? '')?.workload;
    const running = (deployed && templateOf(deployed).spec?.containers) ?? [];
    for (const { container, name } of images.filter((each) => builds.some(({ image }) => image === each.name))) {
      const present = running.find((each) => each.name === container)?.image ?? '';
      const repositories = [name, namespaceImage(namespace, name)].map(repositoryOf);
      if (repositories.includes(repositoryOf(present))) references.set(name, present);
    }
  }
  return references;
}

/** The name without its tag and digest. The port of a registry is not a tag. */
export function repositoryOf(image: string): string {
  return image.replace(/@.*$/, '').replace(/:[^:/]*$/, '');
}

export function objectsIn({ services, shared }: Stack): readonly ApiObject[] {
  return [...shared, ...services.map(({ workload }) => workload)];
}

/** The objects of a stack whose namespace does not exist yet; its warnings are printed. */
export function objectsOfNewStack(read: ReadStack): readonly ApiObject[] {
  const empty = { workloads: new Map(), claims: new Map(), images: new Map(), outdatedNodes: new Set<string>() };
  return objectsIn(read.convertFor(empty) ?? read);
}
