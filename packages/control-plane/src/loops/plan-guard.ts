import { hash } from 'node:crypto';
import { backoffDelay } from '@berth/api';
import type { AnyObject } from '@berth/controllers';
import type { Clock } from '@berth/world';
import type { CrashRecord } from './crash-record.ts';

/** The CPU time for computing one plan. Some controllers read all pods, so the budget grows with their number. */
const budgetMs = 1_000;
const budgetMsPerPod = 0.02;
/** One failure can be a coincidence, such as a long garbage collection or a kill by an operator. */
const failuresMax = 2;
/** The cause may be in another object, so an unchanged object is tried again after this time, which then doubles. */
const overrunRetryMs = 60_000;
const crashRetryMs = 3_600_000;
const retryMsMax = 86_400_000;

/** The reconciliation of one key. */
export interface PlanTask {
  /** The controller and the key. */
  readonly id: string;
  /** The objects whose change may remove the cause of a failure. */
  objects(): readonly AnyObject[];
  /** Computes the plan, and returns the function that executes it. It may be terminated at any point. */
  plan(): () => void;
  /** Called instead of the execution. The key must be tried again later. */
  fail(reason: string, isSetAside: boolean): void;
}

interface Suspect {
  readonly failures: number;
  readonly cause: 'overrun' | 'crash';
  readonly failedAtMs: number;
  readonly version: string;
  /** Lengthens the timeout, after an attempt in which the thread got too little CPU time to use its budget. */
  readonly slowdown: number;
}

export interface PlanGuardOptions {
  readonly clock: Clock;
  readonly crashes?: CrashRecord | undefined;
  podCount(): number;
}

/** Computes plans within a budget, and sets aside the keys that exceed it or during which the server dies. */
export class PlanGuard {
  readonly #options: PlanGuardOptions;
  readonly #suspects = new Map<string, Suspect>();

  constructor(options: PlanGuardOptions) {
    this.#options = options;
  }

  /** Stops after the round in which `endMs` passes. The rounds share one timeout, because that starts a thread. */
  run(rounds: readonly (readonly PlanTask[])[], endMs: number): void {
    const suspect = rounds.flat().find(({ id }) => this.#suspectOf(id) !== undefined);
    if (suspect === undefined) this.#runTogether(rounds, endMs);
    else this.#runSuspect(suspect);
  }

  #suspectOf(id: string): Suspect | undefined {
    const { clock, crashes } = this.#options;
    const { count: failures = 0, version = '' } = crashes?.of(id) ?? {};
    if (failures > 0 && !this.#suspects.has(id))
      this.#suspects.set(id, { failures, cause: 'crash', failedAtMs: clock.monotonicMs(), version, slowdown: 1 });
    return this.#suspects.get(id);
  }

  #runSuspect(task: PlanTask): void {
    const suspect = this.#suspects.get(task.id) as Suspect;
    const { cause, failedAtMs, failures } = suspect;
    const version = versionOf(task);
    const waitMs = () =>
      backoffDelay(failures - failuresMax, cause === 'crash' ? crashRetryMs : overrunRetryMs, retryMsMax);
    if (
      failures >= failuresMax &&
      version === suspect.version &&
      this.#options.clock.monotonicMs() < failedAtMs + waitMs()
    ) {
      const why =
        cause === 'crash'
          ? 'the server died repeatedly during its reconciliation'
          : 'its reconciliation takes too much CPU time';
      task.fail(`it is set aside, because ${why}; undo the last change of the object, or delete it`, true);
    } else this.#runTogether([[task]], 0, { version, slowdown: suspect.slowdown });
  }

  #runTogether(rounds: readonly (readonly PlanTask[])[], endMs: number, { version = '', slowdown = 1 } = {}): void {
    const { clock, crashes, podCount } = this.#options;
    const planned: { readonly id: string; readonly execute: () => void }[] = [];
    let current: { readonly task: PlanTask; readonly cpuMs: number; readonly index: number } | undefined;
    const cpuMs = (): number => clock.thread?.cpuMs() ?? 0;
    const work = (): void => {
      for (const round of rounds) {
        for (const task of round) {
          current = { task, cpuMs: cpuMs(), index: planned.length };
          crashes?.enter(task.id, version);
          planned.push({ id: task.id, execute: task.plan() });
        }
        if (clock.monotonicMs() >= endMs) return;
      }
    };
    const allowedMs = budgetMs + budgetMsPerPod * podCount();
    if (clock.thread === undefined) work();
    else clock.thread.runFor(1.25 * allowedMs * slowdown, work);
    crashes?.leave();
    if (current?.index === planned.length) this.#terminated(current.task, cpuMs() - current.cpuMs >= allowedMs);
    for (const { execute, id } of planned) {
      if (this.#suspects.delete(id)) crashes?.forget(id);
      execute();
    }
  }

  #terminated(task: PlanTask, isOverBudget: boolean): void {
    const failure = {
      cause: 'overrun',
      failedAtMs: this.#options.clock.monotonicMs(),
      version: versionOf(task),
    } as const;
    const known = this.#suspects.get(task.id) ?? { ...failure, failures: 0, slowdown: 1 };
    const change = isOverBudget ? { ...failure, failures: known.failures + 1 } : { slowdown: 2 * known.slowdown };
    this.#suspects.set(task.id, { ...known, ...change });
    task.fail('its reconciliation was stopped at its timeout', false);
  }
}

const objectVersions = new WeakMap<AnyObject, string>();

/** Changes with everything that a user writes, but not with the status. */
function versionOf(task: PlanTask): string {
  const versions = task.objects().map((object) => {
    const metadata = { ...object.metadata, managedFields: undefined, resourceVersion: undefined };
    const version =
      objectVersions.get(object) ?? hash('sha256', JSON.stringify({ ...object, metadata, status: undefined }));
    objectVersions.set(object, version);
    return version;
  });
  return hash('sha256', versions.join());
}
