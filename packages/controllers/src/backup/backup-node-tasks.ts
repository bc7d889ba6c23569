import {
  type AssignedTask,
  given,
  hostDirectoriesIgnored,
  ownVolume,
  type ResticTask,
  resources,
  sameValue,
  type TaskSource,
} from '@berth/api';
import {
  type Backup,
  type BackupVolume,
  distinctCopies,
  isCount,
  isHostDirectoryCopy,
  type OmittedPath,
  type TaskReport,
} from '@berth/api/backup';
import { fittingServers, parseSavedServers, savedServersLengthMax } from '@berth/api/databases';
import { inState, stepOf, volumesOf, withProgress, withState } from './backup-status.ts';

/** A longer reason from a node is truncated, because it is stored. */
const reasonLengthMax = 300;
/** Further omitted paths inside the host paths of a claim are not named. */
const innerOmissionsMax = 10;

/** Each claim may use this much for its servers, so that those without their tables always fit. */
const serversLengthMin = 1_024;

/** What nodes do for a Backup: they copy groups of volumes, and verify the copies. */
export const backupTaskSource: TaskSource<Backup, ResticTask> = {
  kind: resources.backups,
  part: 'status',
  tasks: (backup) => workOf(backup).map(({ assigned }) => assigned),
  withReports(backup, nodeName, reports) {
    const changed = new Map<BackupVolume, BackupVolume | undefined>();
    for (const { assigned, group } of workOf(backup)) {
      const report = assigned.nodeName === nodeName ? reports.get(assigned.id) : undefined;
      const after = report === undefined ? group : withReport(group, report, assigned.task);
      for (const [index, volume] of group.entries()) changed.set(volume, after[index]);
    }
    const volumes = withFittingServers(volumesOf(backup), changed);
    if (sameValue(volumes, volumesOf(backup))) return undefined;
    return { ...backup, status: withProgress({ ...backup.status, volumes }) };
  },
};

/** The records that the status already has keep their room. */
function withFittingServers(
  volumes: readonly BackupVolume[],
  changed: ReadonlyMap<BackupVolume, BackupVolume | undefined>,
): readonly BackupVolume[] {
  let room = volumes.reduce((left, { servers = '' }) => left - servers.length, savedServersLengthMax);
  return volumes.map((earlier) => {
    const volume = changed.get(earlier) ?? earlier;
    if (volume.servers === earlier.servers) return volume;
    const parsed = parseSavedServers(volume.servers);
    const servers = parsed && fittingServers(parsed, Math.max(room, serversLengthMin));
    room -= servers?.length ?? 0;
    return given({ ...volume, servers });
  });
}

interface Work {
  readonly assigned: AssignedTask<ResticTask>;
  readonly group: readonly BackupVolume[];
}

function workOf(backup: Backup): readonly Work[] {
  const step = stepOf(backup);
  if (step !== 'Copying' && step !== 'VerifyingVolumes') return [];
  const { name, uid } = backup.metadata;
  const verified = new Set(
    distinctCopies(volumesOf(backup).filter(inState('Verified'))).map(({ snapshot }) => snapshot),
  );
  const active = volumesOf(backup).filter(inState(step === 'Copying' ? 'Copying' : 'Verifying'));
  return [...Map.groupBy(active, ({ namespace, node }) => `${namespace} ${node}`).values()].map((group) => {
    const {
      bytes = 0,
      claimUid,
      directory: saved = '',
      namespace,
      node = '',
      repeats,
      snapshot = '',
    } = group[0] as BackupVolume;
    const repository = { target: backup.spec.target, namespace };
    const volumes = group.map(({ claim, directory = '', hostPaths }) => given({ claim, directory, hostPaths }));
    // A shared directory is verified with the first of its claims.
    const hostDirectories = distinctCopies(group).filter((copy) => !verified.has(copy.snapshot));
    const task: ResticTask =
      step === 'Copying'
        ? { kind: 'backup', repository, namespace, tags: [`backup=${name}`, `uid=${uid}`], volumes }
        : {
            kind: 'verify',
            repository,
            snapshot,
            saved,
            bytes,
            ...(hostDirectories.length > 0 && { hostDirectories }),
          };
    const id = `${uid}-${backup.status?.attempts}-${task.kind}-${claimUid}${repeats === undefined ? '' : `-${repeats}`}`;
    return { assigned: { id, nodeName: node, task }, group };
  });
}

function withReport(group: readonly BackupVolume[], report: TaskReport, task: ResticTask): readonly BackupVolume[] {
  const isCopy = group.some(inState('Copying'));
  const failed = (error: string) =>
    group.map((each) => withState(each, isCopy ? 'Failed' : 'VerificationFailed', `node ${each.node}: ${error}`));
  if (report.state === 'running') return group.map((each) => withState(each, each.state, report.text || undefined));
  if (report.state === 'failed') return failed(report.error).map((each) => given({ ...each, reason: report.reason }));
  const results: readonly unknown[] = Array.isArray(report.result) ? report.result : [];
  if (task.kind === 'verify')
    return results.length < (task.hostDirectories?.length ?? 0)
      ? failed(hostDirectoriesIgnored)
      : group.map((each) => withState(each, 'Verified'));
  const copies = group.flatMap((each, index) => uploaded(each, results[index]) ?? []);
  return copies.length === group.length
    ? copies.map((each, index) => withHostCopies(each, results[index]))
    : failed('it reported no snapshot');
}

function uploaded(volume: BackupVolume, result: unknown): BackupVolume | undefined {
  const { bytes, files, inconsistency, isConsistent, onOtherDisk, pauseWarning, servers, snapshot } = (result ??
    {}) as Readonly<Record<string, unknown>>;
  if (typeof snapshot !== 'string' || !/^[\da-f]{8,64}$/.test(snapshot)) return undefined;
  const count = (value: unknown) => (Number.isSafeInteger(value) && Number(value) > 0 ? Number(value) : undefined);
  const safe = [ownVolume, ...(volume.hostPaths ?? [])].filter((part) => [onOtherDisk].flat().includes(part));
  const sizes = { files: count(files), bytes: count(bytes) };
  const copy = given({
    ...withState(volume, 'Uploaded'),
    snapshot,
    ...sizes,
    servers: typeof servers === 'string' ? servers : undefined,
    onOtherDisk: safe.length > 0 ? safe : undefined,
  });
  const warning = typeof pauseWarning === 'string' && { pauseWarning: pauseWarning.slice(0, reasonLengthMax) };
  if (isConsistent !== false)
    return { ...copy, ...warning, consistency: isConsistent === true ? 'Consistent' : 'Unknown' };
  return { ...copy, consistency: 'Inconsistent', inconsistency: String(inconsistency).slice(0, reasonLengthMax) };
}

function withHostCopies(volume: BackupVolume, result: unknown): BackupVolume {
  const { hostPaths, node } = volume;
  if (hostPaths === undefined) return volume;
  const { hostDirectories: reported, omittedPaths: failed } = result as Readonly<Record<string, unknown>>;
  const copies = Array.isArray(reported) ? reported.filter(isHostDirectoryCopy) : [];
  const hostDirectories = hostPaths
    .flatMap((path) => copies.find((copy) => copy.path === path) ?? [])
    .map(({ bytes, files, isFile, path, snapshot }) => ({
      path,
      snapshot,
      bytes,
      ...(isCount(files) && { files }),
      ...(isFile === true && { isFile }),
    }));
  if (!Array.isArray(failed))
    return hostDirectories.length < hostPaths.length
      ? withState(volume, 'Failed', `node ${node}: ${hostDirectoriesIgnored}`)
      : { ...volume, hostDirectories };
  // Each listed path comes before the paths inside it, so that it is never cut off.
  const omittedPaths = (failed as readonly Partial<OmittedPath>[])
    .map((each) => ({ path: String(each?.path), reason: String(each?.reason).slice(0, 2 * reasonLengthMax) }))
    .toSorted((a, b) => Number(hostPaths.includes(b.path)) - Number(hostPaths.includes(a.path)))
    .slice(0, hostPaths.length + innerOmissionsMax);
  return {
    ...volume,
    ...(hostDirectories.length > 0 && { hostDirectories }),
    ...(omittedPaths.length > 0 && { omittedPaths }),
  };
}
