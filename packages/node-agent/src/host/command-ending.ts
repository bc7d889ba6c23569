import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { realWorld } from '@berth/world';
import { readKernelFile } from './kernel-files.ts';
import {
  childrenOf,
  currentFacts,
  dispositionOf,
  isStopped,
  type ProcessFacts,
  parseStat,
  processFacts,
  readsOutputOf,
  sendSignal,
  unlessEnded,
  waitsForChild,
} from './process-facts.ts';
import { belongsToContainer } from './process-owner.ts';

/** The grace period between SIGHUP and SIGKILL. */
const hangUpMs = 5_000;
/** A process that has not stopped after this time, such as one that waits for a disk, continues until the next round. */
const stopWaitMs = 10_000;
/** How long a parent runs in one step. A short step blocks the agent, because no timer is that precise. */
const stepMs = { min: 0.02, blockingMax: 1, max: 128 };
const pollMsMax = 1_000;

const { clock, timers } = realWorld;

/**
 * Ends a command in a container, and resolves when none of its processes is left. That can take as long as the
 * container runs. `pid` is its first process, which leads a session. With `hangUp`, each process gets SIGHUP first.
 *
 * Process 1 inherits the children of a process that ends, and PostgreSQL takes each child that was killed for a crashed
 * backend. So a process is killed only while it is stopped and has no children, and only if all processes above it are
 * about to reap their children. Any other process, such as an orphan, is left to end by itself.
 */
export async function endCommand(pid: number, containerId: string, how: 'kill' | 'hangUp'): Promise<void> {
  const root = processFacts(pid);
  // The parent of a command is the engine's, so any other process has only inherited the PID.
  const isCommand =
    root && (await belongsToContainer(pid, containerId)) && !(await belongsToContainer(root.parent, containerId));
  if (isCommand) await new CommandEnding(root, how).run();
  if (how === 'kill') await untilSessionEnds(pid, containerId);
}

class CommandEnding {
  readonly #root: ProcessFacts;
  readonly #how: 'kill' | 'hangUp';
  readonly #killFromMs: number;
  readonly #hungUp = new Set<string>();
  #signals = 0;

  constructor(root: ProcessFacts, how: 'kill' | 'hangUp') {
    this.#root = root;
    this.#how = how;
    this.#killFromMs = clock.monotonicMs() + (how === 'hangUp' ? hangUpMs : 0);
  }

  async run(): Promise<void> {
    for (let pollMs = 1; isAlive(this.#root);) {
      const before = this.#signals;
      await this.#round(this.#root);
      pollMs = Math.min(pollMsMax, this.#signals > before ? 1 + this.#signals / 10 : pollMs * 2);
      await timers.sleep(pollMs);
    }
  }

  /** Signals at most the processes on one path down from this one. Resolves with whether this one was signalled. */
  async #round(process: ProcessFacts): Promise<boolean> {
    // A process that runs may be about to exit. Once it is stopped, it no longer shows what it has waited for.
    const [wasAsleep, wasWaiting] = [currentFacts(process)?.state === 'S', waitsForChild(process)];
    try {
      if (!(await stop(process))) return false;
      const children = childrenOf(process) ?? [];
      // A shell waits for its youngest child, and meanwhile reaps the older ones.
      const child = children.find((each) => each.state !== 'Z' && !this.#isDetached(each));
      if (child !== undefined) {
        const isAwaited = children.length === 1 && (wasWaiting || readsOutputOf(process, child));
        const reaps = wasAsleep && (isAwaited || dispositionOf(process, 'SIGCHLD') !== 'default');
        if (!reaps || !(await this.#round(child))) return false;
        if (!(await letReap(process, child, this.#signals % 2 === 1 ? spin : sleep))) return false;
      }
      return childrenOf(process)?.length === 0 && this.#signal(process);
    } finally {
      sendSignal(process, 'SIGCONT');
    }
  }

  /** As in a terminal, a background job that was started with `nohup` outlasts a hangup. */
  #isDetached(process: ProcessFacts): boolean {
    if (this.#how !== 'hangUp' || process.group === this.#root.group) return false;
    return dispositionOf(process, 'SIGHUP') === 'ignored';
  }

  #signal(process: ProcessFacts): boolean {
    const [key, isFinal] = [`${process.pid} ${process.startTicks}`, clock.monotonicMs() >= this.#killFromMs];
    if (!isFinal && this.#hungUp.has(key)) return false;
    if (!isFinal) this.#hungUp.add(key);
    sendSignal(process, isFinal ? 'SIGKILL' : 'SIGHUP');
    this.#signals += 1;
    return isFinal || dispositionOf(process, 'SIGHUP') === 'default';
  }
}

function isAlive(process: ProcessFacts): boolean {
  return (currentFacts(process)?.state ?? 'Z') !== 'Z';
}

/** False if the process has ended, or has not stopped in time. */
async function stop(process: ProcessFacts): Promise<boolean> {
  sendSignal(process, 'SIGSTOP');
  return (await until(() => isStopped(process))) && isAlive(process);
}

/**
 * Lets a stopped parent run until it has reaped its child, and stops it again. A shell in a loop has no child only until
 * its next fork, so it runs in short steps. If it has forked all the same, a later round tries again.
 */
async function letReap(parent: ProcessFacts, child: ProcessFacts, wait: ShortWait): Promise<boolean> {
  if (!(await until(() => !isAlive(child)))) return false;
  const isReaped = (): boolean => !existsSync(`/proc/${child.pid}`);
  for (let ms = stepMs.min * (1 + Math.random()); !isReaped() && ms <= stepMs.max; ms *= 1.5) {
    sendSignal(parent, 'SIGCONT');
    if (ms > stepMs.blockingMax) {
      await timers.sleep(ms);
      sendSignal(parent, 'SIGSTOP');
    } else {
      wait(ms, isReaped);
      // Another check of the PID would take longer than the step.
      unlessEnded(() => process.kill(parent.pid, 'SIGSTOP'));
    }
    if (!(await until(() => isStopped(parent))) || !isAlive(parent)) return false;
  }
  return true;
}

type ShortWait = (ms: number, isDone: () => boolean) => void;

/** Ends at the right moment if the parent has a CPU of its own. */
function spin(ms: number, isDone: () => boolean): void {
  for (const endMs = performance.now() + ms; performance.now() < endMs && !isDone(););
}

/** Lets the parent run on the agent's CPU. */
function sleep(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

async function until(condition: () => boolean): Promise<boolean> {
  const startedMs = clock.monotonicMs();
  for (let waitedMs = 0; !condition(); waitedMs = clock.monotonicMs() - startedMs) {
    if (waitedMs > stopWaitMs) return false;
    await timers.sleep(1 + waitedMs / 10);
  }
  return true;
}

/** The orphans of a command stay in its session, whose number is not reused while one of them exists. */
async function untilSessionEnds(session: number, containerId: string): Promise<void> {
  for (;;) {
    let orphan: ProcessFacts | undefined;
    for (const pid of (await readdir('/proc')).map(Number).filter(Number.isInteger)) {
      const facts = parseStat(pid, await readKernelFile(`/proc/${pid}/stat`).catch(() => ''));
      if (facts.session === session && facts.state !== 'Z' && (await belongsToContainer(pid, containerId)))
        orphan = facts;
    }
    if (orphan === undefined) return;
    while (isAlive(orphan)) await timers.sleep(pollMsMax);
  }
}
