import { resources, type StatefulSet, zoneLabel } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { Cluster } from '../hosts/cluster.ts';
import type { NodeHost } from '../hosts/node-host.ts';
import { imageOf, trafficLabel } from '../scenario/manifests.ts';
import type { Workload } from '../scenario/scenario.ts';
import { claimKeyOf, isDaemon, obstacleOf, targetNodeOf } from './placement.ts';
import {
  appOf,
  conditionOf,
  isActive,
  isDeleting,
  isFinished,
  isReady,
  type StoredPod,
  type StoredState,
} from './stored-state.ts';
import type { Problem } from './violation.ts';

/** What the user and the faults have made of the cluster. */
export interface Expectation {
  readonly cluster: Cluster;
  readonly state: StoredState;
  readonly workloads: readonly Workload[];
  /** The last state of each StatefulSet that was deleted and not created again. */
  readonly deletedSets: ReadonlyMap<string, StatefulSet>;
  /** The nodes that a lasting fault keeps from all servers. */
  readonly lostNodes: ReadonlySet<string>;
}

/** What keeps the cluster from its goal. All of it must go away within a limited time. */
export function* convergenceProblems(expectation: Expectation): Generator<Problem, void, undefined> {
  const { cluster, lostNodes, state, workloads } = expectation;
  for (const { host } of cluster.nodes) {
    const found = conditionOf(state.of(resources.nodes).get(host.name), 'Ready')?.status ?? 'Unknown';
    const expected = lostNodes.has(host.name) ? 'Unknown' : 'True';
    if (found !== expected) yield { invariant: 13, message: `${host.name} has Ready=${found} instead of ${expected}` };
  }
  for (const pod of state.pods) {
    const message = podProblem(expectation, pod);
    if (message !== undefined) yield { invariant: 11, message: `pod ${pod.metadata.name} ${message}` };
  }
  for (const workload of workloads) {
    const message = workloadProblem(expectation, workload);
    if (message !== undefined) yield { invariant: 11, message: `${workload.name} ${message}` };
  }
  for (const node of cluster.nodes) if (!lostNodes.has(node.host.name)) yield* nodeProblems(expectation, node);
}

function isOnLostNode({ lostNodes }: Expectation, pod: StoredPod): boolean {
  return lostNodes.has(pod.spec.nodeName ?? '');
}

function podProblem(expectation: Expectation, pod: StoredPod): string | undefined {
  const { cluster, lostNodes, state, workloads } = expectation;
  if (isOnLostNode(expectation, pod)) return undefined;
  if (!workloads.some(({ name }) => name === appOf(pod))) return 'remains after the deletion of its workload';
  if (isDeleting(pod)) return 'is still terminating';
  if (isFinished(pod)) return undefined;
  if (pod.spec.nodeName !== undefined) return isReady(pod) ? undefined : `is not ready on ${pod.spec.nodeName}`;
  const claimKey = claimKeyOf(pod);
  if (claimKey !== undefined) {
    const claim = state.of(resources.persistentVolumeClaims).get(claimKey);
    const isHeld = state.pods.some(
      (other) => other !== pod && claimKeyOf(other) === claimKey && other.spec.nodeName !== undefined,
    );
    // The user has created the claim again while it was terminating, or it waits for a lost node.
    if (
      isHeld ||
      ((claim === undefined || isDeleting(claim)) && pod.metadata.ownerReferences?.[0]?.kind !== 'StatefulSet')
    )
      return undefined;
  }
  const limits = { cpuMillis: cluster.environment.scenario.settings.nodeCpuMillis, strict: true };
  const target = targetNodeOf(pod);
  const free = state
    .of(resources.nodes)
    .list()
    .filter(({ metadata: { name } }) => !lostNodes.has(name) && (target ?? name) === name)
    .filter(({ spec }) => spec.unschedulable !== true || isDaemon(pod))
    .find((node) => obstacleOf(state, pod, node, limits) === undefined);
  return free && `is pending, although it fits on ${free.metadata.name}`;
}

/** Whether something that the user has to resolve keeps the workload from its specification. */
export function isBlocked(expectation: Expectation, workload: Workload): boolean {
  const { cluster, state } = expectation;
  const pods = state.podsOf(workload);
  const used = state
    .of(resources.pods)
    .list(workload.namespace)
    .filter((pod) => !isFinished(pod)).length;
  const isQuotaUsed = workload.namespace === 'limited' && used >= cluster.environment.scenario.settings.podQuota;
  // Only the pods of a Deployment are replaced while they may still run.
  const waitsForNode =
    workload.kind !== 'Deployment' || workload.tolerationSeconds !== undefined || workload.claim !== undefined;
  // Containers that a fault has crashed can roll back a good release.
  const deployment = state.of(resources.deployments).get(`${workload.namespace}/${workload.name}`);
  const isRolledBack = ['Crash', 'LostReadiness'].includes(conditionOf(deployment, 'RolledBack')?.reason ?? '');
  return (
    isQuotaUsed ||
    isRolledBack ||
    // The proxy of a lost node may have requests.
    (workload.idleSeconds !== undefined && expectation.lostNodes.size > 0) ||
    pods.some((pod) => pod.spec.nodeName === undefined || (waitsForNode && isOnLostNode(expectation, pod)))
  );
}

function workloadProblem(expectation: Expectation, workload: Workload): string | undefined {
  const { cluster, lostNodes, state } = expectation;
  const { kind, name, namespace, replicas, zone } = workload;
  if (isBlocked(expectation, workload)) return undefined;
  const key = `${namespace}/${name}`;
  if (kind === 'Job') {
    const job = state.of(resources.jobs).get(key);
    const isComplete = conditionOf(job, 'Complete')?.status === 'True' && job?.status?.succeeded === replicas;
    return isComplete ? undefined : `has ${job?.status?.succeeded ?? 0} of ${replicas} completions, or is not complete`;
  }
  const isEligible = ({ host }: NodeHost): boolean =>
    !lostNodes.has(host.name) &&
    (zone === undefined || state.of(resources.nodes).get(host.name)?.metadata.labels?.[zoneLabel] === zone);
  const wanted = kind === 'DaemonSet' ? cluster.nodes.filter(isEligible).length : replicas;
  const pods = state.podsOf(workload).filter((pod) => isActive(pod) && !isOnLostNode(expectation, pod));
  const updated = pods.filter(({ spec }) => spec.containers[0]?.image === imageOf(workload));
  if (pods.length !== wanted || updated.length !== wanted)
    return `has ${pods.length} pods, ${updated.length} of them with its image, instead of ${wanted}`;
  const scaled = state.of(resources.horizontalPodAutoscalers).get(key)?.status;
  if (scaled?.currentReplicas) return `has an autoscaler that reports ${scaled.currentReplicas} replicas`;
  const reported = {
    Deployment: state.of(resources.deployments).get(key)?.status?.readyReplicas,
    StatefulSet: state.of(resources.statefulSets).get(key)?.status?.readyReplicas,
    DaemonSet: state.of(resources.daemonSets).get(key)?.status?.numberReady,
  }[kind];
  return (reported ?? 0) === wanted || lostNodes.size > 0
    ? undefined
    : `reports ${reported} ready pods instead of ${wanted}`;
}

function* nodeProblems(
  expectation: Expectation,
  { engine, host, running }: NodeHost,
): Generator<Problem, void, undefined> {
  const { state, workloads } = expectation;
  const pods = state.of(resources.pods).by('node', host.name).filter(isActive);
  const wanted = pods.flatMap(({ metadata, spec }) =>
    ['sandbox', ...spec.containers.map(({ name }) => name)].map((name) => `${metadata.uid}/${name}`),
  );
  const found = engine.containers.flatMap(({ labels, state: { kind } }) => {
    const identity = kind === 'running' ? agentParts.parseIdentity(labels) : undefined;
    return identity === undefined
      ? []
      : [`${identity.uid}/${identity.role === 'sandbox' ? 'sandbox' : identity.container}`];
  });
  if (!isSameSet(found, wanted))
    yield { invariant: 12, message: `${host.name} runs [${found}] instead of [${wanted}]` };
  for (const { metadata, data } of running?.config.all('Secret') ?? []) {
    const users = state.podsOf({ namespace: metadata.namespace ?? '', name: metadata.name ?? '' });
    const stored = state.of(resources.secrets).get(`${metadata.namespace}/${metadata.name}`);
    if (!users.some(({ spec }) => spec.nodeName === host.name))
      yield { invariant: 9, message: `${host.name} keeps Secret ${metadata.name}, which none of its pods uses` };
    else if (JSON.stringify(stored?.data) !== JSON.stringify(data))
      yield { invariant: 12, message: `${host.name} has an old version of Secret ${metadata.name}` };
  }
  const services =
    running?.network.table?.services.filter(({ namespace }) =>
      workloads.some((each) => each.namespace === namespace),
    ) ?? [];
  const served = workloads.filter(({ service }) => service !== undefined);
  if (
    !isSameSet(
      services.map(({ name }) => name),
      served.map(({ name }) => name),
    )
  )
    yield { invariant: 12, message: `${host.name} has the Services [${services.map(({ name }) => name)}]` };
  for (const workload of served) {
    const endpoints = services.find(({ name }) => name === workload.name)?.ports[0]?.endpoints ?? [];
    const addresses = endpoints.flatMap(({ ip, ready }) => (ready ? [ip] : []));
    const expected = servingPods(state, workload).map(({ status }) => status?.podIP ?? '');
    if (!isSameSet(addresses, expected))
      yield {
        invariant: 12,
        message: `${host.name} sends the traffic of ${workload.name} to [${addresses}] instead of [${expected}]`,
      };
  }
}

/** The ready pods or, if there are none, those that were ready when their node was lost. */
export function servingPods(state: StoredState, workload: Workload): readonly StoredPod[] {
  const pods = state.podsOf(workload).filter((pod) => isActive(pod) && trafficLabel in (pod.metadata.labels ?? {}));
  return pods.some(isReady)
    ? pods.filter(isReady)
    : pods.filter((pod) => conditionOf(pod, 'ContainersReady')?.status === 'True');
}

export function isSameSet(found: readonly string[], wanted: readonly string[]): boolean {
  return found.toSorted().join() === wanted.toSorted().join();
}

/** What remains of the workloads after their namespaces were deleted. */
export function* leftovers(
  { cluster, state }: Expectation,
  before: { readonly namespaces: readonly string[]; readonly keys: ReadonlySet<string>; readonly agentTimers: number },
): Generator<Problem, void, undefined> {
  const remains = (message: string): Problem => ({ invariant: 16, message: `${message} remains` });
  for (const [resource, index] of state.indexes) {
    for (const { metadata } of index.list()) {
      const namespace = resource === resources.namespaces.resource ? metadata.name : metadata.namespace;
      if (resource === resources.persistentVolumes.resource || before.namespaces.includes(namespace ?? ''))
        yield remains(`${resource} ${metadata.name}`);
    }
  }
  for (const key of state.internalKeys)
    if (key.startsWith('/berth/allocations/') && !before.keys.has(key)) yield remains(key);
  for (const { checkpoint, engine, host, podDirectories, process, running } of cluster.nodes) {
    const counts = {
      container: engine.containers.length,
      'pod directory': podDirectories.size,
      'pod worker': running?.podManager.size ?? 0,
      'checkpoint entry': checkpoint.keysOf('pods').length + checkpoint.keysOf('config').length,
      timer: (process?.pendingTimers ?? 0) - before.agentTimers,
    };
    for (const [what, count] of Object.entries(counts)) if (count > 0) yield remains(`a ${what} on ${host.name}`);
  }
}
