import type { StackSurvival } from '@berth/api/health';
import {
  counted,
  durationText,
  type Finding,
  lossVerdictOf,
  type PlanResult,
  type PlanRun,
  passedText,
  type StepEffect,
  type UpgradeResult,
  type WorkloadResult,
} from '@berth/scenario';
import { survivalLines } from '../stack/survival-report.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

type Styles = Pick<Terminal, 'style'>;

const effectSigns: Readonly<Record<StepEffect['kind'], string>> = {
  created: '+',
  changed: '~',
  unchanged: '=',
  deleted: '-',
  fault: '!',
  healed: '*',
  rejected: 'x',
};

/** Longer lists are shortened. `-o json` has everything. */
const listedMax = 8;
const findingsMax = 40;

/** The report of `berth plan`. With several seeds, figures are ranges and the findings are those of the worst run. */
export function planLines(styles: Styles, result: PlanResult, sourceName: string): readonly string[] {
  const { runs, source, upgrade } = result;
  const size = `${counted(source.nodes, 'node')}, ${counted(source.pods, 'pod')}`;
  const byZone = [...Map.groupBy(runs, ({ zone }) => zone).values()];
  const distinct = (texts: (run: PlanRun) => readonly string[]): readonly string[] => [...new Set(runs.flatMap(texts))];
  const sections = [
    [`Fork of ${sourceName} at revision ${source.revision}: ${size}. Nothing real is changed.`],
    ...(runs[0]?.zone === undefined ? scenarioSections(styles, runs) : zoneSections(styles, byZone)),
    [
      ...new Set(runs.flatMap(({ accepted = [] }) => accepted.map(({ message }) => `ACCEPTED  ${message}`))),
      ...shortened(distinct(({ notes = [] }) => notes)).map((text) => `${styles.style('dim', 'NOTE')}  ${text}`),
    ],
    plannedSurvivalLines(result.stacks ?? []),
    upgrade === undefined ? [] : upgradeLines(styles, upgrade, result.plannedBy),
    [
      ...(runs[0]?.zone === undefined ? podLines(runs) : []),
      ...shortened(distinct(({ assumed }) => assumed)).map((text) => `Assumed: ${text}.`),
      ...distinct(({ notSimulated }) => notSimulated).map((text) => `Not simulated: ${text}.`),
      ...distinct(({ notJudged = [] }) => notJudged).map((text) => `Not judged: ${text}.`),
      styles.style('bold', verdictLine(result, byZone)),
    ],
  ];
  return sections.filter(({ length }) => length > 0).flatMap((lines, index) => (index === 0 ? lines : ['', ...lines]));
}

function plannedSurvivalLines(stacks: readonly StackSurvival[]): readonly string[] {
  const more =
    stacks.length > listedMax ? [`and ${counted(stacks.length - listedMax, 'more stack')}; see -o json`] : [];
  return [...stacks.slice(0, listedMax).flatMap((each) => survivalLines(each, 'In the present state, if')), ...more];
}

function scenarioSections(styles: Styles, runs: readonly PlanRun[]): readonly (readonly string[])[] {
  const worst = worstOf(runs);
  const workloads = Map.groupBy(
    runs.flatMap((run) => run.workloads.filter(({ isUnrelated }) => isUnrelated !== true)),
    ({ id }) => id,
  );
  const rows = [...workloads].map(([id, results]) => [
    id,
    range(results.map(({ readyAtStart }) => readyAtStart)),
    range(results.map(({ lowest }) => lowest)),
    range(results.map(({ readyAtEnd }) => readyAtEnd)),
    recoveryText(results),
  ]);
  return [
    effectLines(worst.effects),
    rows.length === 0 ? [] : formatTable([['WORKLOAD', 'READY', 'LOWEST', 'AT END', 'RECOVERED'], ...rows]),
    worst.workloads.flatMap(({ desired, id, peak = 0 }) =>
      peak > desired ? `${id} needs up to ${peak} pods during its rollout, and ${desired} afterwards.` : [],
    ),
    listedFindings(styles, worst.findings),
  ];
}

/** Failures come first. Each line that fails or warns is followed by the flag that accepts it. */
function listedFindings(styles: Styles, findings: readonly Finding[], prefix = ''): readonly string[] {
  return (['failure', 'warning', 'existing'] as const).flatMap((wanted) => {
    const own = findings.filter(({ severity }) => severity === wanted);
    const most = wanted === 'existing' ? listedMax : findingsMax;
    const lines = own.slice(0, most).flatMap((finding) => {
      const { check, id } = finding;
      const isAcceptable = id !== undefined && wanted !== 'existing' && check !== 'write';
      return [
        ...findingLines(styles, finding, prefix),
        ...(isAcceptable ? [styles.style('dim', `      if intended: --accept ${shellWord(id)}`)] : []),
      ];
    });
    return own.length > most ? [...lines, `      and ${own.length - most} more; see -o json`] : lines;
  });
}

function shellWord(text: string): string {
  return /^[\w@:./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

function zoneSections(styles: Styles, byZone: readonly (readonly PlanRun[])[]): readonly (readonly string[])[] {
  const worst = byZone.map(worstOf);
  const rows = byZone.map((runs, index) => {
    const { effects, findings, zone = '' } = worst[index] as PlanRun;
    const marks = findings.flatMap(({ alsoWithoutChanges }) => alsoWithoutChanges ?? []);
    const failed = marks.length === 0 ? 'FAIL' : marks.includes(false) ? 'FAIL, new' : 'FAIL, as before';
    const outcomes = {
      fails: styles.style('red', failed),
      notSettled: 'did not settle',
      notJudged: 'not fully judged',
      survives: 'survives',
    };
    const outcome = outcomes[lossVerdictOf(runs)];
    const caused = runs.flatMap((run) =>
      run.workloads.filter(({ id, isUnrelated }) => !isUnrelated && !isExisting(run, id)),
    );
    const slowest = runs.map((run) =>
      Math.max(0, ...run.workloads.filter((each) => caused.includes(each)).map(({ longestMs }) => longestMs)),
    );
    const open = caused.filter(({ isUnjudged, openSinceMs }) => isUnjudged || openSinceMs !== undefined);
    const unrecovered = open.every(({ isUnjudged }) => isUnjudged) ? 'not judged' : 'never';
    const recovered = open.length > 0 ? unrecovered : `after ${range(slowest, durationText)}`;
    return [zone, effects.at(-1)?.detail ?? '', caused.length === 0 ? '-' : recovered, outcome];
  });
  const existing = worst.flatMap(({ findings }) => findings.filter(({ severity }) => severity === 'existing'));
  return [
    effectLines(worst[0]?.effects.slice(0, -1) ?? []),
    formatTable([['ZONE', 'LOSES', 'RECOVERED', 'RESULT'], ...rows]),
    [
      ...worst.flatMap(({ findings, zone }) =>
        listedFindings(
          styles,
          findings.filter(({ severity }) => severity !== 'existing'),
          `without ${zone}: `,
        ),
      ),
      ...listedFindings(styles, [...new Map(existing.map((each) => [each.subject, each])).values()]),
    ],
  ];
}

function isExisting({ findings }: PlanRun, id: string): boolean {
  return findings.some(({ severity, subject }) => severity === 'existing' && subject === id);
}

function effectLines(effects: readonly StepEffect[]): readonly string[] {
  const shown = effects.filter(({ detail }) => detail !== 'unchanged');
  const rows = shown.map(({ detail, kind, subject }) => [
    `  ${effectSigns[kind]} ${subject}`,
    kind === 'rejected' ? 'rejected' : detail,
  ]);
  const unchanged = effects.length - shown.length;
  return [...formatTable(rows), ...(unchanged === 0 ? [] : [`  = ${counted(unchanged, 'object')} unchanged`])];
}

export function findingLines(
  { style }: Styles,
  { advice, alsoWithoutChanges, message, severity }: Finding,
  prefix = '',
): readonly string[] {
  const label = { failure: style('red', 'FAIL'), warning: style('yellow', 'WARN'), existing: style('dim', 'NOTE') }[
    severity
  ];
  const text =
    severity === 'existing'
      ? `also without this change: ${message}`
      : `${prefix}${message}${alsoWithoutChanges === true ? ' (also without the changes)' : ''}`;
  return [`${label}  ${text}`, ...(advice === undefined ? [] : [`      ${advice}`])];
}

function podLines(runs: readonly PlanRun[]): readonly string[] {
  const counts = (['created', 'deleted', 'pending', 'waiting'] as const).map(
    (name) => `${range(runs.map(({ pods }) => pods[name]))} ${name}`,
  );
  const { free } = worstOf(runs);
  const shares = (resource: 'cpu' | 'memory'): string => {
    const percent = (share: number): string => `${Math.round(100 * share)}%`;
    if (free.length > 4)
      return `${range(
        free.map((each) => each[resource]),
        percent,
      )} in ${free.length} zones`;
    return free.map((each) => `${each.zone} ${percent(each[resource])}`.trim()).join(', ');
  };
  return [
    `Pods: ${counts.join(', ')}.`,
    ...(free.length === 0 ? [] : [`Free CPU: ${shares('cpu')}. Free memory: ${shares('memory')}.`]),
  ];
}

function upgradeLines({ style }: Styles, { rewritten, unreadable }: UpgradeResult, version: string): readonly string[] {
  return [
    `Upgrade to ${version}: ${counted(unreadable.length, 'object')} cannot be read, ${rewritten.length} would be rewritten.`,
    ...unreadable.map(({ message, object }) => `${style('red', 'FAIL')}  ${object}: ${message}`),
    ...shortened(rewritten.map(({ message, object }) => `${object}: ${message}`)).map((text) => `  ~ ${text}`),
  ];
}

function verdictLine({ runs, upgrade, verdict }: PlanResult, byZone: readonly (readonly PlanRun[])[]): string {
  const unsettled = runs.find(({ isSettled }) => !isSettled);
  if (verdict === 'notSettled') return `The cluster did not settle within ${durationText(unsettled?.durationMs ?? 0)}.`;
  if (runs[0]?.zone !== undefined) {
    const failing = byZone.filter((each) => failuresOf(worstOf(each).findings) > 0).length;
    const fresh = byZone.filter((each) =>
      worstOf(each).findings.some(({ alsoWithoutChanges }) => alsoWithoutChanges === false),
    ).length;
    const since = fresh === 0 ? '' : `; the changes add failures for ${fresh}`;
    if (failing > 0)
      return `The cluster does not survive the loss of ${failing} of its ${counted(byZone.length, 'zone')}${since}.`;
    if (
      verdict === 'passed' &&
      lossVerdictOf(runs) === 'survives' &&
      runs.every(({ accepted = [] }) => accepted.length === 0)
    )
      return 'The cluster survives the loss of any one zone.';
  }
  const failures = failuresOf(worstOf(runs).findings) + (upgrade?.unreadable.length ?? 0);
  return failures === 0 ? passedText(runs) : `${counted(failures, 'check')} failed.`;
}

function failuresOf(findings: readonly Finding[]): number {
  return findings.filter(({ severity }) => severity === 'failure').length;
}

function worstOf(runs: readonly PlanRun[]): PlanRun {
  const weight = ({ findings }: PlanRun): number => 1_000 * failuresOf(findings) + findings.length;
  return runs.reduce((worst, run) => (weight(run) > weight(worst) ? run : worst));
}

function recoveryText(results: readonly WorkloadResult[]): string {
  if (results.some(({ isUnjudged }) => isUnjudged)) return 'not judged';
  const recovered = results.filter(({ openSinceMs }) => openSinceMs === undefined).map(({ longestMs }) => longestMs);
  if (recovered.length === 0) return 'never';
  const never =
    recovered.length < results.length ? `, or never (${results.length - recovered.length} of ${results.length})` : '';
  return recovered.every((durationMs) => durationMs === 0) ? '-' : `after ${range(recovered, durationText)}${never}`;
}

function range(values: readonly number[], text: (value: number) => string = String): string {
  const [least, most] = [text(Math.min(...values)), text(Math.max(...values))];
  return least === most ? least : `${least}-${most}`;
}

function shortened(texts: readonly string[]): readonly string[] {
  return texts.length <= listedMax
    ? texts
    : [...texts.slice(0, listedMax), `and ${texts.length - listedMax} more; see -o json`];
}
