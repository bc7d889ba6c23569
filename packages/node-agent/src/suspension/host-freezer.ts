import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { raisePriority } from '@berth/world';
import { CgroupFreezer, type FreezerState } from '../cgroup/cgroup-freezer.ts';
import type { CgroupDirectory } from '../cgroup/cgroups.ts';
import type { ContainerCgroups } from '../cgroup/container-cgroups.ts';
import type { Freeze } from './timed-freeze.ts';

/** Freezes and thaws the containers of a node without the engine. */
export interface NodeFreezer {
  /** The process ends when it is disposed of. */
  start(): Promise<FreezerProcess>;
  stateOf(containerId: string): Promise<FreezerState>;
  /** For a freeze that has outlasted its process. */
  thaw(containerId: string): Promise<void>;
}

export interface FreezerProcess extends Disposable {
  /** As `freezeFor`, one call at a time. If it rejects, the containers may still be frozen. */
  freeze(containerIds: readonly string[], limitMs: number, whileFrozen: () => Promise<unknown>): Promise<Freeze>;
}

export type FreezerOrder =
  /** `null` stands for a container that no longer runs. */
  | { readonly kind: 'freeze'; readonly cgroups: readonly (CgroupDirectory | null)[]; readonly limitMs: number }
  | { readonly kind: 'thaw' };

export type FreezerReport =
  | { readonly kind: 'ready' }
  | { readonly kind: 'frozen' }
  | { readonly kind: 'thawed'; readonly freeze: Freeze }
  | { readonly kind: 'failed'; readonly message: string };

const program = fileURLToPath(new URL('./freezer-program.ts', import.meta.url));
const highestPriority = -20;
/** A process that needs longer to start is killed, and the capture fails. */
const startTimeoutMs = 60_000;
/** A process that has not reported the thaw this long after the limit is killed, and the agent thaws the containers. */
const thawGraceMs = 500;

/**
 * Freezes containers from a separate process with the highest priority, which also thaws them. So the end of a pause
 * depends neither on the engine nor on the agent, and no freeze can arrive after its thaw.
 */
export class HostFreezer implements NodeFreezer {
  readonly #cgroups: Pick<ContainerCgroups, 'of'>;

  constructor(cgroups: Pick<ContainerCgroups, 'of'>) {
    this.#cgroups = cgroups;
  }

  async start(): Promise<FreezerProcess> {
    const child = fork(program, [], {
      detached: true,
      execArgv: ['--max-semi-space-size=1'],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    // Only `exit` is of interest: a message to a process that has ended fails too.
    child.on('error', () => undefined);
    await nextResult(child, startTimeoutMs, () => undefined);
    if (child.pid !== undefined) raisePriority(child.pid, highestPriority);
    const send = (order: FreezerOrder): void => void child.send(order);
    return {
      freeze: async (containerIds, limitMs, whileFrozen) => {
        const cgroups = await Promise.all(containerIds.map(async (id) => (await this.#cgroups.of(id)) ?? null));
        let isOver = false;
        // Work that outlasts its pause must not end the next one.
        const onFrozen = () => void Promise.allSettled([whileFrozen()]).then(() => isOver || send({ kind: 'thaw' }));
        send({ kind: 'freeze', cgroups, limitMs });
        const report = await nextResult(child, limitMs + thawGraceMs, onFrozen).finally(() => {
          isOver = true;
        });
        if (report.kind === 'thawed') return report.freeze;
        throw new Error(`the containers cannot be paused: ${report.kind === 'failed' ? report.message : report.kind}`);
      },
      [Symbol.dispose]: () => void child.kill('SIGKILL'),
    };
  }

  async stateOf(containerId: string): Promise<FreezerState> {
    using freezer = new CgroupFreezer(await this.#cgroups.of(containerId));
    return freezer.state();
  }

  async thaw(containerId: string): Promise<void> {
    using freezer = new CgroupFreezer(await this.#cgroups.of(containerId));
    freezer.set('thawed');
  }
}

/** Rejects once the process has ended, which it is made to do after `timeoutMs`. */
async function nextResult(child: ChildProcess, timeoutMs: number, onFrozen: () => void): Promise<FreezerReport> {
  const { promise, reject, resolve } = Promise.withResolvers<FreezerReport>();
  const onMessage = (report: FreezerReport): void => (report.kind === 'frozen' ? onFrozen() : resolve(report));
  const onExit = (): void => reject(new Error('the process that pauses containers has stopped'));
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) onExit();
  child.on('message', onMessage).on('exit', onExit);
  let isWaiting = true;
  // After a stall of the agent, timers run before the messages that have arrived meanwhile.
  using _timer = setTimeout(() => setImmediate(() => isWaiting && child.kill('SIGKILL')), timeoutMs);
  return await promise.finally(() => {
    isWaiting = false;
    child.off('message', onMessage).off('exit', onExit);
  });
}
