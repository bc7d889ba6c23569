import { kindOfName } from '@berth/api';
import type { ServiceReport } from '@berth/api/stack';
import {
  type FollowedService,
  type LiveLookup,
  liveServices,
  RolloutProgress,
  type RolloutVerdict,
  verdictOf,
} from '@berth/stack';
import { isTransient } from '../client/api-client.ts';
import { type RolloutContext, RolloutDisplay, type ServiceLogs } from './rollout-display.ts';
import type { StackContext } from './stack-context.ts';
import { StackWatch } from './stack-watch.ts';

export interface RolloutResult {
  readonly outcome: RolloutVerdict | 'timedOut';
  /** The last log lines of the containers that made a service fail. */
  readonly failures: readonly ServiceLogs[];
}

interface FollowOptions {
  readonly timeoutMs: number;
  read(): Promise<LiveLookup>;
  /** Waits between two reads, for at most this time. */
  pause?(limitMs: number): Promise<void>;
}

const pollIntervalMs = 500;

/** Follows services of a stack that a command has restarted, started or scaled. */
export async function rollOut(
  context: StackContext,
  all: readonly FollowedService[],
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<RolloutResult> {
  // A scheduled service has no rollout, but the Jobs that it waits for must complete.
  const { others = [], scheduled = [] } = Object.groupBy(all, ({ workload }) =>
    workload.kind === 'CronJob' ? 'scheduled' : 'others',
  );
  const awaited = scheduled
    .flatMap(({ waitsFor }) => waitsFor)
    .filter(({ condition }) => condition === 'service_completed_successfully');
  const services = others.map((each) =>
    awaited.some(({ service }) => service === each.name) ? { ...each, steadyMs: Infinity } : each,
  );
  const kinds = services.flatMap(({ workload }) => kindOfName(workload.kind) ?? []);
  using watch = new StackWatch(context, kinds, () => liveServices(context, services));
  const read = async (): Promise<LiveLookup> => {
    const live = await watch.state();
    return ({ workload }) => live.get(workload.metadata.name ?? '');
  };
  return await followRollouts(context, services, { timeoutMs, read, pause: (ms) => watch.pause(ms) });
}

/**
 * Watches services until all are ready or have failed. It writes nothing, because the controllers enforce the start
 * order and roll back. It tolerates server restarts and leader changes.
 */
export async function followRollouts(
  context: RolloutContext,
  services: readonly FollowedService[],
  { pause = (ms) => context.world.timers.sleep(ms), read, timeoutMs }: FollowOptions,
): Promise<RolloutResult> {
  const { clock } = context.world;
  const namespaceOf = ({ name }: ServiceReport): string =>
    services.find((each) => each.name === name)?.workload.metadata.namespace ?? '';
  const display = new RolloutDisplay(context, namespaceOf);
  const progress = new RolloutProgress(services);
  const deadline = clock.monotonicMs() + timeoutMs;
  for (; ; await pause(pollIntervalMs)) {
    let problem: string | undefined;
    try {
      progress.advance(await read(), clock.monotonicMs());
    } catch (error) {
      if (!isTransient(error)) throw error;
      problem = `${error.message}; retrying`;
    }
    const { reports } = progress;
    await display.show(reports, problem);
    const outcome = verdictOf(reports) ?? (clock.monotonicMs() > deadline ? 'timedOut' : undefined);
    if (outcome !== undefined) return { outcome, failures: await display.end() };
  }
}
