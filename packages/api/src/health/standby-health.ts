import * as resources from '../resources.ts';
import { failoverCommand } from '../stack/failover-command.ts';
import { stackLabel } from '../stack/stack-names.ts';
import { expectedAgeSeconds } from '../stack/stack-protection.ts';
import { formatDuration } from '../text/age.ts';
import { formatTime, parseTime } from '../text/time.ts';
import {
  failoverBlockedCondition,
  isStandbyOlderThanRestore,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  standbyTimeMs,
} from '../volume/claim-requests.ts';
import { type HealthProblem, healthProblem, type ListObjects } from './health-problem.ts';

/** A claim that asks for a standby copy. */
export interface StandbyHealth {
  readonly namespace: string;
  readonly name: string;
  /** For a stack's claim: the name of the volume in the Compose file. */
  readonly volume?: string;
  readonly intervalSeconds: number;
  /** The age of the data in the copy. Absent while there is no complete copy. */
  readonly ageSeconds?: number;
}

export function inspectStandbys(
  list: ListObjects,
  nowMs: number,
): { readonly standbys: readonly StandbyHealth[]; readonly problems: readonly HealthProblem[] } {
  const standbys: StandbyHealth[] = [];
  const problems: HealthProblem[] = [];
  for (const claim of list(resources.persistentVolumeClaims)) {
    const request = standbyRequestOf(claim);
    if (request === undefined || claim.status?.phase !== 'Bound') continue;
    const [intervalSeconds, { pauseSeconds }] = [expectedAgeSeconds(claim, request.intervalSeconds), request];
    const { name, namespace = '' } = claim.metadata;
    const copyMs = standbyTimeMs(claim);
    const age = copyMs === undefined ? {} : { ageSeconds: Math.max(0, Math.floor((nowMs - copyMs) / 1_000)) };
    standbys.push({ namespace, name, intervalSeconds, ...age });
    const condition = claim.status.conditions?.find(({ type }) => type === standbyCondition);
    const subject = { kind: 'PersistentVolumeClaim', namespace, name } as const;
    const group = claim.status.conditions?.find(({ type }) => type === standbyGroupCondition);
    if (group?.reason === 'Incomplete')
      problems.push(healthProblem('StandbyIncomplete', subject, group.message ?? '', group.lastTransitionTime));
    const blocked = claim.status.conditions?.find(({ type }) => type === failoverBlockedCondition);
    if (blocked !== undefined) {
      const message = `no failover is possible now: ${blocked.message}`;
      const problem = healthProblem('FailoverBlocked', subject, message, blocked.lastTransitionTime);
      const forced = `"${failoverCommand(claim, 'NODE')} --force"`;
      const isOfStack = claim.metadata.labels?.[stackLabel] !== undefined;
      problems.push(isOfStack ? { ...problem, action: problem.action.replace(/"berth .*"/, () => forced) } : problem);
    }
    if (pauseSeconds !== undefined && condition?.reason === 'FilesChanged') {
      const message = `the claim has no consistent standby copy: ${condition.message}`;
      problems.push(healthProblem('StandbyInconsistent', subject, message, condition.lastTransitionTime));
    }
    if (isStandbyOlderThanRestore(claim)) {
      problems.push(healthProblem('StandbyStale', subject, condition?.message ?? ''));
      continue;
    }
    const sinceMs = copyMs ?? parseTime(condition?.lastTransitionTime ?? '') ?? nowMs;
    const dueMs = sinceMs + (condition?.reason === 'Unavailable' ? 0 : 2_000 * intervalSeconds);
    if (nowMs <= dueMs) continue;
    const state =
      copyMs === undefined ? 'has no standby copy' : `has a standby copy that is ${formatDuration(nowMs - copyMs)} old`;
    const message = `the claim ${state}, and its interval is ${formatDuration(intervalSeconds * 1_000)}: ${condition?.message}`;
    problems.push(healthProblem('StandbyStale', subject, message, formatTime(dueMs)));
  }
  return { standbys, problems };
}
