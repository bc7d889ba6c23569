// Sends the log of one part to one backup target, with a base if no backup belongs to it.
import { join } from 'node:path';
import { type ArchiveTarget, type LogOrigin, type LogUpload, logTag } from '@berth/api/archive';
import type { LogBase } from '@berth/api/databases';
import { type Repository, ResticError } from '@berth/restic';
import { baseDataName } from './base-copy.ts';
import { type Base, type Batch, currentBase, type History, type LogTip, type Upload } from './part-record.ts';
import type { PartStore } from './part-store.ts';

export interface UploadAccess extends Omit<LogOrigin, 'history'> {
  /** A base goes among the volumes, where restic stores only what the backups lack. */
  repository(name: 'log' | 'volumes', signal: AbortSignal): Pick<Repository, 'backup'>;
}

export interface UploadRequest {
  readonly store: PartStore;
  readonly target: ArchiveTarget;
  /** Called only if there is something to send. */
  access(): Promise<UploadAccess>;
  readonly signal: AbortSignal;
}

/** Without backups, the log after an older base would grow forever. */
const storedBaseAgeMsMax = 7 * 86_400_000;

function uploadOf({ uploads }: History, { id, name }: ArchiveTarget): Upload | undefined {
  return uploads[name]?.targetId === id ? uploads[name] : undefined;
}

/** The batches that the target lacks. The first upload begins at the last backup, or else at the last base. */
export function pendingBatches(history: History, target: ArchiveTarget): readonly Batch[] {
  const { backups, bases, batches, endedBecause } = history;
  const upload = uploadOf(history, target);
  if (upload !== undefined)
    return batches.filter(({ toLsn, untilMs }) => toLsn > upload.toLsn || untilMs > upload.untilMs);
  const backup = backups[target.name];
  if (backup === undefined && endedBecause !== undefined) return [];
  const fromLsn = (backup ?? bases.at(-1) ?? batches.at(-1))?.fromLsn ?? 0;
  return batches.filter(({ toLsn }) => toLsn >= fromLsn);
}

/** The newest backup or base that the uploaded log continues. */
function storedBase(history: History, target: ArchiveTarget): LogBase | undefined {
  const upload = uploadOf(history, target);
  return [history.backups[target.name], upload?.base]
    .flatMap((base) => (base !== undefined && upload !== undefined && base.fromLsn >= upload.fromLsn ? base : []))
    .toSorted((a, b) => a.endMs - b.endMs)
    .at(-1);
}

export function pendingBase(history: History, target: ArchiveTarget, nowMs: number): Base | undefined {
  const [upload, stored] = [uploadOf(history, target), storedBase(history, target)];
  const base = currentBase(history);
  if (upload === undefined || base === undefined || base.fromLsn < upload.fromLsn) return undefined;
  if (stored === undefined) return base;
  return nowMs - stored.endMs > storedBaseAgeMsMax && base.endMs > stored.endMs ? base : undefined;
}

/** `tip` may be ahead of the history's own. */
export function uploadState(history: History, target: ArchiveTarget, tip: LogTip): LogUpload {
  const [upload, base] = [uploadOf(history, target), storedBase(history, target)];
  if (upload === undefined) return { target: target.name };
  const untilMs = upload.toLsn === tip.lsn ? tip.untilMs : upload.untilMs;
  const isUsable = base !== undefined && upload.toLsn >= base.endLsn;
  return { target: target.name, storedMs: upload.untilMs, ...(isUsable && { untilMs }) };
}

export function withBatch(history: History, target: ArchiveTarget, { fromLsn, toLsn, untilMs }: Batch): History {
  const before = uploadOf(history, target);
  // After a hole, the earlier log leads nowhere.
  const start = before !== undefined && fromLsn <= before.toLsn ? before : { targetId: target.id, fromLsn };
  return { ...history, uploads: { ...history.uploads, [target.name]: { ...start, toLsn, untilMs } } };
}

/** Stores one batch, of the newest history that has any. Resolves with false if there was none. */
export async function uploadBatch({ access, signal, store, target }: UploadRequest): Promise<boolean> {
  const history = store.record.histories.findLast((each) => pendingBatches(each, target).length > 0);
  const [batch] = history === undefined ? [] : pendingBatches(history, target);
  if (history === undefined || batch === undefined) return false;
  const { directory, fromLsn, toLsn, untilMs } = batch;
  await store.read([directory], signal, async (own) => {
    const { epoch, namespaceUid, repository } = await access();
    const tags = [logTag({ history: history.identity, namespaceUid, epoch, fromLsn, toLsn, untilMs })];
    try {
      await repository('log', own).backup(store.hostPath(directory), { tags });
    } catch (error) {
      // The leader creates the repository and then adds the nodes' password, while the node already tries.
      const isEarly = error instanceof ResticError && ['no-repository', 'wrong-password'].includes(error.failure);
      if (!isEarly || store.record.histories.some((each) => uploadOf(each, target))) throw error;
      throw new Error('the repository for the log has not been created yet');
    }
  });
  await store.changeHistory(history.identity.id, (current) => withBatch(current, target, batch));
  return true;
}

export async function uploadBase(
  { access, signal, store, target }: UploadRequest,
  history: History,
  base: Base,
): Promise<void> {
  const { bytes, directory, endLsn, endMs, fromLsn } = base;
  await store.read([directory], signal, async (own) => {
    const { epoch, namespaceUid, repository } = await access();
    const tags = [logTag({ history: history.identity, namespaceUid, epoch, fromLsn, endLsn, endMs, bytes })];
    await repository('volumes', own).backup(join(store.hostPath(directory), baseDataName), { tags });
  });
  await store.changeHistory(history.identity.id, (current) => {
    const upload = uploadOf(current, target);
    if (upload === undefined) return current;
    return {
      ...current,
      uploads: { ...current.uploads, [target.name]: { ...upload, base: { fromLsn, endLsn, endMs } } },
    };
  });
}
