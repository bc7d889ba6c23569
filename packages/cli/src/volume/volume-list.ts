import {
  formatAge,
  formatBytes,
  formatTime,
  localVolumeLocation,
  movingCondition,
  type Node,
  namedVolumes,
  olderThanRestoreReason,
  type PersistentVolume,
  type PersistentVolumeClaim,
  standbyCondition,
  standbyGroupCondition,
  standbyRequestOf,
  standbyTimeMs,
  type VolumeDirectory,
  volumeFaultOf,
} from '@berth/api';
import {
  hostDirectoriesOf,
  isPinClaim,
  lastBackupInconsistencyAnnotation,
  lastBackupOf,
  lastHostBackupOf,
} from '@berth/api/backup';
import { copyStateOf } from '@berth/api/volume-copy';
import { keptDeletion } from '@berth/client';
import { messageOf } from '@berth/world';
import { omissionLines, omittedMounts } from '../client/omitted-mounts.ts';
import { type ListFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import {
  directoriesOf,
  ifStatus,
  isHeldByRestore,
  itemsOf,
  knownDirectories,
  namesakeUid,
  type VolumeContext,
} from './volume-access.ts';
import { listClaims } from './volume-names.ts';

/** A field is undefined if it does not apply, or the user may not read it. */
interface VolumeRow {
  readonly claim: string | undefined;
  readonly volume: string | undefined;
  readonly node: string | undefined;
  readonly size: string | undefined;
  readonly usedBytes: number | undefined;
  readonly lastBackupTime: string | undefined;
  readonly lastBackupInconsistency: string | undefined;
  readonly standby:
    | { readonly node: string | undefined; readonly time: string | undefined; readonly warning: string | undefined }
    | undefined;
  /** The claim only keeps a service on its node. */
  readonly isPin: true | undefined;
  readonly status: string;
}

type NodeDirectory = VolumeDirectory & { readonly node: string; readonly restoreCommand?: string | undefined };

interface HostDirectoryRow {
  readonly path: string;
  readonly claim: string;
  readonly node: string | undefined;
  readonly lastBackupTime: string | undefined;
  readonly lastBackupInconsistency: string | undefined;
}

const concurrentNodes = 16;

/** `berth volume list`. A user who may not list volumes sees what the claims of one namespace show. */
export async function listVolumes(context: VolumeContext, flags: ListFlags): Promise<number> {
  const { client, terminal, world } = context;
  const all = await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes').catch(ifStatus(403));
  const namespace =
    flags.namespace ?? (all === undefined && flags.allNamespaces !== true ? client.namespace : undefined);
  const claims = await listClaims(client, namespace);
  const directories = all === undefined ? [] : await allDirectories(context);
  const volumes =
    all === undefined
      ? claims.map((claim) => rowOf(undefined, claim, []))
      : all
          .filter(
            (volume) =>
              localVolumeLocation(volume) !== undefined &&
              [undefined, volume.spec?.claimRef?.namespace].includes(namespace),
          )
          .map((volume) =>
            rowOf(
              volume,
              claims.find(({ metadata }) => metadata.uid === volume.spec?.claimRef?.uid),
              directories,
            ),
          )
          .sort((a, b) => (a.claim ?? '').localeCompare(b.claim ?? ''));
  // Listed again, because a directory may have been created for a volume or a copy meanwhile.
  const later = directories.length === 0 ? [] : await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes');
  const known = knownDirectories([...(all ?? []), ...later]);
  const unknown = directories.filter(
    ({ claim, directory, node }) =>
      !known.has(`${node}/${directory}`) && (namespace === undefined || claim?.startsWith(`${namespace}/`)),
  );
  const orphans: NodeDirectory[] = [];
  for (const orphan of unknown) orphans.push(await withRestoreCommand(context, orphan));
  const hostDirectories = claims.flatMap((claim) => hostDirectoryRows(claim, volumes));
  const notBackedUp = await omittedMounts(client, { namespace }, terminal.error);
  const omitted = omissionLines(notBackedUp);
  const naming = namingOf(claims, terminal);
  if (flags.output === 'json') printJson(terminal, { volumes, orphans, hostDirectories, notBackedUp });
  else
    for (const line of [
      ...volumeTable(volumes, naming, world.clock.wallMs()),
      ...hostDirectoryTable(hostDirectories, naming, world.clock.wallMs()),
      ...(omitted.length === 0 ? [] : ['', ...omitted]),
      ...orphanTable(orphans, claims, later, naming),
    ])
      terminal.line(line);
  return 0;
}

/** A terminal shows the names of the Compose files first. Programs get the columns of 0.4.0, and these names last. */
interface Naming {
  readonly isFirst: boolean;
  /** The namespace, and the name of a claim (`NAMESPACE/NAME`) or of one of its directories. */
  cells(claim: string, path?: string): readonly [string, string];
}

function namingOf(claims: readonly PersistentVolumeClaim[], { isInteractive }: VolumeContext['terminal']): Naming {
  const names = new Map(
    [...Map.groupBy(claims, ({ metadata }) => metadata.namespace)].flatMap(([namespace, own]) =>
      namedVolumes(own).map(({ shownName, storedName }) => [`${namespace}/${storedName}`, shownName]),
    ),
  );
  return {
    isFirst: isInteractive,
    cells(claim, path) {
      const [namespace = '', name = ''] = claim.split('/');
      return [namespace, names.get(`${namespace}/${path ?? name}`) ?? path ?? name];
    },
  };
}

async function withRestoreCommand({ client }: VolumeContext, orphan: NodeDirectory): Promise<NodeDirectory> {
  const [namespace = '', name] = orphan.claim?.split('/') ?? [];
  if (orphan.deletedAt === undefined || name === undefined) return orphan;
  return { ...orphan, restoreCommand: (await keptDeletion(client, { namespace, name }, orphan.volumeUid))?.command };
}

async function allDirectories({ client, terminal }: VolumeContext): Promise<readonly NodeDirectory[]> {
  const nodes = (await itemsOf<Node>(client, '/api/v1/nodes').catch(ifStatus(403))) ?? [];
  const found: NodeDirectory[] = [];
  const remaining = nodes.values();
  const ask = async (): Promise<void> => {
    for (const { metadata, status } of remaining) {
      const node = metadata.name ?? '';
      try {
        if (status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'Unknown')
          throw new Error('it is not reachable');
        found.push(...(await directoriesOf(client, node)).map((each) => ({ node, ...each })));
      } catch (error) {
        terminal.error(`Warning: the directories of node ${node} are not included: ${messageOf(error)}`);
      }
    }
  };
  await Promise.all(Array.from({ length: concurrentNodes }, ask));
  return found.sort((a, b) => a.node.localeCompare(b.node) || a.directory.localeCompare(b.directory));
}

function rowOf(
  volume: PersistentVolume | undefined,
  claim: PersistentVolumeClaim | undefined,
  directories: readonly NodeDirectory[],
): VolumeRow {
  const location = volume && localVolumeLocation(volume);
  const { name, namespace } = claim?.metadata ?? volume?.spec?.claimRef ?? {};
  const copyMs = claim && standbyTimeMs(claim);
  const activity = claim?.status?.conditions?.find(({ status, type }) => type === movingCondition && status === 'True');
  const standby = {
    node: volume && copyStateOf(volume).standby?.nodeName,
    time: copyMs === undefined ? undefined : formatTime(copyMs),
    warning: claim && standbyWarning(claim),
  };
  const isPin = (claim && isPinClaim(claim)) || undefined;
  const isDeleted = [claim, volume].some((each) => each?.metadata.deletionTimestamp !== undefined);
  return {
    claim: name === undefined ? undefined : `${namespace}/${name}`,
    volume: volume?.metadata.name ?? claim?.spec?.volumeName,
    node: location?.nodeName,
    size: (volume?.spec?.capacity ?? claim?.status?.capacity)?.['storage'],
    usedBytes: directories.find(
      ({ directory, node }) => node === location?.nodeName && directory === location.directory,
    )?.usedBytes,
    isPin,
    lastBackupTime: isPin ? undefined : claim && lastBackupOf(claim)?.time,
    lastBackupInconsistency: claim?.metadata.annotations?.[lastBackupInconsistencyAnnotation],
    standby: claim && standbyRequestOf(claim) && standby,
    status: isDeleted
      ? 'Terminating'
      : activity === undefined
        ? ((claim && volumeFaultOf(claim)?.reason) ?? (volume ?? claim)?.status?.phase ?? '')
        : `Moving: ${activity.message}`,
  };
}

function standbyWarning({ status }: PersistentVolumeClaim): string | undefined {
  const reasonOf = (type: string) => status?.conditions?.find((each) => each.type === type)?.reason;
  if (reasonOf(standbyGroupCondition) === 'Incomplete') return 'group incomplete';
  if (reasonOf(standbyCondition) === olderThanRestoreReason) return 'older than the restore';
  return reasonOf(standbyCondition) === 'FilesChanged' ? 'not consistent' : undefined;
}

function volumeTable(all: readonly VolumeRow[], { cells, isFirst }: Naming, nowMs: number): readonly string[] {
  // A person gets neither the claims without data, nor empty columns.
  const rows = all.filter(({ isPin, status }) => !(isFirst && isPin && status === 'Bound'));
  const ofStandbys = (...texts: string[]) => (isFirst && !rows.some(({ standby }) => standby) ? [] : texts);
  if (rows.length === 0) return ['There are no local volumes.'];
  const age = (time: string | undefined, otherwise: string) =>
    time === undefined ? otherwise : `${formatAge(time, nowMs)} ago`;
  const hasNames = !isFirst && rows.some(({ claim }) => claim !== undefined && cells(claim).join('/') !== claim);
  const columns = ['NODE', 'SIZE', 'USED', 'LAST BACKUP', ...ofStandbys('STANDBY NODE', 'STANDBY COPY'), 'STATUS'];
  return formatTable([
    [...(isFirst ? ['NAMESPACE', 'VOLUME'] : ['CLAIM']), ...columns, ...(hasNames ? ['VOLUME'] : [])],
    ...rows.map(({ claim, isPin, node, size, standby, status, usedBytes, volume, ...backup }) => [
      ...(isFirst ? (claim ? cells(claim) : ['-', `(volume ${volume})`]) : [claim ?? `(volume ${volume})`]),
      node ?? '-',
      size ?? '-',
      usedBytes === undefined ? '-' : formatBytes(usedBytes),
      isPin ? 'no data (pins a service)' : lastBackupText(backup, nowMs),
      ...ofStandbys(
        standby?.node ?? '-',
        standby === undefined ? '-' : [age(standby.time, 'none yet'), standby.warning].filter(Boolean).join(', '),
      ),
      status,
      ...(hasNames ? [claim ? cells(claim)[1] : '-'] : []),
    ]),
  ]);
}

function lastBackupText(
  { lastBackupInconsistency, lastBackupTime }: Pick<VolumeRow, 'lastBackupInconsistency' | 'lastBackupTime'>,
  nowMs: number,
): string {
  const age = lastBackupTime === undefined ? 'never' : `${formatAge(lastBackupTime, nowMs)} ago`;
  return age + (lastBackupInconsistency === undefined ? '' : ', not consistent');
}

function hostDirectoryRows(owner: PersistentVolumeClaim, volumes: readonly VolumeRow[]): readonly HostDirectoryRow[] {
  const claim = `${owner.metadata.namespace}/${owner.metadata.name}`;
  return hostDirectoriesOf(owner).map((path) => {
    const { lastBackupInconsistency, node } = volumes.find((row) => row.claim === claim) ?? {};
    return { path, claim, node, lastBackupTime: lastHostBackupOf(owner, path), lastBackupInconsistency };
  });
}

function hostDirectoryTable(rows: readonly HostDirectoryRow[], naming: Naming, nowMs: number): readonly string[] {
  if (rows.length === 0) return [];
  const cells = rows.map((row) => {
    const common = [row.path, row.node ?? '-', lastBackupText(row, nowMs)];
    return naming.isFirst ? [...naming.cells(row.claim, row.path), ...common] : [...common, row.claim];
  });
  const columns = ['HOST DIRECTORY', 'NODE', 'LAST BACKUP'];
  return ['', ...formatTable([naming.isFirst ? ['NAMESPACE', 'VOLUME', ...columns] : [...columns, 'CLAIM'], ...cells])];
}

function orphanTable(
  orphans: readonly NodeDirectory[],
  claims: readonly PersistentVolumeClaim[],
  volumes: readonly PersistentVolume[],
  { cells, isFirst }: Naming,
): readonly string[] {
  if (orphans.length === 0) return [];
  const origin = (orphan: VolumeDirectory): string =>
    claims.some((claim) => namesakeUid(orphan, claim) !== undefined) ? 'made for another claim of this name' : '';
  const table = formatTable([
    ['ORPHANED DIRECTORY', 'NODE', 'USED', isFirst ? 'LAST VOLUME' : 'LAST CLAIM', 'NOTE'],
    ...orphans.map(({ claim = '-', directory, node, usedBytes, ...state }) => [
      directory,
      node,
      usedBytes === undefined ? '-' : formatBytes(usedBytes),
      isFirst && claim !== '-' ? cells(claim).toReversed().join(' in ') : claim,
      [
        isHeldByRestore(volumes, node, directory) && !state.keptUntil
          ? 'replaced by an unfinished restore; do not erase it'
          : orphanNote(state),
        origin({ claim, directory }),
      ]
        .filter(Boolean)
        .join('; '),
    ]),
  ]);
  return [
    '',
    ...table,
    '',
    ...orphans.flatMap(({ claim, deletedAt, restoreCommand }) =>
      restoreCommand === undefined ? [] : `To undo the deletion of ${claim} at ${deletedAt}, run "${restoreCommand}".`,
    ),
    'To use one again, run "berth volume adopt DIRECTORY --node NODE".',
    ...(orphans.every(({ directory, node }) => isHeldByRestore(volumes, node, directory))
      ? []
      : ['To remove one now, run "berth volume erase DIRECTORY --node NODE".']),
  ];
}

function orphanNote({ deletedAt, isAbandoned, isIncomplete, keptUntil }: Partial<VolumeDirectory>): string {
  if (keptUntil !== undefined)
    return `${deletedAt ? 'deleted' : 'replaced by a restore'}; kept until ${keptUntil} if space allows`;
  if (isIncomplete === true) return 'incomplete copy';
  return isAbandoned === true ? 'abandoned' : '';
}
