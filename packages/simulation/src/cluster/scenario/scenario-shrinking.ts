import { plainSettings, type Scenario, type Settings, type Step, type Workload } from './scenario.ts';

const optionalFields = [
  ...['service', 'minAvailable', 'finalizer', 'secret', 'probe', 'initContainer', 'secondContainer', 'ignoresSigterm'],
  'behavesAsDocker',
  ...['tolerationSeconds', 'onePerNode', 'hostPort', 'zone', 'parallel', 'deletesScaledClaims', 'claim'],
  ...['secretVersion', 'minReadySeconds', 'indexed', 'hasFlakyProbes'],
] as const satisfies readonly (keyof Workload)[];

/**
 * Minimizes a failing scenario while `fails` still holds: fewer steps, plain settings, simpler workloads. Tries at most
 * `maxRuns` scenarios.
 */
export async function shrinkScenario(
  scenario: Scenario,
  fails: (candidate: Scenario) => Promise<boolean>,
  maxRuns: number,
): Promise<{ readonly scenario: Scenario; readonly runs: number }> {
  let best = scenario;
  const tried = new Set([JSON.stringify(scenario)]);
  const attempt = async (candidate: Scenario): Promise<boolean> => {
    const text = JSON.stringify(candidate);
    if (tried.size > maxRuns || tried.has(text)) return false;
    tried.add(text);
    if (!(await fails(candidate))) return false;
    best = candidate;
    return true;
  };
  for (let before: Scenario | undefined; before !== best;) {
    before = best;
    const isFault = (step: Step): boolean => 'fault' in step;
    await attempt({ ...best, steps: best.steps.filter((step) => !isFault(step)) });
    await attempt({ ...best, steps: best.steps.filter(isFault) });
    for (const name of new Set(best.steps.map((step) => workloadOf(step)?.name)))
      if (name !== undefined)
        await attempt({ ...best, steps: best.steps.filter((step) => workloadOf(step)?.name !== name) });
    for (let at = best.steps.length - 1; at >= 0; at--) await attempt({ ...best, steps: best.steps.toSpliced(at, 1) });
    for (const name of Object.keys(plainSettings) as (keyof Settings)[]) {
      const candidate = { ...best, settings: { ...best.settings, [name]: plainSettings[name] } };
      if (isFair(candidate, best)) await attempt(candidate);
    }
    for (const field of optionalFields)
      await attempt({ ...best, steps: best.steps.map((step) => without(step, field)) });
  }
  return { scenario: best, runs: tried.size - 1 };
}

/** A smaller cluster must not turn a lasting fault into the loss of the majority. */
function isFair({ settings, steps }: Scenario, before: Scenario): boolean {
  const isLastingOnServer = (step: Step): boolean =>
    'fault' in step &&
    step.forMs === undefined &&
    'hosts' in step.fault &&
    step.fault.hosts.some((name) => !name.startsWith('node-'));
  return settings.nodes <= before.settings.nodes && (settings.servers > 1 || !steps.some(isLastingOnServer));
}

function workloadOf(step: Step): Workload | undefined {
  return 'change' in step && 'workload' in step.change ? step.change.workload : undefined;
}

function without(step: Step, field: keyof Workload): Step {
  if (!('change' in step && 'workload' in step.change)) return step;
  const workload = Object.fromEntries(Object.entries(step.change.workload).filter(([name]) => name !== field));
  return { ...step, change: { ...step.change, workload: workload as unknown as Workload } };
}
