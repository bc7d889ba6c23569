import { durationText, type PlanRun, verdictOf } from '@berth/scenario';
import type { Condition } from './health.ts';

export interface LossOutcome extends Condition {
  /** The longest outage that the loss causes. Undefined if one lasts until the end. */
  readonly recoveredMs: number | undefined;
  /** The first failure, or else the first warning. */
  readonly problem: string | undefined;
}

/** Problems that the cluster also has without the loss do not count. */
export function lossOutcome(run: PlanRun): LossOutcome {
  const { findings, quorum, workloads } = run;
  const existing = new Set(findings.filter(({ severity }) => severity === 'existing').map(({ subject }) => subject));
  const outages = [quorum, ...workloads.filter(({ id, isUnrelated }) => !isUnrelated && !existing.has(id))];
  const lasts = outages.some(({ openSinceMs }) => openSinceMs !== undefined);
  const [failure, warning] = ['failure', 'warning'].map((wanted) =>
    findings.find(({ severity }) => severity === wanted),
  );
  const conditions = {
    failed: { health: 'bad', label: 'Fails' },
    notSettled: { health: 'unknown', label: 'Not settled' },
    passed:
      warning === undefined
        ? ({ health: 'good', label: 'Survives' } as const)
        : ({ health: 'waiting', label: 'Survives with warnings' } as const),
  } as const;
  return {
    ...conditions[verdictOf({ runs: [run] })],
    recoveredMs: lasts ? undefined : Math.max(...outages.map(({ longestMs }) => longestMs)),
    problem: (failure ?? warning)?.message,
  };
}

export function quorumText({ quorum: { longestMs, openSinceMs } }: Pick<PlanRun, 'quorum'>): string {
  if (openSinceMs !== undefined)
    return 'The servers lose their quorum, so the cluster rejects writes and replaces no pod.';
  return longestMs === 0
    ? 'The servers keep their quorum and their leader.'
    : `The servers keep their quorum, and elect a new leader after ${durationText(longestMs)}.`;
}
