import { formatBytes, isFinalPhase, type Pod, type PodStatus, podAmounts, qosClass } from '@berth/api';
import { runningDatabases } from '@berth/api/databases';
import { onSharedTick, RetryLoop, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';

const checkEveryMs = 1_000;
/** The longest wait for an evicted pod to stop. After it, the next pod can be evicted. */
const stopWaitMs = 10_000;
/** The time that the kernel gets to free the memory of an evicted pod. */
const settleMs = 2_000;
/** A pod within its requests is spared for this long, so that other agents on the machine can evict first. */
const withinRequestsDelayMs = 5_000;
/** The priority of `system-cluster-critical`. Such pods are never evicted. */
const criticalPriority = 2_000_000_000;
const qosOrder = ['BestEffort', 'Burstable', 'Guaranteed'];

export interface MemoryGuardOptions {
  readonly thresholdBytes: number;
  /** Undefined when the kernel does not report it. */
  readonly availableBytes: () => Promise<number | undefined>;
  readonly pods: () => readonly { readonly pod: Pod; readonly status: PodStatus }[];
  /** The working set of the pod's containers. */
  readonly usedBytes: (uid: string) => Promise<number>;
  readonly isRunning: (uid: string) => boolean;
  /** The pods of copies are evicted before all others, whatever they request. */
  readonly isCopy?: (pod: Pod) => boolean;
  readonly evict: (uid: string, message: string) => void;
  /** Excludes the other agents of this machine. Undefined while one of them holds the lock. */
  readonly lock: () => Promise<Disposable | undefined>;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Log;
}

interface Candidate {
  readonly pod: Pod;
  readonly isCopy: boolean;
  readonly usedBytes: number;
  readonly requestedBytes: number;
}

/** Evicts one pod at a time while the machine has too little memory available. */
export class MemoryGuard implements Disposable {
  readonly #options: MemoryGuardOptions;
  readonly #closing = new AbortController();
  readonly #timer: Disposable;
  #lowSinceMs: number | undefined;
  readonly #loop: RetryLoop;

  constructor(options: MemoryGuardOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('memoryChecks', () => this.#check(), options);
    this.#timer = onSharedTick(options.world.timers, checkEveryMs, () => {
      if (this.#loop.running === undefined) this.#loop.request();
    });
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#closing.abort();
    this.#loop[Symbol.dispose]();
  }

  async #check(): Promise<void> {
    const { evict, isRunning, lock, log, thresholdBytes, world } = this.#options;
    const { signal } = this.#closing;
    if ((await this.#lowBytes()) === undefined) return;
    const [victim] = (await this.#candidates()).sort(byEvictionOrder);
    const lowForMs = world.clock.monotonicMs() - (this.#lowSinceMs ?? 0);
    if (victim === undefined || (!victim.isCopy && excessOf(victim) <= 0 && lowForMs < withinRequestsDelayMs)) return;
    // Taking the lock starts a process, which can fail for lack of memory. The eviction is needed even more then.
    using held = await lock().catch(() => new DisposableStack());
    // Another agent may have freed memory in the meantime.
    const availableBytes = held === undefined ? undefined : await this.#lowBytes();
    if (availableBytes === undefined || signal.aborted) return;
    const { name, namespace, uid = '' } = victim.pod.metadata;
    log.warn({ pod: name, namespace, availableBytes }, 'evicting a pod because of memory pressure');
    evict(
      uid,
      `The node was low on resource: memory. Threshold: ${formatBytes(thresholdBytes)}, available: ${formatBytes(availableBytes)}. ` +
        `The pod was using ${formatBytes(victim.usedBytes)} and requested ${formatBytes(victim.requestedBytes)}.`,
    );
    const endMs = world.clock.monotonicMs() + stopWaitMs;
    while (isRunning(uid) && world.clock.monotonicMs() < endMs) await world.timers.sleep(100, signal);
    await world.timers.sleep(settleMs, signal);
  }

  /** The available memory, if it is below the threshold. */
  async #lowBytes(): Promise<number | undefined> {
    const { availableBytes, thresholdBytes, world } = this.#options;
    const bytes = await availableBytes();
    const isLow = bytes !== undefined && bytes < thresholdBytes;
    this.#lowSinceMs = isLow ? (this.#lowSinceMs ?? world.clock.monotonicMs()) : undefined;
    return isLow ? bytes : undefined;
  }

  #candidates(): Promise<Candidate[]> {
    const { isCopy, isRunning, pods, usedBytes } = this.#options;
    return Promise.all(
      pods()
        .filter(({ pod, status }) => !isFinalPhase(status.phase) && isRunning(pod.metadata.uid ?? ''))
        .filter(({ pod }) => (pod.spec.priority ?? 0) < criticalPriority)
        // The kernel kills a database only when the memory is really used up.
        .filter(({ pod, status }) => runningDatabases({ status }).length === 0 || isCopy?.(pod) === true)
        .map(async ({ pod }) => ({
          pod,
          isCopy: isCopy?.(pod) === true,
          usedBytes: await usedBytes(pod.metadata.uid ?? ''),
          requestedBytes: Number((podAmounts(pod.spec, 'requests').get('memory')?.nanos ?? 0n) / 1_000_000_000n),
        })),
    );
  }
}

function excessOf({ requestedBytes, usedBytes }: Candidate): number {
  return usedBytes - requestedBytes;
}

/** Copies first, then pods above their requests, the lowest priority, the lowest QoS class and the largest excess. */
function byEvictionOrder(left: Candidate, right: Candidate): number {
  const qosOf = ({ pod }: Candidate): number => qosOrder.indexOf(qosClass(pod.spec));
  return (
    Number(right.isCopy) - Number(left.isCopy) ||
    Number(excessOf(right) > 0) - Number(excessOf(left) > 0) ||
    (left.pod.spec.priority ?? 0) - (right.pod.spec.priority ?? 0) ||
    qosOf(left) - qosOf(right) ||
    excessOf(right) - excessOf(left)
  );
}
