import { type Node, resources, type Stored } from '@berth/api';
import type { Settings } from '../scenario/scenario.ts';
import { isFailingOver } from '../volumes/database.ts';
import type { FaultHistory } from './fault-history.ts';
import { claimKeyOf, isDaemon } from './placement.ts';
import { conditionOf, isDeleting, isDisconnected, type StoredPod, type StoredState } from './stored-state.ts';
import type { Fail } from './violation.ts';

/** Stored times are whole seconds, and a write takes time. */
const toleranceMs = 1_500;

/** A node is lost only for a reason, and its pods are deleted no sooner than the manual says. */
export class NodeChecks {
  readonly #state: StoredState;
  readonly #settings: Settings;
  readonly #faults: FaultHistory;
  readonly #fail: Fail;
  readonly #nowMs: () => number;
  /** When each node last became `Unknown`. */
  readonly #lostMs = new Map<string, number>();
  /** When each node was last cordoned, tainted or released from that. */
  readonly #closedMs = new Map<string, number>();

  constructor(state: StoredState, settings: Settings, faults: FaultHistory, fail: Fail, nowMs: () => number) {
    this.#state = state;
    this.#settings = settings;
    this.#faults = faults;
    this.#fail = fail;
    this.#nowMs = nowMs;
  }

  nodeChanged(before: Stored<Node>, after: Stored<Node>): void {
    const { name } = after.metadata;
    if (isClosed(before) !== isClosed(after)) this.#closedMs.set(name, this.#nowMs());
    const [was, is] = [before, after].map((node) => conditionOf(node, 'Ready')?.status);
    if (is !== 'Unknown' || was === is) return;
    this.#lostMs.set(name, this.#nowMs());
    if (this.#faults.isQuiet([name], ['skew', 'transfer-leadership', 'engine-down']))
      this.#fail(13, `${name} became Unknown, although no fault kept it from the servers`);
    else if (this.#faults.isQuiet([name], ['slow-link', 'slow-cpu']))
      this.#fail(31, `${name} became Unknown, although links or servers were only slow`);
  }

  podChanged(before: StoredPod, after: StoredPod | undefined): void {
    const name = (after ?? before).spec.nodeName;
    const node = this.#state.of(resources.nodes).get(name ?? '');
    if (name === undefined || node === undefined) return;
    const pod = `pod ${before.metadata.name}`;
    const isBinding = before.spec.nodeName === undefined;
    if (isBinding && isClosed(node) && !isDaemon(before) && this.#faults.isKnown(this.#closedMs.get(name)))
      this.#fail(3, `${pod} was bound to ${name}, which is cordoned or tainted`);
    // A failover removes the pods of a lost node. The volume checks verify that they no longer write.
    if (after === undefined && isFailingOver(this.#state, before)) return;
    const isSilent = isDisconnected(before) && conditionOf(node, 'Ready')?.status === 'Unknown';
    const mayWrite = claimKeyOf(before) !== undefined && before.status?.phase === 'Running';
    if (after === undefined && isSilent && mayWrite && !this.#faults.isReachable(name))
      this.#fail(5, `${pod} was removed, although it may still write to its volume on the lost node ${name}`);
    if (!this.#faults.isQuiet()) return;
    if (isDisconnected(after) && !isDisconnected(before) && this.#faults.isQuiet([name]))
      this.#fail(13, `${pod} was marked as lost, although ${name} is reachable`);
    const lostForMs = this.#nowMs() - (this.#lostMs.get(name) ?? Number.POSITIVE_INFINITY);
    const waits = (what: string, durationMs: number): void => {
      if (lostForMs < durationMs - toleranceMs)
        this.#fail(13, `${pod} was ${what} before ${name} had been lost for ${durationMs / 1000} s`);
    };
    const isEvicted = conditionOf(after, 'DisruptionTarget')?.reason === 'DeletionByTaintManager';
    if (after !== undefined && isEvicted && isDeleting(after) && !isDeleting(before)) {
      const toleration = before.spec.tolerations?.find(({ key }) => key === 'node.kubernetes.io/unreachable');
      waits('evicted', 1000 * Number(toleration?.tolerationSeconds ?? Number.POSITIVE_INFINITY));
    }
    const isStillLost = conditionOf(node, 'Ready')?.status === 'Unknown' && isDisconnected(before);
    if (after === undefined && isStillLost && before.metadata.deletionGracePeriodSeconds !== 0)
      waits('removed', this.#settings.lostPodLifetimeMs);
  }
}

function isClosed({ spec }: Node): boolean {
  return spec.unschedulable === true || (spec.taints ?? []).some(({ effect }) => effect === 'NoSchedule');
}
