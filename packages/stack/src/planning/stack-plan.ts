import {
  type ApiObject,
  type ConfigMap,
  type ImageNode,
  type PersistentVolumeClaim,
  resources,
  type Secret,
  supports,
} from '@berth/api';
import { runningDatabases } from '@berth/api/databases';
import { type ClusterFacts, onlyImageFacts, preparingObstacles, type Stack } from '@berth/compose';
import { withStartingReplicas } from '../cluster/autoscaled-replicas.ts';
import { type Content, isContent, withContentVersions } from '../cluster/content-versions.ts';
import type { DeployContext, DeployingProgram, ReadStack } from '../cluster/deploy-context.ts';
import { serviceState } from '../cluster/service-state.ts';
import { isPolicy, mayWritePolicies, stackMembers } from '../cluster/stack-kinds.ts';
import { missingObjects, objectsOf, type StackObject } from '../cluster/stack-objects.ts';
import { type LiveService, liveServices } from '../cluster/stack-view.ts';
import type { ReleaseSummary } from '../records/release-records.ts';
import { addressFacts } from './address-facts.ts';
import { deletedClaimObstacles, restoreObstacles } from './data-obstacles.ts';
import { withDeployedRevisions } from './deployed-revisions.ts';
import { imageObstacles } from './image-checks.ts';
import { withFoundImages } from './image-digests.ts';
import { type ImageInspections, inspectImages } from './image-inspection.ts';
import { type BuildResults, buildOf, builtReferences } from './image-references.ts';
import { httpsFacts, ingressFacts } from './ingress-facts.ts';
import { neededLogins } from './needed-logins.ts';
import { convertWithFiles } from './node-files.ts';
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
  /** The directories of other stacks that this one begins to write to. */
  readonly sharedPaths?: readonly { readonly path: string; readonly message: string }[];
  /** The user may not create NetworkPolicies. */
  readonly lacksIsolation?: boolean;
  /** The write of the registry login removes account tokens that an earlier version of Berth stored. */
  readonly removesTokens?: boolean;
  /** The project files that a rollback leaves as they are. */
  readonly unreturnedFiles?: StackPlan['sharedPaths'];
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
  const offered = await plannedLogins(context, { ...options, read, live, references });
  const secrets = [...(offered === undefined ? [] : [offered.secret]), ...accountSecrets];
  const found = await inspectImages(program, {
    services: read.services,
    live,
    nodes,
    references,
    pullSecrets: secrets.map(({ data = {} }) => data),
    ...(pullTimeoutMs !== undefined && { pullTimeoutMs }),
  });
  const { inspections, obstacles: rejected } = await withoutRejectedImages(context, found, live);
  const otherSecrets = accountSecrets.map(({ data = {} }) => data);
  const auth = await neededLogins(context, offered, { options, live, references, inspections, otherSecrets });
  const [claims, members, restoring, ...present] = await Promise.all([
    objectsOf<StackObject & PersistentVolumeClaim>(context, resources.persistentVolumeClaims),
    stackMembers(context),
    restoreObstacles(context),
    ...[resources.configMaps, resources.secrets].map((kind) => objectsOf<StackObject & Content>(context, kind)),
  ]);
  const cluster: ClusterFacts = {
    ...(await ingressFacts(context, read)),
    ...(await httpsFacts(context, read)),
    ...(await addressFacts(context, read)),
    workloads: deployedWorkloads(live),
    claims: new Map(claims.map((claim) => [claim.metadata.name, claim])),
    configMaps: new Map((present[0] ?? []).map((each) => [each.metadata.name, each as ConfigMap])),
    secrets: new Map((present[1] ?? []).map((each) => [each.metadata.name, each as Secret])),
    lacksFileDelivery: nodes.some(({ version }) => version !== '' && !supports(version, 'fileDelivery')),
    images: imageFacts(read, inspections, options),
    references,
    convertiblePaths: options.convertiblePaths,
    outdatedNodes: inspections.unreachableNodes,
    lacksNoNetwork: nodes.some(({ version }) => version !== '' && !supports(version, 'noNetwork')),
    lacksHostFiles: nodes.some(({ version }) => version !== '' && !supports(version, 'hostFiles')),
    lacksPrivateValues: nodes.some(({ version }) => version !== '' && !supports(version, 'privateValues')),
    ...(auth && { pullSecret: { name: auth.secret.metadata.name ?? '', images: auth.images } }),
  };
  const stack = await convertWithFiles(context, read, cluster, nodes);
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
  const own = stack.shared.filter((object) => isIsolated || !isPolicy(object));
  const shared: readonly ApiObject[] = [...(auth === undefined ? [] : [auth.secret]), ...own, ...versions];
  const plan = await withDeployedRevisions(context, { ...stack, shared, services, live, members, forceRecreate });
  const sharedPaths = await sharedPathProblems(context, plan, claims);
  const obstacles = [
    ...deletedClaimObstacles([...services, ...live.values()], claims),
    ...restoring,
    ...rejected,
    ...preparingObstacles(plan),
    ...(await missingObjects(context, plan.expected)),
    ...(await imageObstacles({ context, plan, inspections, options })),
  ];
  return { ...plan, obstacles, sharedPaths, lacksIsolation: !isIsolated, removesTokens: auth?.removesTokens === true };
}

function deployedWorkloads(live: ReadonlyMap<string, LiveService>): ClusterFacts['workloads'] {
  const entries = [...live].map(([name, { allPods, serving, workload }]) => {
    const pods = allPods.flatMap(({ metadata, spec, status }) => {
      // An evicted pod of a Deployment has been replaced; the last pod of a Job is where its data is.
      const isOver =
        metadata.deletionTimestamp !== undefined || (workload.kind !== 'Job' && status?.phase === 'Failed');
      return isOver || !spec.nodeName ? [] : [{ name: metadata.name ?? '', node: spec.nodeName }];
    });
    const { isCompleted, phase } = serviceState(workload, allPods);
    const isRunning = pods.length > 0 && phase === 'ready' && !isCompleted;
    return [
      name,
      { workload, serving: serving?.template, pods, isRunning, databases: allPods.flatMap(runningDatabases) },
    ] as const;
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
    if (result !== undefined) facts.set(name, onlyImageFacts(result.image));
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
