import { realWorld } from '@berth/world';
import { DockerEngine } from '../engine/docker-engine.ts';
import { PostHookRecords } from './hook-calls.ts';
import type { WatchdogOrder } from './watchdog.ts';

// The process that runs the post hooks of a backup if the agent dies or stalls; see watchdog.ts.

/** After this many failures, the rest is left to the next agent. */
const attemptsMax = 60;
const retryMs = 2_000;

const [socketPath = '', hookDirectory = ''] = process.argv.slice(2);
const { timers } = realWorld;
const engine = new DockerEngine({ socketPath, filePrefix: '', world: realWorld });
const records = new PostHookRecords(hookDirectory);
let waiting: { readonly order: WatchdogOrder; readonly timer: Disposable } | undefined;

process.on('message', (order: WatchdogOrder) => {
  schedule(order, order.afterMs);
  confirm();
});
process.on('disconnect', () => {
  if (waiting?.order.isPreHookRunning === false) schedule(waiting.order, 0);
});
confirm();

function confirm(): void {
  process.send?.('confirmed', () => undefined);
}

function schedule(order: WatchdogOrder, afterMs: number): void {
  waiting?.timer[Symbol.dispose]();
  waiting = { order, timer: timers.after(afterMs, () => void carryOut(order)) };
}

async function carryOut({ calls }: WatchdogOrder): Promise<void> {
  waiting = undefined;
  const left = new Set(calls);
  for (let attempt = 0; left.size > 0 && attempt < attemptsMax; attempt += 1) {
    if (attempt > 0) await timers.sleep(retryMs);
    for (const call of left)
      await records.complete(engine, call).then(
        () => left.delete(call),
        () => undefined,
      );
  }
}
