import { unreachable, zoneLabel } from '@berth/api';
import { actionOfFault, Chaos } from './chaos.ts';
import { exceededLimit, gradeOf, judge } from './checks.ts';
import { type Driver, type Performed, ScenarioAborted, type StepEffect } from './driver.ts';
import { ScenarioError } from './field-reader.ts';
import { expectNames } from './names.ts';
import { Observer } from './observer.ts';
import { counted, durationText, type Finding, type Report } from './report.ts';
import type { Action, ChaosStep, Scenario, Step } from './scenario.ts';

export interface RunOptions {
  /** The namespace of applied objects that name none. Default: `default`. */
  readonly namespace?: string;
  /** How long the cluster gets to settle after the last step. Default: 15 minutes, within `limits.duration`. */
  readonly settleLimitMs?: number;
  /** Leaves the lasting faults in place after the run. For a fork, which is discarded. */
  readonly keepsFaults?: boolean;
  /** Aborts as soon as a check with the severity `failure` has exceeded its limit. */
  readonly abortsOnFailedCheck?: boolean;
  /** Called before the first step, with whether every workload has all its pods. */
  onBegin?(isHealthy: boolean): void;
  /** Further findings at the end, before the faults are healed. */
  findings?(): readonly Finding[];
  /** Called for each effect as it happens. */
  onEffect?(effect: StepEffect, atMs: number): void;
}

/** How long chaos waits for the cluster to become healthy after a round. */
const recoveryLimitMs = 300_000;
/** How often the checks are applied during a run that aborts on a failed one. */
const checkIntervalMs = 500;

/**
 * Runs the steps, waits until the cluster has settled, and applies the checks. Rejects with a `ScenarioError` before the
 * first step if the driver does not support one of them, or if a check names nothing. Faults are healed however the run ends.
 */
export async function runScenario(driver: Driver, scenario: Scenario, options: RunOptions = {}): Promise<Report> {
  for (const [index, step] of scenario.steps.entries())
    for (const kind of actionKindsOf(step)) {
      const reason = driver.unsupported(kind);
      if (reason !== undefined) throw new ScenarioError(`steps[${index}]: ${kind} is not possible here: ${reason}`);
    }
  const run = new ScenarioRun(driver, scenario, options);
  using _observing = await driver.observe((observation) => run.observer.observe(observation, driver.nowMs()));
  expectNames(scenario, run.observer.names(), options.namespace);
  try {
    return await run.report();
  } finally {
    if (options.keepsFaults !== true) await run.healAll();
  }
}

/** Converts a number or a percentage of the cluster's nodes to a number. */
export function nodesAllowed(limit: number | string, nodeCount: number): number {
  return typeof limit === 'number' ? limit : Math.floor((Number.parseInt(limit, 10) * nodeCount) / 100);
}

export function actionKindsOf(step: Step): readonly Action['kind'][] {
  if (step.kind === 'chaos') return step.faults.map((fault) => actionOfFault[fault]);
  return step.kind === 'action' ? [step.action.kind] : [];
}

interface ActiveFault {
  readonly performed: Performed;
  readonly nodes: readonly string[];
}

class ScenarioRun {
  readonly observer = new Observer();
  readonly #driver: Driver;
  readonly #scenario: Scenario;
  readonly #options: RunOptions;
  readonly #chaos: Chaos;
  readonly #effects: Report['effects'][number][] = [];
  readonly #faults = new Set<ActiveFault>();
  #startMs = 0;
  #actedMs = 0;

  constructor(driver: Driver, scenario: Scenario, options: RunOptions) {
    this.#driver = driver;
    this.#scenario = scenario;
    this.#options = options;
    this.#chaos = new Chaos(scenario.seed);
  }

  get #elapsedMs(): number {
    return this.#driver.nowMs() - this.#startMs;
  }

  get #remainingMs(): number {
    return (this.#scenario.limits.durationMs ?? Number.POSITIVE_INFINITY) - this.#elapsedMs;
  }

  async report(): Promise<Report> {
    const { checks, limits, steps } = this.#scenario;
    const { settleLimitMs = 900_000 } = this.#options;
    this.#startMs = this.#driver.nowMs();
    this.observer.begin(this.#startMs);
    this.#options.onBegin?.(this.observer.isHealthy());
    const own: Finding[] = [];
    let isSettled = true;
    try {
      for (const step of steps) await this.#take(step);
      isSettled = await this.#settle(settleLimitMs);
    } catch (error) {
      if (!(error instanceof ScenarioAborted)) throw error;
      own.push({
        check: 'aborted',
        severity: 'failure',
        subject: '',
        message: `aborted: ${error.message}`,
        lasting: 1,
      });
    }
    for (const { detail, kind, subject } of this.#effects)
      if (kind === 'rejected')
        own.push({ check: 'write', severity: 'failure', subject, message: `${subject}: ${detail}`, lasting: 1 });
    const measured = this.observer.measurements(this.#driver.nowMs());
    const judged = judge(checks, measured, limits);
    const findings = [...own, ...(this.#options.findings?.() ?? []), ...judged.findings];
    const durationMs = Math.round(this.#elapsedMs);
    return {
      effects: this.#effects,
      ...measured,
      checks: judged.checks,
      findings,
      grade: gradeOf(findings),
      isSettled,
      durationMs,
    };
  }

  /** Tries to heal every fault, also if one of them fails. */
  async healAll(): Promise<void> {
    const results = await Promise.allSettled([...this.#faults].map((fault) => this.#heal(fault)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #take(step: Step): Promise<void> {
    switch (step.kind) {
      case 'action': {
        const fault = await this.#perform(step.action, step.forMs);
        if (step.forMs === undefined) return;
        await this.#wait(step.forMs);
        return await this.#heal(fault);
      }
      case 'wait':
        return await this.#wait(step.forMs);
      case 'settle':
        return void (await this.#settle(step.limitMs));
      case 'chaos':
        return await this.#runChaos(step);
      default:
        unreachable(step);
    }
  }

  async #perform(action: Action, forMs: number | undefined): Promise<ActiveFault> {
    const nodes = this.#nodesOf(action);
    const affected = new Set([...this.#affectedNodes(), ...nodes]).size;
    if (affected > this.#nodesMax())
      throw new ScenarioAborted(
        `the faults would affect ${counted(affected, 'node')}; limits.nodes allows ${this.#nodesMax()}`,
      );
    const atMs = this.#elapsedMs;
    const fault = { performed: await this.#driver.perform(action, forMs), nodes };
    if (fault.performed.heal !== undefined) this.#faults.add(fault);
    for (const effect of fault.performed.effects) this.#record(effect, atMs);
    return fault;
  }

  async #heal(fault: ActiveFault): Promise<void> {
    if (!this.#faults.delete(fault)) return;
    const { effects, heal } = fault.performed;
    await heal?.();
    for (const { subject } of effects.slice(0, 1))
      this.#record({ kind: 'healed', subject, detail: 'healed' }, this.#elapsedMs);
  }

  #record(effect: StepEffect, atMs: number): void {
    this.#actedMs = this.#elapsedMs;
    this.#effects.push({ ...effect, atMs: Math.round(atMs) });
    this.#options.onEffect?.(effect, atMs);
  }

  /** `Driver.wait`, with the checks applied meanwhile if a failed one aborts the run. */
  async #watch(limitMs: number, isDone?: () => boolean): Promise<void> {
    const driver = this.#driver;
    if (this.#options.abortsOnFailedCheck !== true) return await driver.wait(limitMs, isDone);
    const { checks, limits } = this.#scenario;
    const endMs = this.#elapsedMs + limitMs;
    do {
      await driver.wait(Math.min(checkIntervalMs, endMs - this.#elapsedMs), isDone);
      const failure = exceededLimit(checks, this.observer.measurements(driver.nowMs()), limits);
      if (failure !== undefined) throw new ScenarioAborted(`the check ${failure.check} failed for ${failure.subject}`);
    } while (this.#elapsedMs < endMs && isDone?.() !== true);
  }

  async #wait(durationMs: number): Promise<void> {
    const remainingMs = this.#remainingMs;
    await this.#watch(Math.max(0, Math.min(durationMs, remainingMs)));
    if (durationMs > remainingMs)
      throw new ScenarioAborted(
        `the steps take longer than limits.duration (${durationText(this.#scenario.limits.durationMs ?? 0)})`,
      );
  }

  /**
   * An unhealthy cluster gets the whole limit, because some repairs begin only after minutes. Resolves to whether the
   * figures were quiet at the end.
   */
  async #settle(limitMs: number): Promise<boolean> {
    const driver = this.#driver;
    const endMs = this.#elapsedMs + Math.min(limitMs, this.#remainingMs);
    const quietInMs = (changedMs = this.observer.changedMs): number =>
      Math.max(changedMs, this.#actedMs) + driver.quietMs - this.#elapsedMs;
    const isHealthy = (): boolean => this.#isHealthy() && driver.isBusy?.() !== true;
    while (this.#elapsedMs < endMs && !(quietInMs() <= 0 && isHealthy()))
      await this.#watch(Math.min(endMs - this.#elapsedMs, Math.max(1_000, quietInMs())));
    return quietInMs(this.observer.unscheduledChangeMs) <= 0;
  }

  async #runChaos(step: ChaosStep): Promise<void> {
    const driver = this.#driver;
    const endMs = this.#elapsedMs + step.forMs;
    while (this.#elapsedMs < endMs) {
      const affected = new Set(this.#affectedNodes());
      const nodes = [...this.observer.nodes.keys()].filter(
        (name) => !affected.has(name) && (driver.isEligible?.(name) ?? true),
      );
      const { namespaces } = this.#scenario.limits;
      const scope = { namespaces, nodes: nodes.sort(), nodesMax: this.#nodesMax() - affected.size };
      const faults: ActiveFault[] = [];
      for (const action of this.#chaos.round(step, this.observer, scope))
        faults.push(await this.#perform(action, step.everyMs));
      await this.#wait(step.everyMs);
      for (const fault of faults) await this.#heal(fault);
      await this.#watch(Math.max(0, Math.min(recoveryLimitMs, this.#remainingMs)), () => this.#isHealthy());
      if (!this.#isHealthy()) throw new ScenarioAborted('the cluster did not become healthy after a round of chaos');
    }
  }

  #isHealthy(): boolean {
    return this.observer.isHealthy(this.#scenario.limits.namespaces);
  }

  #nodesOf(action: Action): readonly string[] {
    const target =
      action.kind === 'cut' ? { kind: 'zone', name: action.zone } : 'target' in action ? action.target : undefined;
    if (target?.kind !== 'zone') return target?.kind === 'node' ? [target.name] : [];
    const inZone = this.observer.nodes.values().filter(({ metadata }) => metadata.labels?.[zoneLabel] === target.name);
    return [...inZone.map(({ metadata }) => metadata.name)];
  }

  #affectedNodes(): readonly string[] {
    return [...this.#faults].flatMap(({ nodes }) => nodes);
  }

  #nodesMax(): number {
    return nodesAllowed(this.#scenario.limits.nodes ?? Number.POSITIVE_INFINITY, this.observer.nodes.size);
  }
}
