import {
  awaitsRestore,
  backupExcludeAnnotation,
  directoryCreatedAnnotation,
  isFinalPhase,
  type LocalVolumeLocation,
  localVolumeLocation,
  type PersistentVolume,
  type PersistentVolumeClaim,
  podClaims,
  resources,
  type Stored,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import type { CopiedVolume } from '@berth/restic';
import { messageOf } from '@berth/world';
import type { Manifest, MissingVolume, SavedVolume } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import type { OpenedTarget } from './opened-target.ts';

type Cache = Pick<ObjectCache, 'of'>;

export interface LocalClaim extends LocalVolumeLocation {
  readonly claim: Stored<PersistentVolumeClaim>;
  readonly volume: Stored<PersistentVolume>;
}

/** The local volume that is bound to the claim. The volume must name the claim too, since anyone can name a volume. */
export function localClaim(cache: Cache, claim: Stored<PersistentVolumeClaim>): LocalClaim | undefined {
  const volume = cache.of(resources.persistentVolumes).get(claim.spec?.volumeName ?? '');
  const location = volume && localVolumeLocation(volume);
  return location && volume.spec?.claimRef?.uid === claim.metadata.uid ? { ...location, claim, volume } : undefined;
}

/** The claims of a namespace whose data belongs in a backup. */
export function claimsToBackUp(cache: Cache, namespace: string): readonly LocalClaim[] {
  return cache
    .of(resources.persistentVolumeClaims)
    .list(namespace)
    .filter(({ metadata: { annotations, deletionTimestamp, ownerReferences = [] } }) => {
      const isEphemeral = ownerReferences.some(({ controller, kind }) => kind === 'Pod' && controller === true);
      return !isEphemeral && deletionTimestamp === undefined && annotations?.[backupExcludeAnnotation] !== 'true';
    })
    .flatMap((claim) => localClaim(cache, claim) ?? [])
    .filter(({ volume }) => volume.metadata.annotations?.[directoryCreatedAnnotation] !== undefined);
}

/** Claims that share a pod are copied between the same hooks. */
function sharingPods(cache: Cache, claims: readonly LocalClaim[]): readonly (readonly LocalClaim[])[] {
  let groups = claims.map((each) => [each]);
  for (const pod of cache.of(resources.pods).list(claims[0]?.claim.metadata.namespace)) {
    const names = isFinalPhase(pod.status?.phase) ? [] : podClaims(pod).map(({ name }) => name);
    const isUsed = ({ claim, nodeName }: LocalClaim) =>
      nodeName === pod.spec.nodeName && names.includes(claim.metadata.name);
    const used = names.length < 2 ? [] : groups.filter((group) => group.some(isUsed));
    if (used.length > 1) groups = [...groups.filter((group) => !used.includes(group)), used.flat()];
  }
  return groups;
}

export interface VolumeBackupRun {
  readonly context: BackupContext;
  readonly target: OpenedTarget;
  readonly tags: readonly string[];
  readonly signal: AbortSignal;
  readonly progress: (namespace: string, text: string | undefined) => void;
}

/** Copies the volumes of one namespace. A volume that fails does not stop the others. */
export async function backUpVolumes(
  run: VolumeBackupRun,
  namespace: string,
  claims: readonly LocalClaim[],
): Promise<Pick<Manifest, 'failed' | 'volumes'>> {
  const { context, progress, signal, target } = run;
  const repository = target.volumes(namespace);
  const failed: MissingVolume[] = [];
  const fail = (names: readonly string[], error: unknown): void => {
    signal.throwIfAborted();
    failed.push(...names.map((claim) => ({ namespace, claim, reason: messageOf(error) })));
  };
  const namesOf = (group: readonly LocalClaim[]): string[] => group.map(({ claim }) => claim.metadata.name);
  const restoring = claims.filter(({ volume }) => awaitsRestore(volume));
  fail(namesOf(restoring), 'it is being restored');
  const ready = claims.filter((each) => !restoring.includes(each));
  const volumes = await context.exclusively(repository.access.url, async () => {
    const copied: SavedVolume[] = [];
    try {
      progress(namespace, `checking the repository of namespace ${namespace}`);
      await target.prepareVolumes(namespace);
      for (const group of sharingPods(context.dependencies.cache, ready))
        copied.push(
          ...((await copyGroup(run, namespace, group).catch((error: unknown) => fail(namesOf(group), error))) ?? []),
        );
      // The part that was written would keep the target full.
      if (failed.some(({ reason }) => reason.includes(' is full: ')))
        await repository.remove([]).catch(() => undefined);
      // A node may have written to a directory that only has the same name as the target.
      const snapshots = copied.length === 0 ? [] : await repository.snapshots();
      return copied.flatMap((volume) => {
        const found = snapshots.find(({ id }) => id.startsWith(volume.snapshot));
        if (found === undefined)
          fail([volume.claim], `the copy of node ${volume.node} is not in the target${target.sharingAdvice}`);
        return found === undefined ? [] : [{ ...volume, snapshot: found.id }];
      });
    } catch (error) {
      fail(
        namesOf(ready).filter((name) => !failed.some(({ claim }) => claim === name)),
        error,
      );
      return [];
    } finally {
      progress(namespace, undefined);
    }
  });
  return { volumes, failed };
}

async function copyGroup(
  { context, progress, signal, tags, target }: VolumeBackupRun,
  namespace: string,
  group: readonly LocalClaim[],
): Promise<readonly SavedVolume[]> {
  const { cache, runOnNode } = context.dependencies;
  const node = group[0]?.nodeName ?? '';
  const volumes = group.map(({ claim, directory }) => ({ claim: claim.metadata.name, directory }));
  const title = volumes.map(({ claim }) => `${namespace}/${claim}`).join(', ');
  const task = { kind: 'backup', repository: target.nodeAccess(namespace), namespace, tags, volumes } as const;
  progress(namespace, title);
  const copies = (await runOnNode(node, task, signal, (text) => progress(namespace, `${title}: ${text}`)).catch(
    (error: unknown) => {
      const isUnshared = messageOf(error).includes('there is no repository');
      throw isUnshared ? new Error(`${messageOf(error)}${target.sharingAdvice}`) : error;
    },
  )) as readonly CopiedVolume[];
  return group.map(({ claim, directory }, index) => {
    const now = localClaim(cache, claim);
    if (now?.nodeName !== node || now.directory !== directory || awaitsRestore(now.volume))
      throw new Error('the volume was moved, restored or deleted during the copy');
    const { bytes, files, snapshot = '' } = copies[index] ?? {};
    if (!/^[\da-f]{8,64}$/.test(snapshot)) throw new Error(`node ${node} reported no snapshot`);
    const { name, uid } = claim.metadata;
    return {
      namespace,
      claim: name,
      claimUid: uid,
      node,
      directory,
      snapshot,
      files: Number(files),
      bytes: Number(bytes),
    };
  });
}
