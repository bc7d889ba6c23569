import {
  type Check,
  type CheckResult,
  durationText,
  type Grade,
  type PlanRun,
  type Report,
  type WorkloadResult,
} from '@berth/scenario';
import { findingLines } from '../plan/plan-text.ts';
import { formatTable } from '../terminal/table.ts';
import type { Terminal } from '../terminal/terminal.ts';

export type DrillTarget = 'fork' | 'local' | 'cluster';

export type DrillReport = Report & Pick<PlanRun, 'unjudgedChecks'>;

/** The output of `berth drill -o json`. */
export interface DrillResult {
  readonly name: string;
  readonly on: DrillTarget;
  /** That of the measurement, or on a fork that of the prediction. Absent with the exit code 2. */
  readonly grade?: Grade;
  readonly predicted: DrillReport;
  /** Absent on a fork. */
  readonly measured?: Report;
}

export const drillExitCodes = { passed: 0, failed: 1, notRun: 2, aborted: 3 } as const;

export function exitCodeOf(report: DrillReport): number {
  if (report.findings.some(({ check }) => check === 'aborted')) return drillExitCodes.aborted;
  if (report.grade !== 'A' && report.grade !== 'B') return drillExitCodes.failed;
  return report.unjudgedChecks?.length ? drillExitCodes.notRun : drillExitCodes.passed;
}

/** Undefined if no check has failed, but one was not judged. */
export function gradeOf(report: DrillReport): Grade | undefined {
  return exitCodeOf(report) === drillExitCodes.notRun ? undefined : report.grade;
}

const checkNames: Readonly<Partial<Record<Check['kind'], string>>> = {
  recovered: 'recovered',
  endpointGap: 'endpoint gap',
  budgetsHold: 'budget not met',
  scheduled: 'pending',
  quorumHolds: 'no leader',
};

/** The checks and the workloads, predicted beside measured, then the findings and the grade. */
export function drillLines(styles: Pick<Terminal, 'style'>, result: DrillResult): readonly string[] {
  const { grade, measured, predicted } = result;
  const reports = measured === undefined ? [predicted] : [predicted, measured];
  const headings = ['PREDICTED', 'MEASURED'].slice(0, reports.length);
  const checks = [...predicted.checks, ...(predicted.unjudgedChecks ?? [])].map((check) => [
    `${checkNames[check.kind] ?? check.kind} ${[check.namespace ?? [], check.name ?? []].flat().join('/')}`.trim(),
    check.limitMs === undefined ? '-' : durationText(check.limitMs),
    ...reports.map((report) => checkText(report.checks.find((each) => isSameCheck(each, check)))),
  ]);
  const ids = [
    ...new Set(reports.flatMap(({ workloads }) => workloads.flatMap(({ id, isUnrelated }) => (isUnrelated ? [] : id)))),
  ].sort();
  const workloads = ids.map((id) => [
    id,
    ...reports.map((report) => workloadText(report.workloads.find((each) => each.id === id))),
  ]);
  const verdict = grade === undefined ? 'No grade: not every check was judged' : `Grade ${grade}`;
  const sections = [
    formatTable([['CHECK', 'LIMIT', ...headings], ...checks]),
    workloads.length === 0 ? [] : formatTable([['WORKLOAD', ...headings], ...workloads]),
    (measured ?? predicted).findings.flatMap((finding) => findingLines(styles, finding)),
    [
      styles.style(
        'bold',
        `${verdict}${measured === undefined ? '' : ` (predicted: ${gradeOf(predicted) ?? 'none'})`}`,
      ),
    ],
  ];
  return sections.filter(({ length }) => length > 0).flatMap((lines) => ['', ...lines]);
}

function isSameCheck(one: Check, other: Check): boolean {
  return (['kind', 'namespace', 'name', 'limitMs', 'severity'] as const).every((key) => one[key] === other[key]);
}

function checkText(check: CheckResult | undefined): string {
  if (check === undefined) return 'not judged';
  const time = check.measuredMs === undefined ? 'until the end' : durationText(check.measuredMs);
  return check.holds ? time : `${time} ${check.severity === 'failure' ? 'FAIL' : 'WARN'}`;
}

function workloadText(workload: WorkloadResult | undefined): string {
  if (workload === undefined) return 'unaffected';
  if (workload.isUnjudged) return 'not judged';
  const { desired, longestMs, lowest, openSinceMs, readyAtEnd } = workload;
  const end = openSinceMs === undefined ? `after ${durationText(longestMs)}` : 'at the end';
  return `lowest ${lowest}, ${readyAtEnd}/${desired} ${end}`;
}
