import {
  formatTime,
  isStandbyOlderThanRestore,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  standbyTimeMs,
  volumeHistoryOf,
} from '@berth/api';
import { type Backup, isOnlyInconsistent, isPinClaim, type Restore, type StoredBackup } from '@berth/api/backup';
import { noneIfForbidden, parseTime } from '@berth/api/basics';
import { copyStateOf, type VolumeSnapshot } from '@berth/api/volume-copy';
import { findObject, keptDeletion, restoresPath } from '@berth/client';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';
import { claimPath, ifStatus, itemsOf } from '../volume/volume-access.ts';
import { storedPath } from './backups.ts';

interface RestoredData {
  readonly target: string;
  /** The namespace that was backed up, and the one that has the claims. */
  readonly namespace: string;
  readonly into: string;
  readonly claims: readonly string[];
  /** Those of the claims that had a volume. */
  readonly replaced: readonly string[];
  /** The host directories that are restored with the claims. */
  readonly directories: readonly string[];
  /** When the backup began, and its ID. */
  readonly time: string;
  readonly snapshot: string | undefined;
}

/** Whether the lines are printed before the confirmation, or after the restore. */
type Moment = 'before' | 'after';

/** Further backups are only counted. */
const namedBackupsMax = 5;

/** The lines that name what may have writes that the backup lacks. A source that cannot be read is named too. */
export async function newerCopies(client: ApiClient, data: RestoredData, moment: Moment): Promise<readonly string[]> {
  if (data.claims.length === 0) return [];
  const sources = {
    volumes: volumeCopies,
    'host directories': hostDirectories,
    'deleted claims': deletedClaims,
    snapshots,
    backups,
  };
  const found = Object.entries(sources).map(([name, list]) =>
    list(client, data, moment).catch((error: unknown) => {
      if (error instanceof ApiFailure) return [`${name} were not checked: ${error.line}`];
      throw error;
    }),
  );
  const lines = (await Promise.all(found)).flat();
  return lines.length === 0 ? [] : ['Copies that may be newer than the backup:', ...lines.map((line) => `  ${line}`)];
}

function isNewer(time: string | number | undefined, data: RestoredData): boolean {
  return ((typeof time === 'string' ? parseTime(time) : time) ?? -1) >= (parseTime(data.time) ?? 0);
}

async function volumeCopies(client: ApiClient, data: RestoredData, moment: Moment): Promise<readonly string[]> {
  const volumes = await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes').catch(ifStatus(403));
  const lines: string[] = [];
  for (const name of data.claims) {
    const path = claimPath({ namespace: data.into, name });
    const claim = (await findObject(client, path)) as PersistentVolumeClaim | undefined;
    if (claim !== undefined && isPinClaim(claim)) continue;
    const own = volumes?.filter(({ spec }) => spec?.claimRef?.namespace === data.into && spec.claimRef.name === name);
    const bound = own?.find(({ metadata }) => metadata.name === claim?.spec?.volumeName);
    const retained = own?.filter((each) => each !== bound && each.spec?.persistentVolumeReclaimPolicy === 'Retain');
    const copies = [
      ...(data.replaced.includes(name) ? directories(bound, data, moment) : []),
      ...(retained ?? []).map(({ metadata }) => `the retained volume ${metadata.name}`),
      // After its next refresh, a standby copy has the restored data.
      ...(moment === 'before' || (claim && isStandbyOlderThanRestore(claim)) ? standbyCopy(claim, bound, data) : []),
    ];
    lines.push(...copies.map((copy) => `claim ${name}: ${copy}`));
  }
  const unchecked =
    'retained volumes and orphaned directories were not checked: ask an administrator to run "berth volume list"';
  return volumes === undefined ? [...lines, unchecked] : lines;
}

/** The volume's record names the directories. Whether a node still has them is not checked. */
function directories(volume: PersistentVolume | undefined, data: RestoredData, moment: Moment): readonly string[] {
  const keeping = 'which its node keeps for a day if space allows';
  const present = volume && localVolumeLocation(volume);
  if (volume === undefined || present === undefined) return [`the data that this restore replaces, ${keeping}`];
  const { name, namespace } = volume.spec?.claimRef ?? {};
  const former = (volumeHistoryOf(volume).former ?? [])
    .filter(({ generation, isFailedOver, isReplaced }) => (isReplaced || isFailedOver) && isNewer(generation, data))
    .map(({ directory, generation, isReplaced, nodeName }) => {
      const what = isReplaced
        ? `the replaced data of ${formatTime(generation)}, ${keeping}`
        : `the data from before the failover of ${formatTime(generation)}`;
      return `${what}: "berth volume adopt ${directory} --node ${nodeName} --claim ${name} -n ${namespace} --replace"`;
    });
  return moment === 'after'
    ? former
    : [
        `the present directory ${present.directory} on ${present.nodeName}, ${keeping}, unless that node is lost`,
        ...former,
      ];
}

/** What restores have set aside. Whether a user has removed it since is not checked. */
async function hostDirectories(client: ApiClient, data: RestoredData, moment: Moment): Promise<readonly string[]> {
  const restores =
    (await itemsOf<Restore>(client, restoresPath(data.into)).catch(noneIfForbidden).catch(ifStatus(404))) ?? [];
  const lines = restores
    .filter(({ metadata }) => isNewer(metadata.creationTimestamp, data))
    .flatMap(
      ({ metadata, status }) => status?.claims?.map((each) => ({ ...each, time: metadata.creationTimestamp })) ?? [],
    )
    .filter(({ name }) => data.claims.includes(name))
    .flatMap(({ hostDirectories: restored = [], nodeName, time }) =>
      restored.flatMap(({ path, previous }) =>
        previous === undefined
          ? []
          : `directory ${path}: ${previous} on ${nodeName}, set aside by the restore of ${time}: to use it, stop the services and exchange the two with "mv"`,
      ),
    );
  const present = (moment === 'before' ? data.directories : []).map(
    (path) => `directory ${path}: its present files, if it has any`,
  );
  return [...new Set([...present, ...lines])];
}

function standbyCopy(
  claim: PersistentVolumeClaim | undefined,
  volume: PersistentVolume | undefined,
  data: RestoredData,
): readonly string[] {
  const { complete, nodeName } = (volume && copyStateOf(volume).standby) ?? {};
  const timeMs = complete?.asOfMs ?? (claim && standbyTimeMs(claim));
  if (timeMs === undefined || !isNewer(timeMs, data)) return [];
  return [`the standby copy of ${formatTime(timeMs)}${nodeName ? ` on ${nodeName}` : ''}, until its next refresh`];
}

async function deletedClaims(client: ApiClient, data: RestoredData): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const name of data.claims) {
    const kept = await keptDeletion(client, { namespace: data.into, name });
    if (kept !== undefined && isNewer(kept.deletedAt, data))
      lines.push(`claim ${name}: the data that was deleted at ${kept.deletedAt}: "${kept.command}"`);
  }
  return lines;
}

async function snapshots(client: ApiClient, data: RestoredData): Promise<readonly string[]> {
  const path = `/apis/snapshot.storage.k8s.io/v1/namespaces/${encodeURIComponent(data.into)}/volumesnapshots`;
  const all = (await itemsOf<VolumeSnapshot>(client, path).catch(ifStatus(404))) ?? [];
  return all.flatMap(({ metadata, spec, status }) => {
    const claim = spec?.source?.persistentVolumeClaimName ?? '';
    const isCopy = data.claims.includes(claim) && status?.readyToUse === true && isNewer(status.creationTime, data);
    return isCopy ? `claim ${claim}: the VolumeSnapshot ${metadata.name} of ${status.creationTime}` : [];
  });
}

/** Searches the target of the restore, and those to which the namespace's Backup objects refer. */
async function backups(client: ApiClient, data: RestoredData): Promise<readonly string[]> {
  const { namespace, target } = data;
  const { items } = await client.json<{ readonly items: readonly StoredBackup[] }>({
    path: storedPath(namespace),
    query: { target },
  });
  const path = `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/backups`;
  const elsewhere = (await itemsOf<Backup>(client, path).catch(noneIfForbidden))
    .filter(
      ({ spec, status }) => spec.target !== target && (status?.phase === 'Completed' || isOnlyInconsistent(status)),
    )
    .map(({ metadata, spec }) => ({
      name: metadata.name,
      target: spec.target,
      time: metadata.creationTimestamp ?? '',
    }));
  const lines = [...items.filter(({ snapshot }) => snapshot !== data.snapshot), ...elsewhere]
    .filter(({ time }) => isNewer(time, data))
    .toSorted((a, b) => b.time.localeCompare(a.time))
    .map((each) => `the backup ${each.name} of ${each.time} in the target ${each.target}`);
  const more = lines.length - namedBackupsMax;
  return more > 0
    ? [...lines.slice(0, namedBackupsMax), `${more} more backups: "berth backup list -n ${namespace}"`]
    : lines;
}
