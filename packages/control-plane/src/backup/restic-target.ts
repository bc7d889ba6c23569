import { given, type Stored, unreachable } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { firstBatch, type TargetResult, type TargetTask, verificationBatch } from '@berth/controllers';
import { messageOf } from '@berth/world';
import { readManifest, type SavedImage } from './backup-catalog.ts';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { expireBackups, openWithRoom } from './backup-expiry.ts';
import { distinctImages, verifyImage } from './backup-images.ts';
import { type BackupWork, recordedResults, storeBackup } from './backup-storage.ts';
import { verifyObjects } from './backup-verification.ts';
import { findWritableTarget } from './opened-target.ts';
import { type ObjectFiles, saveObjects } from './saved-objects.ts';
import type { TargetPort } from './target-task-runner.ts';

/** Carries out the leader's tasks of one backup with restic. */
export class ResticTarget implements TargetPort {
  readonly #context: BackupContext;
  readonly #writer: ObjectWriter;
  #files: ObjectFiles | undefined;

  constructor(context: BackupContext, writer: ObjectWriter) {
    this.#context = context;
    this.#writer = writer;
  }

  async run(backup: Stored<Backup>, task: TargetTask, signal: AbortSignal): Promise<TargetResult> {
    const context = this.#context;
    const object = findWritableTarget(context.dependencies.cache, backup);
    const target = context.open(object, signal);
    const work = { context, writer: this.#writer, backup, target, signal };
    if (task.kind === 'open') return firstBatch(context.dependencies.cache, (await this.#open(work)).volumes);
    // A new leader may see another directory under the name of the target.
    if (this.#files === undefined) await target.open(object.spec.repositoryId, { mayCreate: false });
    switch (task.kind) {
      case 'interim':
      case 'store':
        return await storeBackup(work, this.#files ?? (await this.#open(work)));
      case 'prepare':
        await context.exclusively(target.volumes(task.namespace).access.url, () =>
          target.prepareVolumes(task.namespace),
        );
        return {};
      case 'verify':
        return await verify(work);
      case 'expire':
        return given({ warning: await expireBackups(work) });
      default:
        return unreachable(task);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#files?.[Symbol.asyncDispose]();
  }

  async #open(work: BackupWork): Promise<ObjectFiles> {
    await openWithRoom(work);
    const files = await saveObjects(this.#context, work.backup);
    await using _earlier = this.#files;
    this.#files = files;
    return files;
  }
}

async function verify(work: BackupWork): Promise<TargetResult> {
  const { batches } = work.backup.status ?? {};
  const { unverifiedClaims = 0 } = batches ?? {};
  if (unverifiedClaims === 0)
    for (const image of await work.context.exclusively(work.target.catalog.access.url, () => verifyOwnObjects(work)))
      await verifyImage(work, image).catch((cause: unknown) => {
        throw new Error(`image ${image.spec.image}: ${messageOf(cause)}`, { cause });
      });
  if (batches === undefined) return {};
  const stored = (await recordedResults(work)).filter(({ state }) => state === 'Stored');
  if (stored.length < unverifiedClaims) throw new Error('the backup is no longer in the target');
  return verificationBatch(stored, batches);
}

/** Returns the images that remain to be verified. */
async function verifyOwnObjects({ backup, context, target }: BackupWork): Promise<readonly SavedImage[]> {
  const entry = (await target.entries()).find(({ uid }) => uid === backup.metadata.uid);
  if (entry === undefined) throw new Error('the backup is no longer in the target');
  await verifyObjects({ context, entry, target });
  return entry.images?.length ? distinctImages(await readManifest(target.catalog, entry)) : [];
}
