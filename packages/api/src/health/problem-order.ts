// What the user must do comes first, and is never only counted. Every list of problems follows this rule.
import { type HealthProblem, type ProblemCode, problemCodes } from './health-problem.ts';

/** Warnings that the loss of a node causes, some of them minutes later. */
export const nodeLossConsequences: ReadonlySet<string> = new Set<ProblemCode>([
  'ImageDegraded',
  'PodNodeLost',
  'PodNotReady',
  'PodStuckTerminating',
  'PodUnschedulable',
  'PublicDnsDegraded',
  'RequestsFailing',
  'RolloutStalled',
  'RouteDegraded',
  'StandbyIncomplete',
  'FailoverBlocked',
  'StandbyStale',
]);

/** These end by themselves, or together with another problem that is listed. */
const passing: ReadonlySet<string> = new Set<ProblemCode>(['ImageDegraded', 'QuorumAtRisk', 'ServerQuarantined']);

/**
 * Returns the test of whether one of these problems will not end without the user. That holds unless the opposite is
 * known, so also for the code of a newer server.
 */
export function actionTest(problems: readonly HealthProblem[]): (problem: HealthProblem) => boolean {
  // A user who may not list nodes sees only the pods of the lost one.
  const hasLostNode = problems.some(({ code }) => code === 'NodeNotReady' || code === 'PodNodeLost');
  // A blocked failover has a command of its own.
  const follows = (code: string): boolean =>
    hasLostNode && nodeLossConsequences.has(code) && code !== 'FailoverBlocked';
  return ({ code }) => !passing.has(code) && !follows(code);
}

/** Those that need an action first, then by severity, then from the control plane down to pods. */
export function orderedProblems(problems: readonly HealthProblem[]): readonly HealthProblem[] {
  const needsAction = actionTest(problems);
  const codes = Object.keys(problemCodes);
  const rank = (problem: HealthProblem): number =>
    ((needsAction(problem) ? 0 : 2) + (problem.severity === 'Critical' ? 0 : 1)) * (codes.length + 1) +
    codes.indexOf(problem.code);
  return problems.toSorted((a, b) => rank(a) - rank(b));
}

/** Divides the problems, in order, into those that must be listed and those that may be counted. */
export function dividedProblems(
  problems: readonly HealthProblem[],
): Readonly<Record<'actions' | 'others', readonly HealthProblem[]>> {
  const [all, needsAction] = [orderedProblems(problems), actionTest(problems)];
  return { actions: all.filter(needsAction), others: all.filter((problem) => !needsAction(problem)) };
}

/** Every problem that needs an action, and as many others as `limit` leaves room for. */
export function listedProblems(problems: readonly HealthProblem[], limit: number): readonly HealthProblem[] {
  const { actions, others } = dividedProblems(problems);
  return [...actions, ...others.slice(0, Math.max(0, limit - actions.length))];
}
