import { formatDuration } from '@berth/api';
import { type ScheduledSnapshots, scheduledSnapshots } from '@berth/store';
import { messageOf } from '@berth/world';
import { Gauge } from 'prom-client';
import type { ConsensusGroup } from '../cluster/member-routes.ts';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { CountedSum } from '../metrics/counted-metric.ts';
import type { ServerContext } from './server-context.ts';

const pollMs = 1_000;
/** Saving takes time of its own, which matters with short intervals. */
const overdueMarginMs = 60_000;

/** Saves periodic snapshots of the embedded store. Does nothing with etcd. */
export function startSnapshotSchedule(
  context: ServerContext,
  group: ConsensusGroup | undefined,
  monitor: Pick<ControlPlaneMonitor, 'add'>,
): AsyncDisposable {
  const { log, metrics, options, world } = context;
  const { snapshots: wanted } = options;
  if (group === undefined || wanted === undefined) return { [Symbol.asyncDispose]: async () => undefined };
  const lastSuccess = new Gauge({
    name: 'berth_snapshot_last_success_timestamp_seconds',
    help: 'Unix time of the last successful scheduled snapshot; 0 if none was saved since the server started.',
    registers: [metrics],
  });
  let failure: string | undefined;
  let savedMs = world.clock.monotonicMs();
  monitor.add(() => {
    const ageMs = world.clock.monotonicMs() - savedMs;
    if (failure === undefined && ageMs < 2 * wanted.everyMs + overdueMarginMs) return [];
    const message =
      failure === undefined
        ? `no scheduled snapshot was saved for ${formatDuration(ageMs)}`
        : `the last scheduled snapshot failed: ${failure}`;
    return [{ code: 'SnapshotOverdue', message }];
  });
  const begin = (): ScheduledSnapshots =>
    scheduledSnapshots({
      world,
      store: group,
      ...wanted,
      saved(path, { bytes, revision }) {
        failure = undefined;
        savedMs = world.clock.monotonicMs();
        lastSuccess.set(world.clock.wallMs() / 1_000);
        log.info({ path, revision, bytes }, 'snapshot saved');
      },
      failed(error) {
        failure = messageOf(error);
        log.error({ err: error, folder: wanted.folder }, 'failed to save a scheduled snapshot');
      },
    });
  const closing = new AbortController();
  let schedule: ScheduledSnapshots | undefined;
  const begun = (async () => {
    // A cluster that is still bootstrapping has nothing to save.
    const hasNothing = (): boolean => group.status().leadership.kind === 'leaderless' || group.status().revision === 0;
    while (!closing.signal.aborted && hasNothing())
      await world.timers.sleep(pollMs, closing.signal).catch(() => undefined);
    if (!closing.signal.aborted) schedule = begin();
  })();
  new CountedSum(metrics, 'berth_snapshot_failures_total', 'Scheduled snapshots that could not be saved.', () => [
    { labels: {}, value: schedule?.failures ?? 0 },
  ]);
  return {
    async [Symbol.asyncDispose]() {
      closing.abort();
      await begun;
      await schedule?.[Symbol.asyncDispose]();
    },
  };
}
