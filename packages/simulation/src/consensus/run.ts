import { BrokenInvariant } from '@berth/raft';
import { historyUntil, type Operation } from '../history/history.ts';
import { checkByRevisions } from '../history/revision-check.ts';
import { checkKey } from '../history/wing-gong.ts';
import type { Probes } from '../probes.ts';
import { Convergence } from './convergence.ts';
import type { Plan } from './plan.ts';
import { Simulation } from './simulation.ts';
import { Violation } from './violation.ts';

export interface RunResult {
  /** Undefined if all invariants held. */
  readonly failure: Failure | undefined;
  readonly traceHash: string;
  readonly probes: Probes;
  readonly simulatedMs: number;
  readonly events: number;
  readonly operations: number;
}

export interface Failure {
  /** The name of the violated invariant, which must stay the same while a plan is shrunk. */
  readonly invariant: string;
  readonly message: string;
  readonly atMs: number;
}

const keyBudget = 200_000;
const keyOperations = 60;

/**
 * Runs a plan: the safety phase with its faults, the liveness phase, and the checks of the client history. `examine`
 * runs at the end of the safety phase and returns an error message, if any.
 */
export function runPlan(plan: Plan, examine?: (simulation: Simulation) => string | undefined): RunResult {
  let simulation: Simulation | undefined;
  let failure: Failure | undefined;
  try {
    simulation = new Simulation(plan);
    simulation.queue.runUntil(plan.safetyMs * 1000);
    const fault = examine?.(simulation);
    if (fault !== undefined) throw new Violation('as directed', fault);
    if (!lostDetectingLeader(simulation)) {
      new Convergence(simulation).run();
      checkHistory(simulation.history.operations);
    }
  } catch (error) {
    failure = describe(error, simulation);
  }
  return {
    failure,
    traceHash: simulation?.trace.hex ?? '',
    probes: simulation?.probes ?? ({} as Probes),
    simulatedMs: (simulation?.queue.nowUs ?? 0) / 1000,
    events: simulation?.queue.executed ?? 0,
    operations: simulation?.history.operations.length ?? 0,
  };
}

/** The only leader that could detect a lost tail is gone, so later violations would not be bugs. */
function lostDetectingLeader(simulation: Simulation): boolean {
  const { steadyTerm } = simulation;
  return steadyTerm !== undefined && simulation.leader()?.process?.raft.hardState.term !== steadyTerm;
}

function checkHistory(operations: readonly Operation[]): void {
  const fault = checkByRevisions(operations);
  if (fault !== undefined) throw new Violation('linearizable', fault);
  const byKey = Map.groupBy(operations, (operation) => operation.key);
  for (const [key, all] of byKey) {
    // The revision check covered the whole history. This one checks only values, at the start of each key's history.
    const endUs = all[keyOperations]?.invokedUs ?? Number.POSITIVE_INFINITY;
    const verdict = checkKey(historyUntil(all, endUs), keyBudget);
    if (verdict.kind === 'not-linearizable') throw new Violation('linearizable', `key ${key}\n${verdict.timeline}`);
  }
}

function describe(error: unknown, simulation: Simulation | undefined): Failure {
  const atMs = (simulation?.queue.nowUs ?? 0) / 1000;
  if (error instanceof Violation) return { invariant: error.invariant, message: error.message, atMs };
  if (error instanceof BrokenInvariant) return { invariant: 'core assertion', message: error.message, atMs };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { invariant: 'exception', message, atMs };
}
