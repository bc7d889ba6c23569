import { removeLargeTree } from './remove-tree.ts';
import { directAccess } from './volume-operations.ts';
import type { FromWorker, ToWorker } from './volume-worker.ts';

// The process that runs file operations on volumes for the agent; see volume-worker.ts.

const progressEveryMs = 1000;
/** Callbacks that wait for the agent, by the id of their operation. */
const waiting = new Map<number, PromiseWithResolvers<unknown>>();

process.on('message', (message: ToWorker) => {
  if (message.type === 'run') void run(message);
  else if (message.error === undefined) waiting.get(message.id)?.resolve(message.value);
  else waiting.get(message.id)?.reject(new Error(message.error));
});
// A normal exit would wait for threads that are blocked in the kernel.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'));
send({ type: 'ready' });

async function run({ id, input, name, path }: Extract<ToWorker, { type: 'run' }>): Promise<void> {
  let reportedMs = performance.now();
  const onProgress = (): void => {
    if (performance.now() - reportedMs < progressEveryMs) return;
    reportedMs = performance.now();
    send({ type: 'progress', id });
  };
  const callback = (value: unknown): Promise<unknown> => {
    const answer = Promise.withResolvers<unknown>();
    waiting.set(id, answer);
    send({ type: 'callback', id, value });
    return answer.promise;
  };
  try {
    const running =
      name === 'remove'
        ? removeLargeTree(path, onProgress)
        : directAccess(onProgress).run(name, path, input as never, callback as never);
    send({ type: 'done', id, value: await running });
  } catch (error) {
    send({ type: 'done', id, error: error instanceof Error ? error.message : String(error) });
  } finally {
    waiting.delete(id);
  }
}

function send(message: FromWorker): void {
  process.send?.(message, () => undefined);
}
