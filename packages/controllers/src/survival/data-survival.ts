import { formatAge, resources, standbyRequestOf, volumeAccess, volumeLabelOf } from '@berth/api';
import { hostMountsOf, isPinClaim, lastBackupOf, lastHostBackupOf } from '@berth/api/backup';
import type { LossOutcome } from '@berth/api/health';
import type { View } from '../controller.ts';
import { type ClaimedVolume, isReady, usersOf } from '../volume-copy/claimed-volume.ts';
import { failoverObstacle } from '../volume-copy/copy-placement.ts';
import {
  automaticSeconds,
  missingCopy,
  predatesRestore,
  type StandbyGroup,
  shareGeneration,
  standbyGroupOf,
} from '../volume-copy/standby-group.ts';
import { refreshObstacle, standbyAgeMaxMs } from '../volume-copy/standby-refresh.ts';
import { type Loss, viewAfter } from './lost-machines.ts';
import type { StackService } from './stack-parts.ts';

/** What a loss means for one service, volume or host directory. */
export type Finding = Omit<LossOutcome, 'losesQuorum' | 'nodes'>;

/** One finding for each group of volumes and each written host directory that the service has on the lost nodes. */
export function dataFindings(service: StackService, loss: Loss, view: View, nowMs: number): readonly Finding[] {
  const lost = service.volumes.filter(({ location }) => loss.nodes.includes(location.nodeName));
  const groups: StandbyGroup[] = [];
  for (const each of lost)
    if (!groups.some(({ volumes }) => volumes.some(({ claim }) => claim === each.claim)))
      groups.push(standbyGroupOf(each, view));
  const isThere = lost.length > 0 || service.pods.some(({ spec }) => loss.nodes.includes(spec.nodeName ?? ''));
  return [
    ...(isThere ? directoryFindings(service, nowMs) : []),
    ...groups.flatMap((group) => groupFindings(group, loss, view, nowMs)),
  ].map((finding) => ({ ...finding, service: service.name }));
}

/** The directories of a global service belong to their node, and no other node needs them. */
function directoryFindings({ specs, volumes, workload }: StackService, nowMs: number): readonly Finding[] {
  if (workload.kind === resources.daemonSets.kind) return [];
  const paths = new Set(specs.flatMap(hostMountsOf).flatMap(({ isWritten, path }) => (isWritten ? path : [])));
  return [...paths].map((path) => {
    const times = volumes.flatMap(({ claim }) => lastHostBackupOf(claim, path) ?? []);
    return needsBackup(path, `the directory ${path} has no standby copy`, times.toSorted().at(-1), nowMs);
  });
}

function needsBackup(volume: string, cause: string, backupTime: string | undefined, nowMs: number): Finding {
  if (backupTime === undefined) return { outcome: 'NeedsBackup', volume, reason: `${cause}, and there is no backup` };
  const reason = `${cause}, and its last backup is ${formatAge(backupTime, nowMs)} old`;
  return { outcome: 'NeedsBackup', volume, reason, backupTime };
}

function nameOf({ claim }: ClaimedVolume): string {
  return volumeLabelOf(claim);
}

function awaitsCopy({ claim, copies: { standby } }: ClaimedVolume): boolean {
  return standbyRequestOf(claim) !== undefined && (standby?.complete === undefined || standby.complete.isLost === true);
}

function copyFault(volume: ClaimedVolume, loss: Loss): string | undefined {
  const { claim, copies } = volume;
  if (standbyRequestOf(claim) === undefined) return 'has no standby copy';
  if (awaitsCopy(volume)) return 'has no complete standby copy yet';
  return loss.nodes.includes(copies.standby?.nodeName ?? '') ? 'is lost together with its standby copy' : undefined;
}

/** Asks what `failoverDecision` asks, about the cluster after the loss. */
function groupFindings(group: StandbyGroup, loss: Loss, view: View, nowMs: number): readonly Finding[] {
  const { members, volumes } = group;
  const withData = volumes.filter(({ claim }) => !isPinClaim(claim));
  const uncopied = withData.flatMap((each) => {
    const fault = copyFault(each, loss);
    const cause = `the volume ${nameOf(each)} ${fault}`;
    if (fault === undefined) return [];
    const finding = needsBackup(nameOf(each), cause, lastBackupOf(each.claim)?.time, nowMs);
    return awaitsCopy(each) ? { ...finding, awaitsCopy: true } : finding;
  });
  if (uncopied.length > 0) return uncopied;
  if (withData[0] === undefined && missingCopy(group) !== undefined)
    return [{ outcome: 'StaysDown', reason: 'a bind mount keeps it on this server' }];
  const volume = withData.map(nameOf)[0] ?? volumes.map(nameOf)[0] ?? '';
  const target = members[0]?.standby.nodeName ?? '';
  const outdated = volumes.map((each) => volumeAccess(each.volume)).find(({ state }) => state === 'outdated');
  const obstacle =
    missingCopy(group) ??
    (outdated && `it ${outdated.reason}`) ??
    (isReady(target, view) && !loss.nodes.includes(target)
      ? failoverObstacle(target, volumes, viewAfter(loss, usersOf(volumes, view), view))
      : `node ${target}, which has the standby copy, is not ready`);
  if (obstacle !== undefined)
    return [{ outcome: 'StaysDown', volume, reason: `the volume ${volume} cannot fail over: ${obstacle}` }];
  return [failoverFinding(group, volume, view, nowMs)];
}

function failoverFinding(group: StandbyGroup, volume: string, view: View, nowMs: number): Finding {
  const { members } = group;
  const ageMs = nowMs - Math.min(...members.map(({ standby }) => standby.complete?.asOfMs ?? 0));
  const limitMs = standbyAgeMaxMs(members);
  const isFailing = members.some(({ standby }) => standby.lastError) || refreshObstacle(members, view) !== undefined;
  const isLossGrowing = ageMs > limitMs || isFailing;
  const isConsistent =
    members.every(({ standby }) => standby.complete?.isConsistent) &&
    (members.length === 1 || shareGeneration(members));
  const seconds = predatesRestore(group) ? undefined : automaticSeconds(group);
  const target = members[0]?.standby.nodeName;
  const reason = [
    seconds === undefined
      ? `the volume ${volume} has a standby copy on ${target}`
      : `the volume ${volume} fails over to ${target} after ${seconds}s`,
    ...(isLossGrowing ? ['the copy is not being refreshed in time'] : []),
    ...(isConsistent ? [] : ['the copy is not consistent, so a database may not start from it']),
    ...(predatesRestore(group) ? ['a failover would undo the last restore'] : []),
  ].join('; ');
  return {
    outcome: seconds === undefined ? 'NeedsFailover' : 'Returns',
    volume,
    reason,
    lossSeconds: Math.ceil(Math.max(ageMs, limitMs) / 1_000),
    ...(isLossGrowing && { isLossGrowing }),
  };
}
