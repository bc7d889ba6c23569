import type { Pod } from '@berth/api';
import type { World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { PodManager } from './pod-manager.ts';
import { isDaemonPod } from './pod-shutdown.ts';

const pollMs = 100;
/** The longest wait for killed containers to exit. After it, the shutdown continues without them. */
const killWaitMs = 2_000;

export interface NodeShutdownOptions {
  readonly podManager: PodManager;
  readonly budgetMs: number;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Log;
}

/**
 * Stops the node's pods in groups, the lowest priority first. Each group gets an equal share of the remaining time, after
 * which its containers are killed.
 */
export async function stopPodsInOrder({ budgetMs, log, podManager, world }: NodeShutdownOptions): Promise<void> {
  const { clock, timers } = world;
  const endMs = clock.monotonicMs() + budgetMs;
  const untilStopped = async (uids: readonly string[], untilMs: number): Promise<void> => {
    do await timers.sleep(pollMs);
    while (uids.some((uid) => podManager.isRunning(uid)) && clock.monotonicMs() < untilMs);
  };
  podManager.stopAdmitting();
  const groups = shutdownGroups(podManager.pods());
  for (const [index, uids] of groups.entries()) {
    const shareMs = (endMs - clock.monotonicMs()) / (groups.length - index);
    for (const uid of uids) podManager.shutDown(uid, 'stop');
    await untilStopped(uids, clock.monotonicMs() + shareMs);
    const late = uids.filter((uid) => podManager.isRunning(uid));
    if (late.length > 0) log.warn({ pods: late.length }, 'killing pods that did not stop in time for the shutdown');
    for (const uid of late) podManager.shutDown(uid, 'kill');
  }
  await untilStopped(groups.flat(), clock.monotonicMs() + killWaitMs);
}

/** DaemonSet pods follow the others of their priority, because those may need them for storage or logs. */
function shutdownGroups(pods: readonly Pod[]): readonly (readonly string[])[] {
  return [...Map.groupBy(pods, (pod) => (pod.spec.priority ?? 0) * 2 + Number(isDaemonPod(pod)))]
    .sort(([left], [right]) => left - right)
    .map(([, group]) => group.map(({ metadata }) => metadata.uid ?? ''));
}
