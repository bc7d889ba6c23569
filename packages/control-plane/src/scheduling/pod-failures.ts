import { type ContainerStatus, type Pod, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { pacedRestartCount } from '@berth/api/stack';
import { controllerOf } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { type SchedulingView, schedulingView } from '@berth/scheduler';
import type { World } from '@berth/world';

/** A failure is forgotten after this time. */
const failureMemoryMs = 30 * 60_000;
/** Beyond these numbers, the oldest failure of a revision, and the revision that failed longest ago, are forgotten. */
const failuresMax = 64;
const revisionsMax = 1_000;
/** A node is avoided from this many failures on. A crash loop or a start that keeps failing counts as that many. */
const repeatedFailures = 2;
/** A pod runs well once it has been ready for this long. */
const steadyMs = 60_000;
/** A container that exits after this long is not in a crash loop. */
const crashLoopMs = 10 * 60_000;
/** How long the verdict about a revision is reused if no failure is added. */
const verdictMs = 10_000;

const failedStarts: ReadonlySet<string> = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'ErrImageNeverPull',
  'CreateContainerError',
  'CreateContainerConfigError',
  'RunContainerError',
]);

export type FailureCause = 'failed' | 'evicted' | 'crash loop' | 'failed start';

interface Failure {
  readonly node: string;
  readonly cause: FailureCause;
  /** Undefined while it lasts. */
  readonly atMs: number | undefined;
}

/** A node on which the pods of a revision keep failing, while they run well on another. */
export interface AvoidedNode {
  readonly node: string;
  /** The number of pods for each cause. */
  readonly causes: Readonly<Partial<Record<FailureCause, number>>>;
}

interface Revision {
  /** By pod uid, oldest first. */
  readonly failures: Map<string, Failure>;
  verdict?: { readonly untilMs: number; readonly avoided: readonly AvoidedNode[] } | undefined;
}

/**
 * Finds the nodes that new pods of a workload should avoid. It reads the stored pods, so a fork and a restarted server
 * know the failures of all pods that still exist. Every server also remembers those of the pods that it saw deleted.
 */
export class PodFailures implements Disposable {
  readonly #cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly #clock: World['clock'];
  readonly #following: Disposable;
  readonly #revisions = new Map<string, Revision>();

  constructor(cache: Pick<ObjectCache, 'of' | 'onChange'>, clock: World['clock']) {
    this.#cache = cache;
    this.#clock = clock;
    for (const pod of cache.of(resources.pods).list()) this.#observe(pod);
    this.#following = cache.onChange((change) => this.#follow(change), { resources: [resources.pods.resource] });
  }

  /** Sorted by name. */
  avoidedBy(pod: Pod): readonly AvoidedNode[] {
    const revision = this.#revisions.size === 0 ? undefined : this.#revisions.get(revisionOf(pod));
    if (revision === undefined) return [];
    const nowMs = this.#clock.wallMs();
    if (revision.verdict === undefined || revision.verdict.untilMs <= nowMs) {
      for (const [uid, failure] of revision.failures) if (isExpired(failure, nowMs)) revision.failures.delete(uid);
      if (revision.failures.size === 0) this.#revisions.delete(revisionOf(pod));
      revision.verdict = { untilMs: nowMs + verdictMs, avoided: this.#judge(pod, revision, nowMs) };
    }
    return revision.verdict.avoided;
  }

  /** The scheduler's view of the pod, with the nodes to avoid. */
  viewOf(pod: Pod, view: SchedulingView = schedulingView(pod)): SchedulingView {
    const avoidedNodes = this.avoidedBy(pod).map(({ node }) => node);
    return avoidedNodes.length === 0 ? view : { ...view, placing: { ...view.placing, avoidedNodes } };
  }

  [Symbol.dispose](): void {
    this.#following[Symbol.dispose]();
  }

  /** A node must have more failures than good pods, and another node must have no fewer good pods than failures. */
  #judge(pod: Pod, { failures }: Revision, nowMs: number): readonly AvoidedNode[] {
    const byNode = Map.groupBy(failures.values(), ({ node }) => node);
    const countOn = (node: string): number =>
      (byNode.get(node) ?? []).reduce((sum, { cause }) => sum + (isRepeated(cause) ? repeatedFailures : 1), 0);
    const suspects = [...byNode.keys()].filter((node) => countOn(node) >= repeatedFailures);
    if (suspects.length === 0) return [];
    const key = revisionOf(pod);
    const good = this.#cache
      .of(resources.pods)
      .ownedBy(controllerOf(pod)?.uid ?? '')
      .filter((each) => revisionOf(each) === key && runsWell(each, nowMs));
    const goodByNode = Map.groupBy(good, ({ spec }) => spec.nodeName ?? '');
    const isBad = (node: string): boolean => countOn(node) > (goodByNode.get(node)?.length ?? 0);
    if ([...goodByNode.keys()].every(isBad)) return [];
    return suspects
      .filter(isBad)
      .sort()
      .map((node) => {
        const byCause = Map.groupBy(byNode.get(node) ?? [], ({ cause }) => cause);
        return { node, causes: Object.fromEntries([...byCause].map(([cause, { length }]) => [cause, length])) };
      });
  }

  #follow({ after, before }: ObjectChange): void {
    if (before !== undefined && before.metadata.uid !== after?.metadata.uid) this.#keep(before as object as Pod);
    if (after !== undefined) this.#observe(after as object as Pod);
  }

  #observe(pod: Pod): void {
    const failure = failureOf(pod);
    if (failure === undefined && this.#revisions.size === 0) return;
    const key = revisionOf(pod);
    const { deletionTimestamp, uid = '' } = pod.metadata;
    const known = this.#revisions.get(key);
    if (failure !== undefined && key !== '' && !isExpired(failure, this.#clock.wallMs())) {
      const revision: Revision = { failures: known?.failures ?? new Map() };
      setNewest(revision.failures, uid, failure, failuresMax);
      setNewest(this.#revisions, key, revision, revisionsMax);
    } else if (deletionTimestamp === undefined && known?.failures.delete(uid) === true) known.verdict = undefined;
    if (deletionTimestamp !== undefined) this.#keep(pod);
  }

  /** The failure of a deleted pod has ended, and begins to expire. */
  #keep(pod: Pod): void {
    const failures = this.#revisions.size === 0 ? undefined : this.#revisions.get(revisionOf(pod))?.failures;
    const { uid = '' } = pod.metadata;
    const failure = failures?.get(uid);
    if (failure !== undefined) failures?.set(uid, { ...failure, atMs: failure.atMs ?? this.#clock.wallMs() });
  }
}

/** Empty for a pod without a controller. The revisions of a StatefulSet have one owner. */
function revisionOf(pod: Pod): string {
  const owner = controllerOf(pod)?.uid;
  return owner === undefined
    ? ''
    : `${pod.metadata.namespace} ${owner} ${pod.metadata.labels?.['controller-revision-hash'] ?? ''}`;
}

function failureOf(pod: Pod): Failure | undefined {
  const { metadata, spec, status } = pod;
  const { nodeName: node } = spec;
  if (node === undefined || status === undefined || status.phase === 'Succeeded') return undefined;
  const { containerStatuses = [], initContainerStatuses } = status;
  const containers = initContainerStatuses ? [...initContainerStatuses, ...containerStatuses] : containerStatuses;
  if (status.phase === 'Failed') {
    const isEvicted = status.reason === 'Evicted';
    // A deletion, a preemption, a drain or a shutdown says nothing about how the workload runs there.
    const isStopped =
      metadata.deletionTimestamp !== undefined ||
      (!isEvicted && status.conditions?.some(({ type }) => type === 'DisruptionTarget') === true);
    if (isStopped) return undefined;
    const times = [
      metadata.creationTimestamp,
      ...containers.map(({ state }) => state?.terminated?.finishedAt),
      ...(status.conditions ?? []).map(({ lastTransitionTime }) => lastTransitionTime),
    ];
    return { node, cause: isEvicted ? 'evicted' : 'failed', atMs: Math.max(...times.map(timeOf)) };
  }
  for (const container of containers) {
    const atMs = pacedRestartCount(pod, container) < repeatedFailures ? undefined : lastCrashMs(container);
    if (atMs !== undefined) return { node, cause: 'crash loop', atMs };
    if (failedStarts.has(container.state?.waiting?.reason ?? ''))
      return { node, cause: 'failed start', atMs: undefined };
  }
  return undefined;
}

function lastCrashMs({ lastState, state }: ContainerStatus): number | undefined {
  const ended = state?.terminated ?? lastState?.terminated;
  if (ended === undefined || ended.exitCode === 0) return undefined;
  const finishedMs = timeOf(ended.finishedAt);
  // A container that could not be started has no start time.
  return finishedMs - (timeOf(ended.startedAt) || finishedMs) < crashLoopMs ? finishedMs : undefined;
}

function runsWell({ status }: Pod, nowMs: number): boolean {
  const ready = status?.conditions?.find((each) => each.type === 'Ready' && each.status === 'True');
  return status?.phase === 'Succeeded' || (ready !== undefined && nowMs - timeOf(ready.lastTransitionTime) >= steadyMs);
}

function isRepeated(cause: FailureCause): boolean {
  return cause === 'crash loop' || cause === 'failed start';
}

function isExpired({ atMs }: Failure, nowMs: number): boolean {
  return atMs !== undefined && nowMs - atMs >= failureMemoryMs;
}

function timeOf(text: string | undefined): number {
  return text === undefined ? 0 : (parseTime(text) ?? 0);
}

function setNewest<T>(map: Map<string, T>, key: string, value: T, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  for (const oldest of map.keys()) {
    if (map.size <= sizeMax) break;
    map.delete(oldest);
  }
}
