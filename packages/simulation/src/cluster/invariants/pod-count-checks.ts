import { type Job, type ReplicaSet, resources, type Stored } from '@berth/api';
import { delayingFaults, type FaultHistory } from './fault-history.ts';
import { targetNodeOf } from './placement.ts';
import { appOf, isActive, isDeleting, isFinished, type StoredPod, type StoredState } from './stored-state.ts';
import type { Fail } from './violation.ts';

/** Controllers create no pod too many, and Jobs count each pod once. */
export class PodCountChecks {
  readonly #state: StoredState;
  readonly #faults: FaultHistory;
  readonly #fail: Fail;
  /** The most replicas that each ReplicaSet ever had, by UID. */
  readonly #mostReplicas = new Map<string, number>();
  /** The pods of each Job that ever succeeded, and that ever failed or were deleted unfinished, by the Job's UID. */
  readonly #endedPods = new Map<string, { readonly succeeded: Set<string>; readonly failed: Set<string> }>();

  constructor(state: StoredState, faults: FaultHistory, fail: Fail) {
    this.#state = state;
    this.#faults = faults;
    this.#fail = fail;
  }

  replicaSetChanged({ metadata: { uid }, spec: { replicas = 0 } }: Stored<ReplicaSet>): void {
    this.#mostReplicas.set(uid, Math.max(replicas, this.#mostReplicas.get(uid) ?? 0));
  }

  podChanged(pod: StoredPod, { isRemoved }: { readonly isRemoved: boolean }): void {
    const owner = pod.metadata.ownerReferences?.[0];
    if (owner?.kind !== 'Job') return;
    const { failed, succeeded } = this.#endedPodsOf(owner.uid);
    if (pod.status?.phase === 'Succeeded') succeeded.add(pod.metadata.uid);
    else if (isRemoved || isDeleting(pod) || isFinished(pod)) failed.add(pod.metadata.uid);
  }

  jobChanged(before: Stored<Job> | undefined, { metadata, status }: Stored<Job>): void {
    const ended = this.#endedPodsOf(metadata.uid);
    for (const outcome of ['succeeded', 'failed'] as const) {
      const [was, is] = [before?.status?.[outcome] ?? 0, status?.[outcome] ?? 0];
      if (is > ended[outcome].size || is < was)
        this.#fail(6, `${metadata.name} counts ${is} ${outcome} pods after ${was}, and has had ${ended[outcome].size}`);
    }
  }

  podCreated(pod: StoredPod): void {
    const owner = pod.metadata.ownerReferences?.[0];
    const isQuiet = (...nodes: string[]): boolean => this.#faults.isQuiet(nodes, delayingFaults);
    // A write that has timed out may be applied after it was repeated.
    if (owner === undefined || !isQuiet()) return;
    const active = this.#state.of(resources.pods).ownedBy(owner.uid).filter(isActive);
    const limit = (count: number, max: number | undefined): void => {
      if (max !== undefined && count > max)
        this.#fail(6, `pod ${pod.metadata.name} is number ${count} of ${owner.name}, which needs at most ${max}`);
    };
    if (owner.kind === 'DaemonSet') {
      const node = targetNodeOf(pod) ?? '';
      const rivals = this.#state
        .of(resources.pods)
        .ownedBy(owner.uid)
        .filter((other) => targetNodeOf(other) === node);
      limit(rivals.filter((other) => (isQuiet(node) ? !isFinished(other) : isActive(other))).length, 1);
    }
    if (owner.kind === 'ReplicaSet') {
      const reachable = active.filter(({ spec }) => isQuiet(spec.nodeName ?? ''));
      limit(reachable.length, this.#mostReplicas.get(owner.uid));
    }
    const job = this.#state.of(resources.jobs).get(`${pod.metadata.namespace}/${appOf(pod)}`);
    if (job?.metadata.uid !== owner.uid) return;
    const { failed, succeeded } = this.#endedPodsOf(owner.uid);
    limit(active.length, job.spec.parallelism);
    limit(active.length + succeeded.difference(failed).size, job.spec.completions);
  }

  #endedPodsOf(jobUid: string): { readonly succeeded: Set<string>; readonly failed: Set<string> } {
    const ended = this.#endedPods.get(jobUid) ?? { succeeded: new Set(), failed: new Set() };
    this.#endedPods.set(jobUid, ended);
    return ended;
  }
}
