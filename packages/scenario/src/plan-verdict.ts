import { gradeOf } from './checks.ts';
import { ScenarioError } from './field-reader.ts';
import { nearestNames } from './names.ts';
import { type PlanResult, type PlanRun, verdictOf } from './plan.ts';
import { counted, type Finding } from './report.ts';
import type { Check } from './scenario.ts';

/** Gives each finding that has no identifier one, from its check and its subject. */
export function withIdentifiers(findings: readonly Finding[], zone?: string): readonly Finding[] {
  return findings.map(({ id, ...finding }) => {
    const own = id ?? [finding.check, finding.subject].filter((part) => part !== '').join(':');
    return { id: zone === undefined || finding.severity === 'existing' ? own : `${own}@${zone}`, ...finding };
  });
}

/**
 * Moves the findings with these identifiers to `accepted`. One without `@ZONE` stands for every lost zone. Throws a
 * `ScenarioError` for one that matches no finding.
 */
export function withAccepted(result: PlanResult, ids: readonly string[]): PlanResult {
  if (ids.length === 0) return result;
  const namesOf = ({ id = '' }: Finding): readonly string[] => [id, id.replace(/@[^@]*$/, '')];
  const known = new Set(result.runs.flatMap(({ findings }) => findings.flatMap(namesOf)));
  const unknown = ids.find((id) => !known.has(id));
  if (unknown !== undefined)
    throw new ScenarioError(
      `accept: the plan has no finding "${unknown}"${nearestNames(unknown, known) || '; it has no finding at all'}`,
    );
  const wanted = new Set(ids);
  const runs = result.runs.map((run): PlanRun => {
    const accepted = run.findings.filter(
      (finding) => finding.severity !== 'existing' && namesOf(finding).some((id) => wanted.has(id)),
    );
    const findings = run.findings.filter((finding) => !accepted.includes(finding));
    return { ...run, findings, accepted, grade: gradeOf(findings) };
  });
  return { ...result, runs, verdict: verdictOf({ ...result, runs }) };
}

/** Whether the cluster survives the loss that these runs simulate. The command and the dashboard both ask this. */
export function lossVerdictOf(runs: readonly PlanRun[]): 'fails' | 'notSettled' | 'notJudged' | 'survives' {
  const verdict = verdictOf({ runs });
  if (verdict !== 'passed') return verdict === 'failed' ? 'fails' : verdict;
  return runs.some(({ unjudgedChecks = [] }) => unjudgedChecks.length > 0) ? 'notJudged' : 'survives';
}

const checkedThings: Readonly<Record<Check['kind'], string>> = {
  quorumHolds: 'quorum',
  scheduled: 'workloads',
  recovered: 'workloads',
  endpointGap: 'Services',
  budgetsHold: 'budgets',
  routesServed: 'routes',
  connectionsAllowed: 'connections',
  podsReplaceable: 'new pods',
  dataKept: 'data',
  zonesSurvivable: 'zones',
};

/** The last sentence of a plan that has passed. It names the checks that have run, and those that could not. */
export function passedText(runs: readonly PlanRun[]): string {
  const thingsOf = (checks: readonly Check[]) => [...new Set(checks.map(({ kind }) => checkedThings[kind]))];
  const unjudged = thingsOf(runs.flatMap(({ unjudgedChecks = [] }) => unjudgedChecks));
  const checked = thingsOf(runs.flatMap(({ checks }) => checks)).filter((thing) => !unjudged.includes(thing));
  const most = (count: (run: PlanRun) => number): number => Math.max(0, ...runs.map(count));
  const warnings = most(({ findings }) => findings.filter(({ severity }) => severity === 'warning').length);
  const accepted = most((run) => run.accepted?.length ?? 0);
  const further = [
    ...(warnings === 0 ? [] : [counted(warnings, 'warning')]),
    ...(accepted === 0 ? [] : [counted(accepted, 'accepted finding')]),
  ];
  const listed = (title: string, things: readonly string[]): string =>
    things.length === 0 ? '' : ` ${title}: ${things.join(', ')}.`;
  const scope = listed('Checked', checked) + listed('Not judged', unjudged);
  return `No check failed${further.length === 0 ? '' : `, with ${further.join(' and ')}`}.${scope}`;
}
