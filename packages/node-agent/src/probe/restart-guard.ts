import { messageOf, type World } from '@berth/world';
import type { RestartObstacle } from '../pod-model/pod-worker-state-view.ts';
import type { DatabaseServer } from './database-servers.ts';
import { type LoadReading, starvedOf } from './node-starvation.ts';

/** What only a real host can measure. */
export interface RestartEvidence {
  findDatabases(containerId: string): Promise<readonly DatabaseServer[]>;
  readLoad(): Promise<LoadReading>;
}

/** A check that fails sooner is judged by this much time, because its own start keeps a small machine busy for a moment. */
const loadWindowMsMin = 1_000;

/**
 * Call this before a check of a stack's container, and its result after the check has failed. That tells why the failure
 * must not count towards a restart. It never rejects: what cannot be measured is an obstacle too.
 */
export function watchForObstacle(
  evidence: RestartEvidence,
  containerId: string,
  { clock, timers }: Pick<World, 'clock' | 'timers'>,
): () => Promise<RestartObstacle | undefined> {
  const reading = Promise.allSettled([evidence.readLoad()]);
  const measure = async (): Promise<RestartObstacle | undefined> => {
    const [database] = await evidence.findDatabases(containerId);
    if (database !== undefined) return { reason: 'Database', message: `it runs ${database.kind.title}` };
    const [before] = await reading;
    if (before.status === 'rejected') throw before.reason;
    await timers.sleep(Math.max(0, before.value.atMs + loadWindowMsMin - clock.monotonicMs()));
    const lack = starvedOf(before.value, await evidence.readLoad());
    if (lack === undefined) return undefined;
    return { reason: 'NodeStarved', message: `its node is overloaded, and programs wait for ${lack}` };
  };
  return () =>
    measure().catch((error: unknown) => ({
      reason: 'NotMeasured',
      message: `the agent cannot examine it (${messageOf(error)})`,
    }));
}
