import type { Access } from '@berth/api';
import { serverVersion } from '@berth/control-plane';
import {
  type Finding,
  type PlanRequest,
  type PlanResult,
  type PlanRun,
  type Report,
  runScenario,
  type Scenario,
  ScenarioError,
  verdictOf,
  withFindings,
  withoutExistingProblems,
} from '@berth/scenario';
import { type Fork, openFork } from '../fork/fork.ts';
import { ForkDriver } from '../fork/fork-driver.ts';
import { zonesOf } from '../fork/machines.ts';
import type { ForkState } from '../state/fork-state.ts';
import { promoteCanaries } from './canary-promotion.ts';
import { freeCapacity, missingCapacity } from './capacity.ts';
import { assumed, noteOutsideParts, noteUnusedAssumptions, notSimulated, rolledBack } from './model-limits.ts';
import { checkUpgrade } from './upgrade-check.ts';

export interface PlanHost {
  /** Whether the user may make a write in the real cluster. */
  mayWrite(access: Access): Promise<boolean>;
  /** Called before each run. `total` is not known before the first. */
  onRun(done: number, total: number): void;
  /** The simulated time that a cluster gets to settle. */
  readonly settleLimitMs: number;
}

/** A fork runs untouched for this long after the grace period of a new leader, before the first step. */
const warmUpMs = 1_000;

/** Runs a request on as many forks of the state as it needs. Rejects with a `ScenarioError` if it cannot run. */
export async function planForks(state: ForkState, request: PlanRequest, host: PlanHost): Promise<PlanResult> {
  const start = async (seed: number): Promise<Fork> => {
    const fork = await openFork(state, { seed, assume: request.assume });
    await fork.world.runFor(fork.graceMs + warmUpMs);
    return fork;
  };
  let unused: Fork | undefined = await start(request.seed);
  const zones = request.eachZone ? zonesOf(unused) : [undefined];
  if (zones.length === 0) throw new ScenarioError('no node that you may list has a zone, so no zone can be lost');
  let control: Report | undefined;
  /** Tells the problems that the steps cause from those that the cluster has, or is about to have. */
  const controlRun = async (): Promise<Report> => {
    const { settleLimitMs } = host;
    control ??= await runScenario(
      new ForkDriver(await start(request.seed)),
      { ...request, steps: [] },
      { settleLimitMs },
    );
    return control;
  };
  const runs: PlanRun[] = [];
  for (const zone of zones)
    for (let seed = request.seed; seed < request.seed + request.seeds; seed++) {
      host.onRun(runs.length, zones.length * request.seeds);
      const loss =
        zone === undefined
          ? []
          : [{ kind: 'action', action: { kind: 'lose', target: { kind: 'zone', name: zone } } } as const];
      const fork = unused ?? (await start(seed));
      unused = undefined;
      const run = await runOnce(fork, { ...request, seed, steps: [...request.steps, ...loss] }, host, controlRun);
      runs.push(zone === undefined ? run : { zone, ...run });
    }
  const result = {
    source: state.source,
    plannedBy: serverVersion['gitVersion'] ?? '',
    runs,
    ...(request.upgrade ? { upgrade: await checkUpgrade(state) } : {}),
  };
  return { ...result, verdict: verdictOf(result) };
}

async function runOnce(
  fork: Fork,
  request: PlanRequest,
  host: PlanHost,
  controlRun: () => Promise<Report>,
): Promise<PlanRun> {
  const { core, skipped, state, times } = fork;
  const wasAtRest = core.store.status().revision === state.header.revision;
  skipped.clear();
  times.assumed.clear();
  using _noting = noteOutsideParts(fork);
  using _promoting = promoteCanaries(fork);
  using _unused = noteUnusedAssumptions(fork, request.assume);
  const driver = new ForkDriver(fork, request.namespace);
  const measured = await runScenario(driver, request, { settleLimitMs: host.settleLimitMs, keepsFaults: true });
  const isPlaced = state.source.placement !== 'none';
  const facts = {
    seed: request.seed,
    free: isPlaced ? freeCapacity(fork) : [],
    assumed: assumed(fork, hasZoneFaults(request)),
    notSimulated: notSimulated(fork),
  };
  const own = [
    ...(await writeFindings(fork, driver, host)),
    ...(request.strict ? facts.notSimulated.map(strictFinding) : []),
  ];
  const wasUnhealthy = [...measured.workloads, ...measured.budgets].some(({ openSinceMs }) => openSinceMs === 0);
  const needsControl = measured.findings.length > 0 && (!wasAtRest || wasUnhealthy);
  const report = needsControl
    ? withoutExistingProblems(measured, request.steps.length === 0 ? measured : await controlRun())
    : measured;
  const advice = isPlaced ? await missingCapacity(fork, report) : new Map<string, string>();
  const unplaced = new Set(
    isPlaced ? [] : report.workloads.filter(({ pending }) => pending.length > 0).map(({ id }) => id),
  );
  const findings = report.findings.flatMap((finding): readonly Finding[] => {
    const text = finding.check === 'scheduled' ? advice.get(finding.subject) : undefined;
    return unplaced.has(finding.subject) ? [] : [text === undefined ? finding : { ...finding, advice: text }];
  });
  return { ...withFindings(report, [...own, ...findings]), ...facts };
}

function hasZoneFaults({ steps }: Scenario): boolean {
  return steps.some(
    (step) =>
      step.kind === 'action' &&
      (step.action.kind === 'cut' || (step.action.kind === 'lose' && step.action.target.kind === 'zone')),
  );
}

async function writeFindings(fork: Fork, driver: ForkDriver, { mayWrite }: PlanHost): Promise<readonly Finding[]> {
  const { writes } = driver.objects;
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
  return [...denied, ...reverted, ...driver.findings];
}

function strictFinding(what: string): Finding {
  return { check: 'simulated', severity: 'failure', subject: '', message: `not simulated: ${what}`, lasting: 0 };
}
