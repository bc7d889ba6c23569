import { defaultTimings } from '@berth/controllers';
import { CertificateManager } from '../acme/certificate-manager.ts';
import { whileLeader } from '../loops/while-leader.ts';
import { PlacementQuestions } from '../scheduling/placement-questions.ts';
import { RebalanceLoop } from '../scheduling/rebalance-loop.ts';
import { startCoreLoops } from './core-loops.ts';
import type { ServerContext } from './server-context.ts';
import { startDrills } from './server-drills.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/**
 * After an outage of all servers, such as a reboot of the only one, the first leader extends its grace period by this
 * factor. Disconnected agents try each server for up to 8 s and then back off for up to 4 s.
 */
const outageGraceFactor = 3;

/**
 * Runs the leader's work on a real server. Forks never call this, so tasks that use the network or the disk start here.
 * Everything restarts when the CA bundle changes, because it is published in every namespace.
 */
export function startLeaderLoops(context: ServerContext, state: ServerState, nodes: ServerNodes): AsyncDisposable {
  const { options, trust, world } = context;
  const { newLeaderGraceMs = defaultTimings.newLeaderGraceMs } = options.timings;
  const agentsExpectedFromMs = world.clock.monotonicMs() + (outageGraceFactor - 1) * newLeaderGraceMs;
  const start = (): AsyncDisposable => {
    const tasks = new AsyncDisposableStack();
    tasks.use(
      startCoreLoops(state, {
        sessions: nodes.directory,
        usage: nodes.usage,
        schedulers: options.schedulers,
        timings: options.timings,
        engine: 'on-demand',
        agentsExpectedFromMs,
      }),
    );
    const { cache, events, outbound, registry, store } = state;
    const acme = { cache, outbound, registry, world, log: context.log, recordEvent: events.record };
    tasks.use(whileLeader(store, (fence) => new CertificateManager({ ...acme, fence })));
    const { rebalanceEveryMs: everyMs, schedulers } = options;
    if (everyMs !== undefined) {
      const questions = new PlacementQuestions({ cache, schedulers, timers: world.timers });
      tasks.use(whileLeader(store, (fence) => new RebalanceLoop({ ...acme, everyMs, questions, fence })));
    }
    return tasks;
  };
  // A running drill must outlast a restart of the other tasks.
  const drills = startDrills(state, nodes);
  let loops = start();
  let last = trust.trusted;
  const following = trust.onChange(async () => {
    if (trust.trusted === last) return;
    last = trust.trusted;
    await loops[Symbol.asyncDispose]();
    loops = start();
  });
  return {
    async [Symbol.asyncDispose]() {
      following[Symbol.dispose]();
      await drills[Symbol.asyncDispose]();
      await loops[Symbol.asyncDispose]();
    },
  };
}
