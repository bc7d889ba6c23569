import type { Access } from '@berth/api';
import { serverVersion } from '@berth/control-plane';
import {
  defaultChecks,
  type Finding,
  type PlanRequest,
  type PlanResult,
  type PlanRun,
  type Report,
  runScenario,
  ScenarioError,
  type Step,
  verdictOf,
  withAccepted,
  withFindings,
  withIdentifiers,
  withoutExistingProblems,
} from '@berth/scenario';
import { ClusterState } from '../comparison/cluster-state.ts';
import type { ForkAtRest } from '../comparison/pod-replacement.ts';
import { type Fork, openFork } from '../fork/fork.ts';
import { ForkDriver } from '../fork/fork-driver.ts';
import { zonesOf } from '../fork/machines.ts';
import type { ForkState } from '../state/fork-state.ts';
import { promoteCanaries } from './canary-promotion.ts';
import { freeCapacity, missingCapacity } from './capacity.ts';
import { changesBeforeFaults, comparedReport, hasChanges } from './compared-report.ts';
import { assumed, noteOutsideParts, noteUnusedAssumptions, notSimulated, rolledBack } from './model-limits.ts';
import { plannedSurvival } from './planned-survival.ts';
import { hasZoneFaults, unjudgedIn, withoutUnjudged } from './unjudged-checks.ts';
import { checkUpgrade } from './upgrade-check.ts';

export interface PlanHost {
  /** Whether the user may make a write in the real cluster. */
  mayWrite(access: Access): Promise<boolean>;
  /** Called before each run, and again for each further fork that it is compared with. `total` is not known before the first. */
  onRun(done: number, total: number): void;
  /** The simulated time that a cluster gets to settle. */
  readonly settleLimitMs: number;
}

/** A fork runs untouched for this long after the grace period of a new leader, before the first step. */
const warmUpMs = 1_000;

const lossOf = (zone: string): Step => ({
  kind: 'action',
  action: { kind: 'lose', target: { kind: 'zone', name: zone } },
});

/** The forks of one plan. */
class PlanForks {
  readonly host: PlanHost;
  /** The run in progress, and the number of runs. */
  progress: readonly [done: number, total: number] = [0, 1];
  readonly #state: ForkState;
  readonly #request: PlanRequest;
  #control: (ForkAtRest & { readonly report: Report }) | undefined;
  #untouched: ForkAtRest | undefined;

  constructor(state: ForkState, request: PlanRequest, host: PlanHost) {
    this.#state = state;
    this.#request = request;
    this.host = host;
  }

  async start(seed: number = this.#request.seed): Promise<Fork> {
    const fork = await openFork(this.#state, { seed, assume: this.#request.assume });
    await fork.world.runFor(fork.graceMs + warmUpMs);
    return fork;
  }

  /** Tells the problems that the steps cause from those that the cluster has, or is about to have. */
  async control(): Promise<ForkAtRest & { readonly report: Report }> {
    if (this.#control !== undefined) return this.#control;
    const { checks, limits } = this.#request;
    // The steps may create what a check names, so the control run has its checks without names.
    const general = checks.map(({ name: _name, namespace: _namespace, ...check }) => check);
    const { namespaces: _namespaces, ...otherLimits } = limits;
    const { fork, report } = await this.#run({ ...this.#request, steps: [], checks: general, limits: otherLimits });
    this.#control = { fork, report, state: new ClusterState(fork) };
    return this.#control;
  }

  async baseline(): Promise<ForkAtRest> {
    if (this.#control !== undefined) return this.#control;
    const fork = this.#untouched?.fork ?? (await this.start());
    this.#untouched ??= { fork, state: new ClusterState(fork) };
    return this.#untouched;
  }

  lose(zone: string, moment: 'before' | 'after'): Promise<{ readonly fork: Fork; readonly report: Report }> {
    const changes = moment === 'before' ? [] : this.#request.steps;
    const steps = [...changes, { kind: 'settle', limitMs: this.host.settleLimitMs } as const, lossOf(zone)];
    return this.#run({ ...this.#request, steps, checks: defaultChecks, limits: {} });
  }

  async #run(request: PlanRequest): Promise<{ readonly fork: Fork; readonly report: Report }> {
    this.host.onRun(...this.progress);
    const fork = await this.start();
    using _promoting = promoteCanaries(fork);
    const options = { settleLimitMs: this.host.settleLimitMs, keepsFaults: true };
    return { fork, report: await runScenario(new ForkDriver(fork, request.namespace), request, options) };
  }
}

/** Runs a request on as many forks of the state as it needs. Rejects with a `ScenarioError` if it cannot run. */
export async function planForks(state: ForkState, request: PlanRequest, host: PlanHost): Promise<PlanResult> {
  const forks = new PlanForks(state, request, host);
  let unused: Fork | undefined = await forks.start();
  const zones = request.eachZone ? zonesOf(unused) : [undefined];
  if (zones.length === 0) throw new ScenarioError('no node that you may list has a zone, so no zone can be lost');
  const stacks = await plannedSurvival(unused, request);
  const runs: PlanRun[] = [];
  let ofChanges: readonly Finding[] | undefined;
  for (const zone of zones)
    for (let seed = request.seed; seed < request.seed + request.seeds; seed++) {
      forks.progress = [runs.length, zones.length * request.seeds];
      host.onRun(...forks.progress);
      const fork = unused ?? (await forks.start(seed));
      unused = undefined;
      const steps = zone === undefined ? request.steps : [...request.steps, lossOf(zone)];
      // Further seeds would repeat the same forks for the zones.
      const checks = request.checks.filter(({ kind }) => kind !== 'zonesSurvivable' || seed === request.seed);
      const faulted = await runOnce(fork, { ...request, seed, steps, checks }, forks);
      ofChanges ??= await failuresOfChanges(request, forks);
      const run = withMissing(faulted, ofChanges);
      const findings =
        zone === undefined ? run.findings : await withEarlierLosses(run, { ...request, seed }, zone, forks);
      runs.push({ ...(zone !== undefined && { zone }), ...run, findings: withIdentifiers(findings, zone) });
    }
  const result = {
    source: state.source,
    plannedBy: serverVersion['gitVersion'] ?? '',
    runs,
    ...(stacks.length > 0 && { stacks }),
    ...(request.upgrade ? { upgrade: await checkUpgrade(state) } : {}),
  };
  return withAccepted({ ...result, verdict: verdictOf(result) }, request.accept ?? []);
}

/** A fault can hide what a change breaks: the pods of a lost node, for example, stay endpoints of last resort. */
async function failuresOfChanges(request: PlanRequest, forks: PlanForks): Promise<readonly Finding[]> {
  const steps = changesBeforeFaults(request);
  if (steps === undefined) return [];
  forks.host.onRun(...forks.progress);
  const checks = request.checks.filter(({ kind }) => kind !== 'zonesSurvivable');
  const { findings } = await runOnce(await forks.start(), { ...request, steps, checks, strict: false }, forks);
  return findings.filter(({ severity }) => severity === 'failure');
}

function withMissing(run: PlanRun, failures: readonly Finding[]): PlanRun {
  const known = new Set(run.findings.filter(({ severity }) => severity === 'failure').map(identityOf));
  const missing = failures.filter((each) => !known.has(identityOf(each)));
  if (missing.length === 0) return run;
  const checks = run.checks.map((each) =>
    missing.some(({ check }) => check === each.kind) ? { ...each, holds: false } : each,
  );
  return { ...run, ...withFindings({ ...run, checks }, [...run.findings, ...missing]) };
}

function identityOf({ check, id, subject }: Finding): string {
  return id ?? `${check === 'scheduled' ? 'recovered' : check} ${subject}`;
}

/** Marks each failure of a lost zone by whether the loss causes it without the changes too. */
async function withEarlierLosses(
  { findings }: PlanRun,
  request: PlanRequest,
  zone: string,
  forks: PlanForks,
): Promise<readonly Finding[]> {
  if (!hasChanges(request) || !findings.some(({ severity }) => severity === 'failure')) return findings;
  forks.host.onRun(...forks.progress);
  const checks = request.checks.map(({ name: _name, namespace: _namespace, ...check }) => check);
  const alone = await runOnce(
    await forks.start(request.seed),
    { ...request, steps: [lossOf(zone)], checks, limits: {} },
    forks,
  );
  const known = new Set(alone.findings.filter(({ severity }) => severity === 'failure').map(identityOf));
  return findings.map((each) =>
    each.severity === 'failure' ? { ...each, alsoWithoutChanges: known.has(identityOf(each)) } : each,
  );
}

async function runOnce(fork: Fork, request: PlanRequest, forks: PlanForks): Promise<PlanRun> {
  const { core, skipped, state, times } = fork;
  const { host } = forks;
  const wasAtRest = core.store.status().revision === state.header.revision;
  const original = new ClusterState(fork);
  skipped.clear();
  times.assumed.clear();
  using _noting = noteOutsideParts(fork);
  using _promoting = promoteCanaries(fork);
  using _unused = noteUnusedAssumptions(fork, request.assume);
  const driver = new ForkDriver(fork, request.namespace);
  let wasHealthy = true;
  const measured = await runScenario(driver, request, {
    ...{ settleLimitMs: host.settleLimitMs, keepsFaults: true, namespace: request.namespace },
    onBegin(isHealthy) {
      wasHealthy = isHealthy;
    },
  });
  const isPlaced = state.source.placement !== 'none';
  const facts = {
    seed: request.seed,
    free: isPlaced ? freeCapacity(fork) : [],
    assumed: assumed(fork, hasZoneFaults(request)),
    notSimulated: notSimulated(fork),
  };
  const own = await writeFindings(fork, driver, host);
  const wasBroken = measured.budgets.some(({ openSinceMs }) => openSinceMs === 0);
  const needsControl = !wasHealthy || (measured.findings.length > 0 && (!wasAtRest || wasBroken));
  const control = !needsControl
    ? undefined
    : request.steps.length === 0
      ? { report: measured, state: new ClusterState(fork) }
      : await forks.control();
  const caused = control === undefined ? measured : withoutExistingProblems(measured, control.report);
  const unjudged = unjudgedIn(fork, request, caused);
  const { limitsReached, ...report } = await comparedReport({
    ...{ fork, request, original, writes: driver.objects.writes, before: control?.state ?? original },
    report: withFindings(caused, (request.isDrill === true ? measured : caused).findings),
    unknown: unjudged.unknown,
    baseline: () => forks.baseline(),
    lose: (zone, moment) => forks.lose(zone, moment),
  });
  const advice = isPlaced ? await missingCapacity(fork, report) : new Map<string, string>();
  const findings = report.findings.map((finding): Finding => {
    const text = finding.check === 'scheduled' ? advice.get(finding.subject) : undefined;
    return text === undefined ? finding : { ...finding, advice: text };
  });
  const strict = request.strict ? [...facts.notSimulated, ...limitsReached].map(strictFinding) : [];
  const run = { ...report, ...withFindings(report, [...own, ...strict, ...findings]), ...facts };
  return withoutUnjudged(run, unjudged, request);
}

async function writeFindings(fork: Fork, driver: ForkDriver, { mayWrite }: PlanHost): Promise<readonly Finding[]> {
  const { warnings, writes } = driver.objects;
  const failure = (subject: string, message: string): Finding => ({
    check: 'write',
    severity: 'failure',
    subject,
    message,
    lasting: 1,
  });
  const denied: Finding[] = [];
  for (const { access, subject } of writes)
    if (!(await mayWrite(access))) denied.push(failure(subject, `you may not ${access.verb} ${subject}`));
  const reverted = rolledBack(fork, writes).map(({ subject }) =>
    failure(subject, `${subject} is rolled back automatically`),
  );
  return [...denied, ...reverted, ...warnings, ...driver.findings];
}

function strictFinding(what: string): Finding {
  const id = `simulated:${what.replace(/ \([\d,]+ calls?\)$/, '').replaceAll(/[^\w./-]+/g, '-')}`;
  return { id, check: 'simulated', severity: 'failure', subject: '', message: `not simulated: ${what}`, lasting: 0 };
}
