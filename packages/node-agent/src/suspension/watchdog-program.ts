import { realWorld } from '@berth/world';
import { DockerEngine } from '../engine/docker-engine.ts';
import { PostHookRecords } from './hook-calls.ts';
import type { WatchdogOrder } from './watchdog.ts';

// The process that resumes a pod if the agent dies or stalls; see watchdog.ts.

/** After this many failures, the rest is left to the next agent. */
const attemptsMax = 60;
const retryMs = 2_000;

const [socketPath = '', hookDirectory = ''] = process.argv.slice(2);
const { timers } = realWorld;
const engine = new DockerEngine({ socketPath, filePrefix: '', world: realWorld });
const records = new PostHookRecords(hookDirectory);
const waiting = new Map<WatchdogOrder['kind'], { readonly order: WatchdogOrder; readonly timer: Disposable }>();

process.on('message', (order: WatchdogOrder) => {
  schedule(order, order.afterMs);
  confirm();
});
process.on('disconnect', () => {
  for (const { order } of [...waiting.values()])
    if (order.kind === 'resume' || !order.isPreHookRunning) schedule(order, 0);
});
confirm();

function confirm(): void {
  process.send?.('confirmed', () => undefined);
}

function schedule(order: WatchdogOrder, afterMs: number): void {
  waiting.get(order.kind)?.timer[Symbol.dispose]();
  waiting.set(order.kind, { order, timer: timers.after(afterMs, () => void carryOut(order)) });
}

async function carryOut(order: WatchdogOrder): Promise<void> {
  waiting.delete(order.kind);
  if (order.kind === 'hooks') return await retry(order.calls, (call) => records.complete(engine, call));
  const resume = () => retry(order.containerIds, (id) => engine.setPaused(id, 'running'));
  await resume();
  // The agent's request to pause may have been under way.
  await timers.sleep(retryMs);
  await resume();
}

async function retry<T>(items: readonly T[], action: (item: T) => Promise<unknown>): Promise<void> {
  const left = new Set(items);
  for (let attempt = 0; left.size > 0 && attempt < attemptsMax; attempt += 1) {
    if (attempt > 0) await timers.sleep(retryMs);
    for (const item of left)
      await action(item).then(
        () => left.delete(item),
        () => undefined,
      );
  }
}
