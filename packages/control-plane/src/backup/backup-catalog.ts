import { type ApiObject, formatTime } from '@berth/api';
import { type BackupOmission, clusterBackupNamespace, type StoredBackup } from '@berth/api/backup';
import type { LoadedImageSpec } from '@berth/api/images';
import type { CopiedVolume, Repository, Snapshot } from '@berth/restic';

// A target holds the repository `cluster`, with one snapshot for each backup, and a repository `volumes/NAMESPACE` for
// the data of each namespace. A backup exists once its snapshot is in `cluster`, which is written last.

/** The directory in each snapshot of `cluster`, and its files. */
export const contentDirectory = 'backup';
export const contentFiles = {
  manifest: 'manifest.json',
  state: 'cluster.snapshot',
  keys: 'pki',
  objects: (namespace: string): string => `namespaces/${namespace}.json`,
} as const;

/** A cluster in one of its epochs. */
export interface Writer {
  /** Absent in the backups of 0.6.0 and earlier. */
  readonly clusterId?: string | undefined;
  /** The first revision of the epoch; 0 before the first recovery. */
  readonly epoch: number;
}

/** Only this writer may change the target, until a record with a higher `generation` exists. */
export interface OwnerRecord extends Writer {
  readonly generation: number;
  /** When the last backup began that it has taken over. This is the clock of that backup, so no two clocks are compared. */
  readonly afterMs: number;
}

export interface CatalogListing {
  readonly entries: readonly CatalogEntry[];
  /** The last one is the owner. */
  readonly owners: readonly OwnerRecord[];
}

/** A backup in a target. */
export interface CatalogEntry extends StoredBackup {
  readonly uid: string;
  /** Distinguishes the namespace from an earlier one with the same name. */
  readonly namespaceUid: string;
  readonly timeMs: number;
  /** Earlier snapshots of the same backup, which it stored while it was running. */
  readonly superseded: readonly string[];
  /** The backup's last step wrote it, so it is never replaced. */
  readonly isFinal: boolean;
  readonly writer: Writer;
  /** The snapshots of its images, as in `SavedImage`. Backups share them. */
  readonly images?: readonly string[];
  /** Absent if every copy is consistent. */
  readonly inconsistentByNamespace?: ReadonlyMap<string, number>;
}

/** Followed by a namespace. A list reads only tags, so that its requests do not grow with the number of backups. */
const inconsistentPrefix = 'inconsistent.';

/** Followed by the snapshot of an image. */
const imagePrefix = 'image.';

export interface SavedImage {
  readonly namespace: string;
  readonly spec: LoadedImageSpec;
  /** The ID of its snapshot in the repository of the namespace. */
  readonly snapshot: string;
}

export interface MissingImage {
  readonly namespace: string;
  readonly image: string;
  readonly reason: string;
  /** The cluster had the image and a workload named it, so the backup is incomplete. */
  readonly isRequired: boolean;
}

export interface SavedVolume extends CopiedVolume {
  readonly namespace: string;
  readonly claimUid: string;
  readonly node: string;
  readonly isPin?: boolean;
}

/** A local volume whose data is not in the backup. */
export interface MissingVolume {
  readonly namespace: string;
  readonly claim: string;
  readonly reason: string;
  /** Absent while the backup may still copy the claim, and in the backups of earlier releases. */
  readonly claimUid?: string;
}

export interface Manifest {
  readonly version: 1;
  /** The UIDs of the namespaces, by name. */
  readonly namespaces: Readonly<Record<string, string>>;
  readonly volumes: readonly SavedVolume[];
  readonly failed: readonly MissingVolume[];
  /** Backups before 0.3.0 have no images. */
  readonly images?: readonly SavedImage[];
  readonly missingImages?: readonly MissingImage[];
  /** Absent before 0.7.0. */
  readonly omissions?: readonly BackupOmission[];
}

/** The content of `contentFiles.objects`. */
export interface SavedObjects {
  /** See `withStatusSignature`. Backups before 0.3.0 have none. */
  readonly statusSignature?: string;
  readonly namespace: ApiObject;
  readonly objects: readonly ApiObject[];
}

export function catalogUrl(targetUrl: string): string {
  return `${targetUrl.replace(/\/+$/, '')}/cluster`;
}

export type RepositoryContent = 'volumes' | 'log';

/** The name of a namespace has no dot. The log has its own repository, so that it never waits for the removal of a backup. */
export function volumesUrl(targetUrl: string, namespace: string, content: RepositoryContent = 'volumes'): string {
  return `${targetUrl.replace(/\/+$/, '')}/volumes/${namespace}${content === 'log' ? '.log' : ''}`;
}

export function tagsOf(entry: Omit<CatalogEntry, 'snapshot' | 'superseded' | 'target' | 'time'>): readonly string[] {
  return [
    `backup=${entry.name}`,
    `uid=${entry.uid}`,
    `namespace=${entry.namespace}`,
    `namespace-uid=${entry.namespaceUid}`,
    `scope=${entry.scope}`,
    `schedule=${entry.schedule}`,
    `started=${entry.timeMs}`,
    `complete=${entry.isComplete}`,
    ...(entry.hasOnlyOmissions ? ['only-omissions=true'] : []),
    `final=${entry.isFinal}`,
    `volumes=${entry.volumes}`,
    `inconsistent=${entry.inconsistentVolumes ?? 0}`,
    ...[...(entry.inconsistentByNamespace ?? [])].map(([name, count]) => `${inconsistentPrefix}${name}=${count}`),
    `bytes=${entry.bytes}`,
    ...writerTags(entry.writer),
    ...(entry.images ?? []).map((snapshot) => `${imagePrefix}${snapshot}=`),
  ];
}

function writerTags({ clusterId, epoch }: Writer): readonly string[] {
  return [`cluster=${clusterId}`, ...(epoch > 0 ? [`epoch=${epoch}`] : [])];
}

/** Earlier releases put the UIDs of nodes after the epoch. */
function writerOf(tags: Snapshot['tags']): Writer {
  return { clusterId: tags['cluster'], epoch: Number(tags['epoch']?.split('.')[0] ?? 0) };
}

export function isWrittenBy({ clusterId, epoch }: Writer, writer: Writer): boolean {
  return epoch === writer.epoch && (clusterId ?? writer.clusterId) === writer.clusterId;
}

export function ownerTags(record: OwnerRecord): readonly string[] {
  return [`owner=${record.generation}`, `after=${record.afterMs}`, ...writerTags(record)];
}

/** If two clusters take the target over at once, both choose the same record. */
export function ownersOf(snapshots: readonly Snapshot[]): readonly OwnerRecord[] {
  return snapshots
    .toSorted((a, b) => a.id.localeCompare(b.id))
    .map(({ tags }) => ({ ...writerOf(tags), generation: Number(tags['owner']), afterMs: Number(tags['after']) }))
    .filter(({ generation }) => generation > 0)
    .toSorted((a, b) => a.generation - b.generation);
}

/** Oldest first. Snapshots that Berth did not make are left out. */
export function entriesOf(snapshots: readonly Snapshot[], target: string): readonly CatalogEntry[] {
  const owners = ownersOf(snapshots);
  const entries = [...Map.groupBy(snapshots, ({ tags }) => tags['uid']).values()].flatMap((alike) => {
    // The clocks of two leaders may differ, but a backup only gains volumes.
    const ordered = alike.toSorted(
      (a, b) =>
        Number(a.tags['volumes']) - Number(b.tags['volumes']) || Number(isFinal(a.tags)) - Number(isFinal(b.tags)),
    );
    const { id, tags } = ordered.pop() as Snapshot;
    const inconsistentVolumes = Number(tags['inconsistent']);
    const { backup: name, namespace = '', schedule = '', scope = '', uid } = tags;
    const timeMs = Number(tags['started']);
    if (name === undefined || uid === undefined || !Number.isFinite(timeMs)) return [];
    const sizes = { volumes: Number(tags['volumes']), bytes: Number(tags['bytes']) };
    const [writer, owner] = [writerOf(tags), owners.findLast(({ afterMs }) => afterMs < timeMs)];
    const identity = { name, uid, namespace, namespaceUid: tags['namespace-uid'] ?? '', snapshot: id, target };
    return [
      {
        ...identity,
        ...sizes,
        writer,
        ...(owner !== undefined && !isWrittenBy(writer, owner) && { isAbandoned: true }),
        ...(inconsistentVolumes > 0 && { inconsistentVolumes, inconsistentByNamespace: countsByNamespace(tags) }),
        images: Object.keys(tags).flatMap((key) => (key.startsWith(imagePrefix) ? key.slice(imagePrefix.length) : [])),
        superseded: ordered.map((each) => each.id),
        scope,
        schedule,
        timeMs,
        time: formatTime(timeMs),
        isComplete: tags['complete'] === 'true',
        ...(tags['only-omissions'] === 'true' && { hasOnlyOmissions: true }),
        isFinal: isFinal(tags),
      },
    ];
  });
  return entries.toSorted((a, b) => a.timeMs - b.timeMs);
}

/** Release 0.2.0 does not write the tag, but has nothing to add to a complete entry. */
function isFinal(tags: Snapshot['tags']): boolean {
  return (tags['final'] ?? tags['complete']) === 'true';
}

function countsByNamespace(tags: Snapshot['tags']): ReadonlyMap<string, number> {
  const counts = Object.entries(tags).filter(([key]) => key.startsWith(inconsistentPrefix));
  return new Map(counts.map(([key, count]) => [key.slice(inconsistentPrefix.length), Number(count)]));
}

export function isOfCluster({ namespace, scope }: Pick<StoredBackup, 'namespace' | 'scope'>): boolean {
  return scope === 'Cluster' && namespace === clusterBackupNamespace;
}

export async function readManifest(catalog: Repository, { name, snapshot }: CatalogEntry): Promise<Manifest> {
  const manifest = JSON.parse(
    await catalog.read(snapshot, `/${contentDirectory}/${contentFiles.manifest}`),
  ) as Manifest;
  if (manifest.version !== 1)
    throw new Error(`backup ${name} has format ${manifest.version}: it was made by a newer Berth`);
  return manifest;
}
