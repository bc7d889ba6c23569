import { counted, durationText, lossVerdictOf, type PlanRun } from '@berth/scenario';
import type { Condition } from './health.ts';
import { type Known, known, unknown } from './known.ts';

export interface LossOutcome extends Condition {
  /** The longest outage that the loss causes. Undefined if one lasts until the end. */
  readonly recoveredMs: number | undefined;
  /** The first failure, or else the first warning. */
  readonly problem: string | undefined;
}

/** Problems that the cluster also has without the loss do not count. */
export function lossOutcome(run: PlanRun): Known<LossOutcome> {
  const { durationMs, findings, notJudged = [], quorum, workloads } = run;
  const verdict = lossVerdictOf([run]);
  if (verdict === 'notJudged') return unknown('unjudged', `Not judged: ${notJudged.join('; ')}.`);
  if (verdict === 'notSettled')
    return unknown('unjudged', `The cluster did not settle within ${durationText(durationMs)}.`);
  const existing = new Set(findings.filter(({ severity }) => severity === 'existing').map(({ subject }) => subject));
  const outages = [quorum, ...workloads.filter(({ id, isUnrelated }) => !isUnrelated && !existing.has(id))];
  const lasts = outages.some(({ openSinceMs }) => openSinceMs !== undefined);
  const [failure, warning] = ['failure', 'warning'].map((wanted) =>
    findings.find(({ severity }) => severity === wanted),
  );
  const survived: Condition =
    warning === undefined
      ? { health: 'good', label: 'Survives' }
      : { health: 'waiting', label: 'Survives with warnings' };
  return known<LossOutcome>({
    ...(verdict === 'fails' ? { health: 'bad', label: 'Fails' } : survived),
    recoveredMs: lasts ? undefined : Math.max(...outages.map(({ longestMs }) => longestMs)),
    problem: (failure ?? warning)?.message,
  });
}

/** `outcomes` has an entry for every zone. Only a judged survival of each gives an all-clear. */
export function zoneChecksText(outcomes: readonly Known<LossOutcome>[]): string {
  const failed = outcomes.filter((each) => each.state === 'known' && each.value.health === 'bad').length;
  const cancelled = outcomes.filter((each) => each.state === 'unknown' && each.cause === 'cancelled').length;
  const open = outcomes.filter(({ state }) => state !== 'known').length;
  return [
    `${outcomes.length - cancelled} of ${counted(outcomes.length, 'zone')} checked.`,
    ...(failed > 0 ? [`The cluster does not survive the loss of ${failed} of them.`] : []),
    ...(open > 0 ? [`The result for ${counted(open, 'zone')} is unknown.`] : []),
    ...(failed + open === 0 ? ['The cluster survives the loss of each of them.'] : []),
  ].join(' ');
}

export function quorumText({
  quorum: { longestMs, openSinceMs },
  unjudgedChecks = [],
}: Pick<PlanRun, 'quorum' | 'unjudgedChecks'>): string {
  if (unjudgedChecks.some(({ kind }) => kind === 'quorumHolds'))
    return 'Whether the servers keep their quorum is not judged. If they lose it, no workload recovers.';
  if (openSinceMs !== undefined)
    return 'The servers lose their quorum, so the cluster rejects writes and replaces no pod.';
  return longestMs === 0
    ? 'The servers keep their quorum and their leader.'
    : `The servers keep their quorum, and elect a new leader after ${durationText(longestMs)}.`;
}
