import {
  type ApiObject,
  type ConfigMap,
  type ImageNode,
  type PersistentVolumeClaim,
  resources,
  supports,
} from '@berth/api';
import { withStartingReplicas } from '../cluster/autoscaled-replicas.ts';
import { type Content, isContent, withContentVersions } from '../cluster/content-versions.ts';
import type { DeployContext, DeployingProgram, ReadStack } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { isPolicy, mayWritePolicies, stackMembers } from '../cluster/stack-kinds.ts';
import { missingObjects, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import type { ClusterFacts } from '../convert/cluster-facts.ts';
import { preparingObstacles } from '../convert/copy-settings.ts';
import type { Stack } from '../convert/stack.ts';
import type { ReleaseSummary } from '../records/release-records.ts';
import { addressFacts } from './address-facts.ts';
import { deletedClaimObstacles, restoreObstacles } from './data-obstacles.ts';
import { withDeployedRevisions } from './deployed-revisions.ts';
import { imageObstacles } from './image-checks.ts';
import { withFoundImages } from './image-digests.ts';
import { type ImageInspections, inspectImages } from './image-inspection.ts';
import { type BuildResults, buildOf, builtReferences } from './image-references.ts';
import { ingressFacts } from './ingress-facts.ts';
import { accountPullSecrets, plannedLogins, withDeployedLogin } from './registry-auth.ts';
import { withoutRejectedImages } from './rejected-images.ts';
import { sharedPathProblems } from './shared-paths.ts';

export interface PlanOptions extends BuildResults {
  readonly program: DeployingProgram;
  readonly nodes: readonly ImageNode[];
  /** Whether the user's `docker login` is stored for the pods. */
  readonly registryAuth: boolean;
  /** If absent, no images are pulled. */
  readonly pullTimeoutMs?: number;
  readonly convertiblePaths?: ClusterFacts['convertiblePaths'];
}

/** A stack as it has to be written into this cluster. */
export interface StackPlan extends Stack {
  readonly live: ReadonlyMap<string, LiveService>;
  /** The objects of the stack before this deploy. */
  readonly members: readonly StackObject[];
  readonly forceRecreate: boolean;
  /** Why the stack cannot be deployed: missing images and external objects, and data that is being deleted or restored. */
  readonly obstacles: readonly string[];
  /** A message for each directory of another stack that this one begins to write to. */
  readonly sharedPaths?: readonly string[];
  /** The write of the registry login removes account tokens that an earlier version of Berth stored. */
  readonly removesTokens?: boolean;
  /** The release that a rollback deploys. */
  readonly returnsTo?: ReleaseSummary;
  /** The rollback returns the data too. */
  readonly returnsData?: boolean | undefined;
  /** The time that its restarts record, so that a repeated write restarts nothing again. */
  readonly plannedMs?: number;
  /** The number of its own release, once the deploy has begun. */
  readonly release?: number | undefined;
}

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
  const references = builtReferences({ ...read, namespace: context.namespace, live }, options);
  const auth = await plannedLogins(context, { ...options, read, live, references });
  const secrets = [...(auth === undefined ? [] : [auth.secret]), ...accountSecrets];
  const found = await inspectImages(program, {
    services: read.services,
    live,
    nodes,
    references,
    pullSecrets: secrets.map(({ data = {} }) => data),
    ...(pullTimeoutMs !== undefined && { pullTimeoutMs }),
  });
  const { inspections, obstacles: rejected } = await withoutRejectedImages(context, found, live);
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
    images: imageFacts(read, inspections, options),
    references,
    convertiblePaths: options.convertiblePaths,
    outdatedNodes: inspections.unreachableNodes,
    lacksServingUpdates: nodes.some(
      ({ ready, version }) => ready && version !== '' && !supports(version, 'servingUpdates'),
    ),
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
    const own = live.get(name);
    const scaled = withStartingReplicas(workloads[index] ?? service.workload, stack.shared, own?.workload);
    const workload = withFoundImages(scaled, own, inspections);
    return { ...service, workload: forceRecreate ? workload : withDeployedLogin(workload, own, auth) };
  });
  const isIsolated = await mayWritePolicies(context);
  if (!isIsolated)
    context.terminal.error(
      "Warning: you may not create NetworkPolicies, so the stack's networks do not isolate its services",
    );
  const own = stack.shared.filter((object) => isIsolated || !isPolicy(object));
  const shared: readonly ApiObject[] = [...(auth === undefined ? [] : [auth.secret]), ...own, ...versions];
  const plan = await withDeployedRevisions(context, { ...stack, shared, services, live, members, forceRecreate });
  const sharing = await sharedPathProblems(context, plan, claims);
  const obstacles = [
    ...(read.hasStoredSettings ? sharing : []),
    ...deletedClaimObstacles([...services, ...live.values()], claims),
    ...restoring,
    ...rejected,
    ...preparingObstacles(plan),
    ...(await missingObjects(context, plan.expected)),
    ...(await imageObstacles({ context, plan, inspections, options })),
  ];
  // Scripts of 0.4.0 may share a directory on purpose.
  const sharedPaths = read.hasStoredSettings ? [] : sharing;
  return { ...plan, obstacles, sharedPaths, removesTokens: auth?.removesTokens === true };
}

function deployedWorkloads(live: ReadonlyMap<string, LiveService>): ClusterFacts['workloads'] {
  const entries = [...live].map(([name, { allPods, workload }]) => {
    const pods = allPods.flatMap(({ metadata, spec, status }) => {
      // An evicted pod of a Deployment has been replaced; the last pod of a Job is where its data is.
      const isOver =
        metadata.deletionTimestamp !== undefined || (workload.kind !== 'Job' && status?.phase === 'Failed');
      return isOver || !spec.nodeName ? [] : [{ name: metadata.name ?? '', node: spec.nodeName }];
    });
    const { isCompleted, phase } = serviceState(workload, allPods);
    return [name, { workload, pods, isRunning: pods.length > 0 && phase === 'ready' && !isCompleted }] as const;
  });
  return new Map(entries);
}

function imageFacts(
  { builds, services }: Stack,
  { images }: ImageInspections,
  { built }: PlanOptions,
): ClusterFacts['images'] {
  const facts = new Map(images);
  for (const { name } of services.flatMap((service) => service.images)) {
    const result = built?.get(buildOf(builds, name)?.image ?? '');
    if (result === undefined) continue;
    const { healthcheck, ports, volumes } = result.image;
    facts.set(name, { volumes, ...(healthcheck && { healthcheck }), ...(ports && { ports }) });
  }
  return facts;
}

export function objectsIn({ services, shared }: Stack): readonly ApiObject[] {
  return [...shared, ...services.map(({ workload }) => workload)];
}

export function objectsOfNewStack(read: ReadStack): readonly ApiObject[] {
  return objectsIn(newStackOf(read));
}

/** A stack whose namespace does not exist yet; its warnings are printed. */
export function newStackOf(read: ReadStack): Stack {
  const empty = { workloads: new Map(), claims: new Map(), images: new Map(), outdatedNodes: new Set<string>() };
  return read.convertFor(empty) ?? read;
}
