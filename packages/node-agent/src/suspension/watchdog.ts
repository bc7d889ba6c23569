import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { HookCall } from './hook-calls.ts';

/** Replaces the previous order. The watchdog runs the post hooks after `afterMs`, or when the agent dies. */
export interface WatchdogOrder {
  readonly afterMs: number;
  readonly calls: readonly HookCall[];
  /** The post hooks must not overtake it, so they wait for `afterMs` even if the agent dies. */
  readonly isPreHookRunning: boolean;
}

/** Runs the post hooks of one suspension if the agent does not. Disposing of it cancels its order. */
export interface Watchdog extends Disposable {
  /** Resolves when the watchdog has confirmed the order. Await it before the next call. */
  order(order: WatchdogOrder): Promise<void>;
}

const program = fileURLToPath(new URL('./watchdog-program.ts', import.meta.url));
/** A watchdog that takes longer to respond is killed, and the capture fails. */
const responseTimeoutMs = 60_000;

/** Starts a process that outlives the agent. */
export async function startWatchdog(engineSocket: string, hookDirectory: string): Promise<Watchdog> {
  const child = fork(program, [engineSocket, hookDirectory], {
    detached: true,
    execArgv: ['--max-semi-space-size=1'],
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  const kill = (): void => void child.kill('SIGKILL');
  const ended = new Promise<never>((_, reject) => {
    const fail = (cause: unknown): void =>
      reject(new Error('the watchdog process for backup hooks has stopped', { cause }));
    child.once('exit', fail).on('error', fail);
  });
  const response = async (): Promise<void> => {
    using _timer = setTimeout(kill, responseTimeoutMs);
    await Promise.race([ended, new Promise((resolve) => child.once('message', resolve))]);
  };
  await response();
  return {
    order(order) {
      child.send(order);
      return response();
    },
    [Symbol.dispose]: kill,
  };
}
