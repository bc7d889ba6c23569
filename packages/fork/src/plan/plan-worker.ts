// The process that runs one plan. It receives the state and the request from its parent, and has no credentials.
import { flushCompileCache } from 'node:module';
import { durationText, ScenarioError } from '@berth/scenario';
import { messageOf } from '@berth/world';
import { readSource } from '../state/fork-source.ts';
import { forkStateOf } from '../state/fork-state.ts';
import { planForks } from './plan-forks.ts';
import type { FromWorker, ToWorker } from './plan-messages.ts';

const send = (message: FromWorker): void => void process.send?.(message);
let decide: (isAllowed: boolean) => void = () => undefined;

// The parent kills this process, and Node writes the cache only on a clean exit.
flushCompileCache();
process.on('disconnect', () => process.exit(1));
process.on('message', (message: ToWorker) => {
  if (message.kind === 'decision') decide(message.isAllowed);
  else void plan(message);
});

async function plan({ limits, request, source }: ToWorker & { readonly kind: 'plan' }): Promise<void> {
  let since = process.cpuUsage();
  setInterval(() => {
    const { system, user } = process.cpuUsage(since);
    const message = `the plan needs more than ${durationText(limits.cpuMs)} of CPU time`;
    if (system + user > 1_000 * limits.cpuMs) send({ kind: 'error', message, isExpected: true });
  }, 200);
  try {
    // Some builds of Node.js lack Temporal.
    if (!('Temporal' in globalThis)) await import('temporal-polyfill/global');
    const result = await planForks(forkStateOf(await readSource(source)), request, {
      settleLimitMs: limits.settleLimitMs,
      onRun(done, total) {
        if (limits.isPerRun) since = process.cpuUsage();
        send({ kind: 'run', done, total });
      },
      mayWrite: (access) =>
        new Promise((resolve) => {
          decide = resolve;
          send({ kind: 'access', access });
        }),
    });
    send({ kind: 'result', result });
  } catch (error) {
    send({ kind: 'error', message: messageOf(error), isExpected: error instanceof ScenarioError });
  }
}
