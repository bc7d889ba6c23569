import type { OutageSummary } from './outage.ts';
import {
  type CheckResult,
  counted,
  durationText,
  type Finding,
  type Grade,
  type Measurements,
  type OutageResult,
  type Report,
  type WorkloadResult,
} from './report.ts';
import { type Check, type ComparisonKind, isComparison, type Limits } from './scenario.ts';

type Problem = Pick<Finding, 'subject' | 'message' | 'lasting'> & { readonly isWarning?: true };

/** One subject of a check. */
interface Judged {
  readonly outage: OutageSummary;
  readonly problems: readonly Problem[];
}

/** Applies the checks to the measurements. Comparisons are left out. */
export function judge(
  checks: readonly Check[],
  measured: Measurements,
  { namespaces }: Limits,
): { readonly checks: readonly CheckResult[]; readonly findings: readonly Finding[] } {
  const findings: Finding[] = [];
  const results = checks.flatMap((check): CheckResult | [] => {
    if (isComparison(check.kind)) return [];
    const applies = ({ name, namespace }: OutageResult): boolean =>
      (check.namespace === undefined ? (namespaces?.includes(namespace) ?? true) : check.namespace === namespace) &&
      (check.name ?? name) === name;
    const judged = judges[check.kind](check, measured, applies);
    const problems = judged.flatMap((each) => each.problems);
    for (const { isWarning, ...problem } of problems)
      findings.push({ check: check.kind, severity: isWarning ? 'warning' : check.severity, ...problem });
    const isOpen = judged.some(({ outage }) => outage.openSinceMs !== undefined);
    const measuredMs = judged.reduce((most, { outage }) => Math.max(most, outage.longestMs), 0);
    return { ...check, holds: problems.every(({ isWarning }) => isWarning), ...(isOpen ? {} : { measuredMs }) };
  });
  // Pods that cannot be scheduled already explain why their workload does not recover.
  const explained = new Set(
    measured.workloads.filter(({ causes, pending }) => pending.length > 0 && causes.length === 0).map(({ id }) => id),
  );
  const isRepeated = (finding: Finding): boolean =>
    finding.check === 'recovered' &&
    explained.has(finding.subject) &&
    findings.some(
      ({ check, severity, subject }) =>
        check === 'scheduled' && subject === finding.subject && severity === finding.severity,
    );
  return { checks: results, findings: findings.filter((finding) => !isRepeated(finding)) };
}

/** The first failure that no later recovery can undo, because an outage is already longer than its limit. */
export function exceededLimit(checks: readonly Check[], measured: Measurements, limits: Limits): Finding | undefined {
  const ended = <T extends OutageSummary>({ openSinceMs: _openSinceMs, ...outage }: T) => outage;
  const optimistic = {
    ...measured,
    workloads: measured.workloads.map((workload) => ({ ...ended(workload), pending: [] })),
    services: measured.services.map(ended),
    budgets: measured.budgets.map(ended),
    quorum: ended(measured.quorum),
  };
  return judge(checks, optimistic, limits).findings.find(({ severity }) => severity === 'failure');
}

type Judge = (check: Check, measured: Measurements, applies: (subject: OutageResult) => boolean) => readonly Judged[];

const judges: Readonly<Record<Exclude<Check['kind'], ComparisonKind>, Judge>> = {
  recovered: (check, { workloads }, applies) =>
    workloads.filter(applies).map((workload) => ({ outage: workload, problems: recoveryProblems(workload, check) })),
  scheduled: (_check, { workloads }, applies) =>
    workloads
      .filter((workload) => applies(workload) && workload.pending.length > 0)
      .map((workload) => {
        const { id, pending } = workload;
        const count = pending.reduce((sum, each) => sum + each.count, 0);
        const message = `${counted(count, 'pod')} of ${id} ${count === 1 ? 'stays' : 'stay'} pending: ${pending[0]?.message}`;
        return { outage: workload, problems: [{ subject: id, message, lasting: count }] };
      }),
  endpointGap: ({ limitMs }, { services }, applies) =>
    services.filter(applies).map((outage) => {
      const subject = `service/${outage.namespace}/${outage.name}`;
      const problem = { subject, message: `${subject} has no endpoint ${periodText(outage)}`, ...lastingOf(outage) };
      if (problem.lasting > 0 || outage.longestMs > (limitMs ?? Number.POSITIVE_INFINITY))
        return { outage, problems: [problem] };
      return { outage, problems: limitMs === undefined ? [{ ...problem, isWarning: true }] : [] };
    }),
  budgetsHold: (_check, { budgets }, applies) =>
    budgets.filter(applies).map((outage) => {
      const subject = `poddisruptionbudget/${outage.namespace}/${outage.name}`;
      return {
        outage,
        problems: [{ subject, message: `${subject} is not met ${periodText(outage)}`, ...lastingOf(outage) }],
      };
    }),
  quorumHolds({ limitMs = Number.POSITIVE_INFINITY }, { quorum: outage }) {
    const message = `the servers have no leader ${periodText(outage)}: no pod is replaced and no write is accepted`;
    const fails = outage.openSinceMs !== undefined || outage.longestMs > limitMs;
    return [{ outage, problems: fails ? [{ subject: 'servers', message, ...lastingOf(outage) }] : [] }];
  },
};

function recoveryProblems(workload: WorkloadResult, { limitMs }: Check): readonly Problem[] {
  const { causes, desired, id, longestMs, openSinceMs, pending, readyAtEnd } = workload;
  if (openSinceMs !== undefined) {
    const why = [...causes, ...pending.slice(0, 1).map(({ message }) => message)].join('; ');
    const state =
      readyAtEnd < desired
        ? `${id} has ${readyAtEnd} of ${counted(desired, 'pod')} ready`
        : `the rollout of ${id} does not finish, and its earlier pods keep running`;
    const message = why === '' ? state : `${state}: ${why}`;
    return [{ subject: id, message, lasting: Math.max(1, desired - readyAtEnd) }];
  }
  if (limitMs === undefined || longestMs <= limitMs) return [];
  const message = `${id} recovers after ${durationText(longestMs)}; the limit is ${durationText(limitMs)}`;
  return [{ subject: id, message, lasting: 0 }];
}

function periodText({ longestMs, openSinceMs }: OutageSummary): string {
  return openSinceMs === undefined ? `for ${durationText(longestMs)}` : `from ${durationText(openSinceMs)} on`;
}

function lastingOf({ openSinceMs }: OutageSummary): Pick<Finding, 'lasting'> {
  return { lasting: Number(openSinceMs !== undefined) };
}

export function gradeOf(findings: readonly Finding[]): Grade {
  const failures = findings.filter(({ severity }) => severity === 'failure');
  if (failures.length > 0) return failures.some(({ lasting }) => lasting > 0) ? 'F' : 'C';
  return findings.some(({ severity }) => severity === 'warning') ? 'B' : 'A';
}

/** The report with other findings, and the grade that follows from them. */
export function withFindings(report: Report, findings: readonly Finding[]): Report {
  return { ...report, findings, grade: gradeOf(findings) };
}

/** A workload that starts by itself takes about as long in both runs. */
const sameDurationMs = 1_000;

/** Marks the findings that a control run without any step has too, and at least as badly, and its workloads. */
export function withoutExistingProblems(report: Report, control: Report): Report {
  const isExisting = (finding: Finding): boolean =>
    control.findings.some(
      ({ check, lasting, subject }) =>
        check === finding.check && subject === finding.subject && lasting >= finding.lasting,
    );
  const findings = report.findings.map(
    (each): Finding => (isExisting(each) ? { ...each, severity: 'existing' } : each),
  );
  const controlled = new Map(control.workloads.map((workload) => [workload.id, workload]));
  const written = new Set(report.effects.filter(({ kind }) => kind !== 'unchanged').map(({ subject }) => subject));
  const workloads = report.workloads.map((own): WorkloadResult => {
    const other = controlled.get(own.id);
    const isSame =
      (['lowest', 'readyAtEnd', 'desired', 'openSinceMs'] as const).every((name) => own[name] === other?.[name]) &&
      (own.openSinceMs !== undefined || Math.abs(own.longestMs - (other?.longestMs ?? 0)) <= sameDurationMs);
    return isSame && report !== control && !written.has(own.id) ? { ...own, isUnrelated: true } : own;
  });
  return { ...withFindings(report, findings), workloads };
}
