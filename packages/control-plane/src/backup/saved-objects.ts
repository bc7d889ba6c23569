import { cp, mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type ApiObject, isCopyNamespace, resources } from '@berth/api';
import type { Backup, BackupVolume, WorkloadMount } from '@berth/api/backup';
import { isOwnedByCopy } from '@berth/api/stack';
import { expectedVolumes } from '@berth/controllers';
import { contentDirectory, contentFiles, type Manifest, type SavedObjects } from './backup-catalog.ts';
import type { BackupContext, BackupDependencies } from './backup-context.ts';
import { type UsedImage, usedImages } from './backup-images.ts';
import { presentMounts } from './backup-omissions.ts';
import { withStatusSignature } from './saved-status.ts';

/** The objects of a running backup, in a temporary directory of the leader. */
export interface ObjectFiles extends AsyncDisposable {
  readonly directory: string;
  readonly namespaces: Manifest['namespaces'];
  /** The claims among the objects whose data belongs in the backup. */
  readonly volumes: readonly BackupVolume[];
  readonly mounts: readonly WorkloadMount[];
  readonly images: readonly UsedImage[];
}

export async function saveObjects(context: BackupContext, { metadata, spec }: Backup): Promise<ObjectFiles> {
  const { dependencies } = context;
  await using cleanup = new AsyncDisposableStack();
  const directory = join(cleanup.use(await context.temporaryDirectory()).path, contentDirectory);
  await mkdir(directory);
  if (spec.scope === 'Cluster') await saveCluster(dependencies, directory);
  const namespaces: Record<string, string> = {};
  const volumes: BackupVolume[] = [];
  const mounts: WorkloadMount[] = [];
  const images: UsedImage[] = [];
  for (const namespace of dependencies.cache.of(resources.namespaces).list()) {
    const { name, uid } = namespace.metadata;
    if (isCopyNamespace(namespace) || (spec.scope !== 'Cluster' && name !== metadata.namespace)) continue;
    namespaces[name] = uid;
    const expected = expectedVolumes(dependencies.cache, name);
    const uids = new Set(expected.map(({ claimUid }) => claimUid));
    const objects = objectsIn(dependencies, name).map((each) =>
      uids.has(each.metadata.uid ?? '') ? withoutDeletion(each) : each,
    );
    volumes.push(...expected);
    mounts.push(...presentMounts(dependencies.cache, name));
    images.push(...usedImages(context, name, uid));
    await writeJson(
      join(directory, contentFiles.objects(name)),
      await withStatusSignature(dependencies, { namespace, objects }),
    );
  }
  const kept = cleanup.move();
  return { directory, namespaces, volumes, mounts, images, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}

/** A claim whose data is in a backup is restored, also if it was being deleted. */
export function withoutDeletion<T extends ApiObject>(claim: T): T {
  const { deletionGracePeriodSeconds: _seconds, deletionTimestamp: _time, ...metadata } = claim.metadata;
  return { ...claim, metadata };
}

/** The keys are copied after the state, so that they include every key that it needs. */
async function saveCluster({ dataDir, saveState }: BackupDependencies, directory: string): Promise<void> {
  await saveState?.(join(directory, contentFiles.state));
  const isShared = (path: string): boolean => !/^(?:server|admin)[.-]/.test(basename(path));
  await cp(join(dataDir, 'pki'), join(directory, contentFiles.keys), { recursive: true, filter: isShared });
}

function objectsIn({ cache, registry }: BackupDependencies, namespace: string): SavedObjects['objects'] {
  const names = new Set(
    registry.kinds.all
      .filter(({ namespaced, verbs }) => namespaced && verbs.includes('watch'))
      .map(({ resource }) => resource),
  );
  return [...new Set([...names].map((resource) => registry.kinds.of(resource)))]
    .filter(
      ({ resource }) =>
        ![
          resources.events,
          resources.backups,
          resources.loadedImages,
          resources.stackCopies,
          resources.stackMoves,
        ].some((kind) => kind.resource === resource),
    )
    .flatMap(({ apiVersion, kind, resource }) =>
      cache
        .of(resource)
        .list(namespace)
        .filter((object) => !isOwnedByCopy(object))
        .map((object) => ({ ...object, apiVersion, kind })),
    );
}

export async function writeJson(path: string, value: Manifest | SavedObjects): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, JSON.stringify(value), { mode: 0o600 });
}
