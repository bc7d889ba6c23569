import {
  type ApiObject,
  type Deployment,
  type Job,
  type Node,
  type ReplicaSet,
  resources,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import { type Settings, templateQuota } from '../scenario/scenario.ts';
import { DeletionChecks } from './deletion-checks.ts';
import type { FaultHistory } from './fault-history.ts';
import { checkSlots } from './maintenance-checks.ts';
import { NodeChecks } from './node-checks.ts';
import { obstacleOf } from './placement.ts';
import { PodCountChecks } from './pod-count-checks.ts';
import {
  appOf,
  conditionOf,
  isActive,
  isDeleting,
  isDisconnected,
  isFinished,
  isReady,
  type StoredPod,
  type StoredState,
} from './stored-state.ts';
import type { Fail } from './violation.ts';

const flapWindowMs = 10_000;
const writesPerWindowMax = 120;
const readinessChangesPerWindowMax = 12;
/** After an outage of all nodes, the others have 30 s to follow the first. The rest is tolerance. */
const outageRecoveryMs = 25_000;

/** A period in which no agent had a session. */
export interface Outage {
  /** The last time at which it was seen. */
  readonly untilMs: number;
  /** The nodes whose agents have had a session since. */
  readonly returned: Set<string>;
}

/** The invariants that every change of an object must keep. */
export class ObjectChecks {
  readonly #state: StoredState;
  readonly #settings: Settings;
  readonly #faults: FaultHistory;
  readonly #counts: PodCountChecks;
  readonly #nodes: NodeChecks;
  readonly deletions: DeletionChecks;
  readonly #fail: Fail;
  readonly #nowMs: () => number;
  readonly #writeTimes = new Map<string, number[]>();
  /** The fewest and most replicas that each Deployment and StatefulSet ever had, by UID. */
  readonly #replicas = new Map<string, { readonly least: number; readonly most: number }>();
  /** When a pod of each workload last lost its readiness for a reason other than a rollout or an eviction. */
  readonly #disturbedMs = new Map<string, number>();
  /** The ReplicaSets whose last scale-down removed only unavailable replicas, which may have become ready since. */
  readonly #cleanedSets = new Set<string>();
  /** When each ready pod became ready, by UID. */
  readonly #readyMs = new Map<string, number>();
  /** The UIDs of the pods whose node was ever lost. They give up their quota, so that they can be replaced. */
  readonly #wereLost = new Set<string>();
  /** The UIDs of the pods that the user deletes. */
  readonly deletedByUser: Set<string> = new Set();
  /** The UIDs of the pods that were deleted by force, or while their node was lost. Their containers may still run. */
  readonly abandoned: Set<string> = new Set();
  outage: Outage | undefined;
  /** The user deletes everything, so owners and finalizers no longer protect anything. */
  isTearingDown = false;

  constructor(state: StoredState, settings: Settings, faults: FaultHistory, fail: Fail, nowMs: () => number) {
    this.#faults = faults;
    this.#counts = new PodCountChecks(state, faults, fail);
    this.#nodes = new NodeChecks(state, settings, faults, fail, nowMs);
    this.deletions = new DeletionChecks(state, fail);
    this.#state = state;
    this.#settings = settings;
    this.#fail = fail;
    this.#nowMs = nowMs;
  }

  /** Call after the state contains the whole transaction. */
  check(change: ObjectChange): void {
    const { after, before, key, resource } = change;
    this.#countWrite(`${resource} ${key} is written`, writesPerWindowMax);
    this.deletions.check(change, this);
    if (before === undefined && after !== undefined) this.#checkCreation(resource, key, after);
    const pair = <T>(): [T | undefined, T | undefined] => [before as T | undefined, after as T | undefined];
    if (resource === resources.pods.resource) this.#checkPod(key, ...pair<StoredPod>());
    if (resource === resources.nodes.resource) this.#checkNode(key, ...pair<Stored<Node>>());
    if (resource === resources.nodeMaintenances.resource) checkSlots(this.#state, this.#fail);
    if (resource === resources.services.resource) this.#checkServices();
    if (resource === resources.replicaSets.resource) this.#checkSurge(...pair<Stored<ReplicaSet>>());
    if (resource === resources.deployments.resource && after !== undefined)
      this.#noteReplicas(after as unknown as Stored<Deployment>);
    if (after === undefined) return;
    if (resource === resources.replicaSets.resource)
      this.#counts.replicaSetChanged(after as unknown as Stored<ReplicaSet>);
    if (resource === resources.jobs.resource)
      this.#counts.jobChanged(...(pair() as [Stored<Job> | undefined, Stored<Job>]));
    if (resource === resources.statefulSets.resource) this.#noteReplicas(after as unknown as Stored<StatefulSet>);
  }

  #countWrite(what: string, max: number): void {
    const nowMs = this.#nowMs();
    const times = [...(this.#writeTimes.get(what) ?? []).filter((atMs) => atMs > nowMs - flapWindowMs), nowMs];
    this.#writeTimes.set(what, times);
    if (times.length > max) this.#fail(10, `${what} more than ${max} times in ${flapWindowMs / 1000} s`);
  }

  #checkCreation(resource: string, key: string, { metadata: { namespace } }: ApiObject): void {
    if (namespace === undefined) return;
    const stored = this.#state.of(resources.namespaces).get(namespace);
    if (stored === undefined || isDeleting(stored))
      this.#fail(7, `${resource} ${key} was created in a deleted namespace`);
    const count = this.#state.of(resources.podTemplates).list(namespace).length;
    if (namespace === 'limited' && count > templateQuota)
      this.#fail(4, `${resource} ${key} exceeds the quota of ${templateQuota}`);
  }

  #checkNode(name: string, before: Stored<Node> | undefined, after: Stored<Node> | undefined): void {
    if (conditionOf(before, 'Ready')?.status !== conditionOf(after, 'Ready')?.status)
      this.#countWrite(`the readiness of ${name} changes`, readinessChangesPerWindowMax);
    if (before !== undefined && after !== undefined) this.#nodes.nodeChanged(before, after);
    const nodes = this.#state.of(resources.nodes).list();
    this.#checkUnique(
      'pod CIDR',
      nodes.map(({ spec }) => spec.podCIDR),
    );
  }

  #checkServices(): void {
    const specs = this.#state
      .of(resources.services)
      .list()
      .map(({ spec }) => spec);
    this.#checkUnique(
      'cluster IP',
      specs.map(({ clusterIP }) => (clusterIP === 'None' ? undefined : clusterIP)),
    );
    this.#checkUnique(
      'node port',
      specs.map(({ ports }) => ports?.[0]?.nodePort),
    );
  }

  #checkUnique(what: string, values: readonly (string | number | undefined)[]): void {
    const twice = values.find((value, at) => value !== undefined && values.indexOf(value) !== at);
    if (twice !== undefined) this.#fail(4, `the ${what} ${twice} is given twice`);
  }

  #checkPod(key: string, before: StoredPod | undefined, after: StoredPod | undefined): void {
    if (before === undefined && after !== undefined) this.#checkNewPod(key, after);
    if (after?.spec.nodeName !== undefined && before?.spec.nodeName === undefined) this.#checkBinding(key, after);
    if (before === undefined) return;
    const { uid } = before.metadata;
    if (after !== undefined || !this.abandoned.has(uid)) this.#nodes.podChanged(before, after);
    this.#counts.podChanged(after ?? before, { isRemoved: after === undefined });
    if (after !== undefined && isReady(after) && !isReady(before)) this.#readyMs.set(uid, this.#nowMs());
    if (isDisconnected(after)) this.#wereLost.add(uid);
    if (after === undefined && isDisconnected(before)) this.abandoned.add(uid);
    if (after !== undefined && before.spec.nodeName !== undefined && after.spec.nodeName !== before.spec.nodeName)
      this.#fail(3, `pod ${key} moved from ${before.spec.nodeName} to ${after.spec.nodeName}`);
    if (after !== undefined && isFinished(before) && after.status?.phase !== before.status?.phase)
      this.#fail(7, `pod ${key} went from ${before.status?.phase} to ${after.status?.phase}`);
    if (isDisconnected(after) && !isDisconnected(before))
      this.#checkOutage(`pod ${key} was marked as lost`, before, outageRecoveryMs);
    if (isDeleting(before)) return;
    const reason = conditionOf(after, 'DisruptionTarget')?.reason;
    if (after !== undefined && isDeleting(after) && reason === 'DeletionByTaintManager') {
      const toleratedMs = 1000 * Number(before.spec.tolerations?.[0]?.tolerationSeconds ?? 0);
      this.#checkOutage(`pod ${key} was evicted`, before, toleratedMs);
    }
    if (after !== undefined && isDeleting(after) && reason === undefined && !this.deletedByUser.has(uid))
      this.#checkScaleDown(before);
    if (!isReady(before)) return;
    const isStopped = after === undefined || isDeleting(after);
    const isOrderly =
      isStopped && !this.deletedByUser.has(uid) && (reason ?? 'EvictionByEvictionAPI') === 'EvictionByEvictionAPI';
    if (isOrderly) this.#checkAvailability(key, before, reason !== undefined);
    if (isStopped ? !isOrderly : !isReady(after)) this.#disturbedMs.set(appOf(before), this.#nowMs());
    // A rollout may not have seen the eviction yet.
    if (isStopped && reason !== undefined) this.#disturbedMs.set(`rollout ${appOf(before)}`, this.#nowMs());
    else if (isStopped) this.#disturbedMs.set(`budget ${appOf(before)}`, this.#nowMs());
  }

  /** The time in which no node had contact with the servers does not count against a node. */
  #checkOutage(what: string, pod: StoredPod, graceMs: number): void {
    const { outage } = this;
    if (outage === undefined || outage.returned.has(pod.spec.nodeName ?? '')) return;
    const sinceMs = this.#nowMs() - outage.untilMs;
    if (sinceMs < graceMs)
      this.#fail(
        13,
        `${what} ${(sinceMs / 1000).toFixed(1)} s after an outage of all nodes, instead of ${graceMs / 1000} s or more`,
      );
  }

  #checkNewPod(key: string, pod: StoredPod): void {
    const { namespace, ownerReferences } = pod.metadata;
    this.#counts.podCreated(pod);
    this.#checkOrder(pod);
    const counts = (other: StoredPod): boolean => isActive(other) && !this.#wereLost.has(other.metadata.uid);
    const count = this.#state.of(resources.pods).list(namespace).filter(counts).length;
    if (namespace === 'limited' && count > this.#settings.podQuota)
      this.#fail(4, `pod ${key} is number ${count} in a namespace with a quota of ${this.#settings.podQuota}`);
    const deployment = this.#deploymentOf(pod);
    if (deployment?.spec.strategy?.type !== 'Recreate') return;
    const ownerOf = (uid: string | undefined) =>
      this.#state
        .of(resources.replicaSets)
        .ownedBy(deployment.metadata.uid)
        .find((set) => set.metadata.uid === uid);
    const own = ownerOf(ownerReferences?.[0]?.uid);
    const old = this.#state.podsOf(deployment.metadata).find((other) => {
      const set = ownerOf(other.metadata.ownerReferences?.[0]?.uid);
      return set !== undefined && set !== own && isReady(other) && !isDeleting(other);
    });
    if (own !== undefined && old !== undefined && this.#isCalm(appOf(pod)))
      this.#fail(6, `pod ${key} was created beside ${old.metadata.name} in spite of the strategy Recreate`);
  }

  /** An ordered StatefulSet creates a pod only when the one before it has been ready. */
  #checkOrder(pod: StoredPod): void {
    const { name, namespace, ownerReferences } = pod.metadata;
    const set = this.#state.of(resources.statefulSets).get(`${namespace}/${appOf(pod)}`);
    const ordinal = Number(name.split('-').at(-1));
    if (set?.spec.podManagementPolicy !== 'OrderedReady' || set.metadata.uid !== ownerReferences?.[0]?.uid) return;
    const earlier = this.#state.of(resources.pods).get(`${namespace}/${appOf(pod)}-${ordinal - 1}`);
    if (
      earlier !== undefined &&
      !this.#readyMs.has(earlier.metadata.uid) &&
      this.#isCalm(appOf(pod)) &&
      this.#isCalm(`rollout ${appOf(pod)}`)
    )
      this.#fail(6, `pod ${name} was created before ${earlier.metadata.name} was ready`);
  }

  /** An ordered StatefulSet removes its surplus pods from the highest ordinal down. */
  #checkScaleDown(pod: StoredPod): void {
    const set = this.#state.of(resources.statefulSets).get(`${pod.metadata.namespace}/${appOf(pod)}`);
    if (set?.spec.podManagementPolicy !== 'OrderedReady' || isDeleting(set) || this.isTearingDown) return;
    const ordinalOf = ({ metadata }: StoredPod): number => Number(metadata.name.split('-').at(-1));
    const owned = this.#state.of(resources.pods).ownedBy(set.metadata.uid);
    const isObserved = set.status?.observedGeneration === set.metadata.generation;
    if (!isReady(pod) || ordinalOf(pod) < (set.spec.replicas ?? 1) || !this.#faults.isQuiet()) return;
    // The rollout of an earlier specification may delete a pod after it has updated the later ones.
    const isNext = (other: StoredPod): boolean =>
      isObserved || (isReady(other) && other.spec.containers[0]?.image === pod.spec.containers[0]?.image);
    const later = owned.find((other) => ordinalOf(other) > ordinalOf(pod) && isActive(other) && isNext(other));
    if (later !== undefined && pod.metadata.ownerReferences?.[0]?.uid === set.metadata.uid)
      this.#fail(6, `pod ${pod.metadata.name} was deleted before ${later.metadata.name}`);
  }

  #checkBinding(key: string, pod: StoredPod): void {
    const node = this.#state.of(resources.nodes).get(pod.spec.nodeName ?? '');
    const limits = { cpuMillis: this.#settings.nodeCpuMillis, strict: false };
    const obstacle = node === undefined ? 'it does not exist' : obstacleOf(this.#state, pod, node, limits);
    if (obstacle !== undefined) this.#fail(3, `pod ${key} was bound to ${pod.spec.nodeName}, although ${obstacle}`);
  }

  #noteReplicas({ metadata: { uid }, spec: { replicas = 1 } }: Stored<Deployment | StatefulSet>): void {
    const { least = replicas, most = replicas } = this.#replicas.get(uid) ?? {};
    this.#replicas.set(uid, { least: Math.min(least, replicas), most: Math.max(most, replicas) });
  }

  #checkSurge(before: Stored<ReplicaSet> | undefined, after: Stored<ReplicaSet> | undefined): void {
    if (before !== undefined && after !== undefined && (after.spec.replicas ?? 0) < (before.spec.replicas ?? 0)) {
      const { availableReplicas = 0, observedGeneration } = before.status ?? {};
      const keepsAvailable =
        observedGeneration === before.metadata.generation && (after.spec.replicas ?? 0) >= availableReplicas;
      this.#cleanedSets[keepsAvailable ? 'add' : 'delete'](after.metadata.uid);
    }
    const deployment = after && this.#deploymentOf(after);
    if (deployment === undefined || (after?.spec.replicas ?? 0) <= (before?.spec.replicas ?? 0)) return;
    const { metadata, spec } = deployment;
    const sets = this.#state.of(resources.replicaSets).ownedBy(metadata.uid);
    const total = sets.reduce((sum, set) => sum + (set.spec.replicas ?? 0), 0);
    const most = this.#replicas.get(metadata.uid)?.most ?? 0;
    const canaryPods = metadata.annotations?.['berth.dev/canary'] === undefined ? 0 : most;
    const max = most + Math.max(canaryPods, Number(spec.strategy?.rollingUpdate?.maxSurge ?? 0));
    if (total > max)
      this.#fail(6, `the ReplicaSets of ${metadata.name} have ${total} replicas, and at most ${max} are allowed`);
  }

  #checkAvailability(key: string, pod: StoredPod, isEviction: boolean): void {
    const name = { namespace: pod.metadata.namespace ?? '', name: appOf(pod) };
    const ready = this.#state.podsOf(name).filter((other) => isReady(other) && !isDeleting(other)).length;
    if (this.isTearingDown || !this.#isCalm(name.name)) return;
    if (isEviction) {
      const budget = this.#state.of(resources.podDisruptionBudgets).get(`${name.namespace}/${name.name}`);
      const min = Number(budget?.spec?.minAvailable ?? 0);
      if (ready < min && this.#isCalm(`budget ${name.name}`))
        this.#fail(6, `the eviction of pod ${key} left ${ready} ready pods, and its budget demands ${min}`);
      return;
    }
    if (!this.#isCalm(`rollout ${name.name}`)) return;
    const min = this.#minReadyOf(pod);
    if (ready < min) this.#fail(6, `the deletion of pod ${key} left ${ready} ready pods, and its rollout needs ${min}`);
  }

  /** The ready pods that must remain when the pod's controller deletes it. */
  #minReadyOf(pod: StoredPod): number {
    const { namespace, ownerReferences, uid } = pod.metadata;
    const ownerUid = ownerReferences?.[0]?.uid ?? '';
    const leastOf = (uid: string): number => this.#replicas.get(uid)?.least ?? 0;
    const key = `${namespace}/${appOf(pod)}`;
    const deployment = this.#deploymentOf(pod);
    const workload =
      deployment ?? this.#state.of(resources.statefulSets).get(key) ?? this.#state.of(resources.daemonSets).get(key);
    if (workload === undefined || isDeleting(workload)) return 0;
    // A pod that is not available yet may be deleted at any time.
    const waitMs = 1000 * (workload.spec.minReadySeconds ?? 0);
    const isAvailable = this.#faults.isKnown((this.#readyMs.get(uid) ?? 0) + waitMs);
    if (deployment !== undefined) {
      const bounds = deployment.spec.strategy?.rollingUpdate;
      const sets = this.#state.of(resources.replicaSets).ownedBy(deployment.metadata.uid);
      if (bounds === undefined || !sets.some(({ metadata }) => metadata.uid === ownerUid)) return 0;
      return !this.#cleanedSets.has(ownerUid) && (isAvailable || waitMs === 0)
        ? leastOf(deployment.metadata.uid) - Number(bounds.maxUnavailable)
        : 0;
    }
    if (workload.metadata.uid !== ownerUid || !isAvailable) return 0;
    if (workload.kind === 'StatefulSet')
      return Number(pod.metadata.name.split('-').at(-1)) < leastOf(ownerUid) ? leastOf(ownerUid) - 1 : 0;
    const daemons = this.#state.of(resources.daemonSets).get(key)?.status?.desiredNumberScheduled ?? 0;
    const isEveryNodeReady = this.#state
      .of(resources.nodes)
      .list()
      .every((node) => conditionOf(node, 'Ready')?.status === 'True');
    return isEveryNodeReady && this.#faults.isQuiet('all') ? daemons - 1 : 0;
  }

  #isCalm(name: string): boolean {
    return this.#faults.isKnown(this.#disturbedMs.get(name));
  }

  #deploymentOf(object: ApiObject): Stored<Deployment> | undefined {
    const deployment = this.#state.of(resources.deployments).get(`${object.metadata.namespace}/${appOf(object)}`);
    return deployment === undefined || isDeleting(deployment) ? undefined : deployment;
  }
}
