import { finished } from 'node:stream/promises';
import { isSharedImage, resources } from '@berth/api';
import { imageRecordKey, imageUses, type LoadedImage } from '@berth/api/images';
import { failureText } from '@berth/world';
import { type ReadImageBackup, withArchive } from '../images/agent-images.ts';
import type { Manifest, MissingImage, SavedImage } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';

// Each image is a snapshot in the repository of its namespace, with the tag `image=ID` and the output of `docker save`.
const archiveFile = 'image.tar';
/** A message names this many missing images, and counts the others. */
const namedMax = 3;
/** An upgrade restarts one agent after another, and can interrupt the transfer from each of them. */
const attemptsMax = 3;

/** A name that the saved objects use, once for each of its records. */
export interface UsedImage extends Omit<MissingImage, 'reason'> {
  readonly record?: LoadedImage;
}

interface ImageWork {
  readonly context: BackupContext;
  readonly target: OpenedTarget;
  readonly signal: AbortSignal;
}

type ImageResults = Pick<Manifest, 'images' | 'missingImages'>;

export function usedImages(
  { dependencies: { cache } }: BackupContext,
  namespace: string,
  uid: string,
): readonly UsedImage[] {
  const own = cache
    .of(resources.loadedImages)
    .list()
    .filter(({ spec }) => spec.namespaceUid === uid || isSharedImage(spec.image));
  const records = Map.groupBy(own, ({ spec }) => spec.image);
  return [...imageUses(namespace, (kind) => cache.of(kind).list(namespace))].flatMap(
    ([image, { usedBy }]): readonly UsedImage[] =>
      records.get(image)?.map((record) => ({ namespace, image, record, isRequired: usedBy === 'Workload' })) ??
      (isSharedImage(image) ? [] : [{ namespace, image, isRequired: false }]),
  );
}

export function missingImages(used: readonly UsedImage[], reason: string): readonly MissingImage[] {
  return used.map(({ record: _record, ...image }) => ({ ...image, reason }));
}

/** Streams the images from the nodes into the target, except those that another backup in it has. */
export async function storeImages(work: ImageWork, used: readonly UsedImage[]): Promise<ImageResults> {
  if (used.length === 0) return {};
  const { context, signal, target } = work;
  const entries = await context.exclusively(target.catalog.access.url, () => target.entries());
  // Nodes can write to the repository of a namespace, so only a snapshot that the catalog names is trusted.
  const trusted = new Set(entries.flatMap(({ images = [] }) => images));
  const images: SavedImage[] = [];
  const missing: MissingImage[] = [];
  for (const [namespace, own] of Map.groupBy(used, (each) => each.namespace)) {
    const repository = target.volumes(namespace);
    const open = async (): Promise<Map<string | undefined, string>> => {
      await target.prepareVolumes(namespace);
      const snapshots = (await repository.snapshots()).filter(({ id }) => trusted.has(id));
      return new Map(snapshots.map(({ id, tags }) => [tags['image'], id]));
    };
    let opening: ReturnType<typeof open> | undefined;
    const store = async ({ record }: UsedImage): Promise<void> => {
      if (record === undefined) throw new Error('no node has reported it');
      const { spec } = record;
      opening ??= open();
      const stored = await opening;
      const snapshot = stored.get(spec.contentId) ?? (await upload(work, namespace, record));
      stored.set(spec.contentId, snapshot);
      images.push({ namespace, spec, snapshot });
    };
    for (const image of own)
      await context
        .exclusively(repository.access.url, () => store(image))
        .catch((error: unknown) => {
          signal.throwIfAborted();
          missing.push(...missingImages([image], failureText(error)));
        });
  }
  return { images, missingImages: missing };
}

async function upload({ context, signal, target }: ImageWork, namespace: string, saved: LoadedImage): Promise<string> {
  const { dependencies } = context;
  const { contentId } = saved.spec;
  const repository = target.volumes(namespace);
  await repository.untilWritable(() => undefined);
  // The copies may have moved while the volumes were backed up.
  const present = dependencies.cache.of(resources.loadedImages).get(imageRecordKey(saved.spec));
  const image = present?.spec.contentId === contentId ? present : saved;
  const transfer = (attempt: number): Promise<string> =>
    withArchive(dependencies, image, signal, imageBackupReader(context), (archive) =>
      repository.backupStream(archive, archiveFile, `image=${contentId}`),
    ).catch((error: unknown) =>
      attempt < attemptsMax && !signal.aborted ? transfer(attempt + 1) : Promise.reject(error),
    );
  const prefix = await transfer(1);
  const found = (await repository.snapshots()).find(({ id }) => id.startsWith(prefix));
  if (found === undefined) throw new Error(`its snapshot ${prefix} is not in the target`);
  return found.id;
}

export function imageBackupReader(context: BackupContext): ReadImageBackup {
  return ({ namespace, snapshot, target }, signal) =>
    context
      .open(findTarget(context.dependencies.cache, target), signal)
      .volumes(namespace)
      .readStream(snapshot, archiveFile);
}

/** One entry for each stored archive. The names of one build, such as those of a stack's services, share theirs. */
export function distinctImages({ images = [] }: ImageResults): readonly SavedImage[] {
  return [...Map.groupBy(images, ({ snapshot }) => snapshot).values()].flatMap((names) => names.slice(0, 1));
}

/** Reads the whole archive, which makes restic compare it with its checksums. */
export function verifyImage({ context, target }: ImageWork, { namespace, snapshot }: SavedImage): Promise<void> {
  const repository = target.volumes(namespace);
  return context.exclusively(repository.access.url, () =>
    finished(repository.readStream(snapshot, archiveFile).resume()),
  );
}

export function lacksImages({ missingImages: missing = [] }: ImageResults): boolean {
  return missing.some(({ isRequired }) => isRequired);
}

export function missingImageText({ image, reason }: MissingImage): string {
  return `image ${image} is not in the backup: ${reason}`;
}

/** Continues the description of what a backup has stored. */
export function imagesText(results: ImageResults): string {
  const { length } = distinctImages(results);
  const { missingImages: missing = [] } = results;
  const named = missing.toSorted((a, b) => Number(b.isRequired) - Number(a.isRequired)).slice(0, namedMax);
  return [
    length === 0 ? '' : `, with ${length} ${length === 1 ? 'image' : 'images'}`,
    ...named.map(missingImageText),
    ...(missing.length > namedMax ? [`${missing.length - namedMax} more images are missing`] : []),
  ].join('; ');
}
