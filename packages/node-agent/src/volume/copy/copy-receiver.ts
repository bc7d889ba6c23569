import type { CopyTask, RemovalTask } from '@berth/api';
import type { ChannelEnd } from '@berth/wire';
import { messageOf, type Timers } from '@berth/world';
import type { TaskContext } from '../../concurrency/task-runner.ts';
import type { HostCommands } from '../../host/host-commands.ts';
import type { Log } from '../../logging/log.ts';
import type { DirectoryQuota } from '../directory-quota.ts';
import { listNames, makeDirectory } from '../files/agent-files.ts';
import type { VolumeAccess } from '../files/volume-operations.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { type RemovalPorts, removeVolumeData } from '../records/data-removal.ts';
import { readRecord } from '../records/directory-records.ts';
import type { SpaceGrant, SpaceRequest, VolumeSpace } from '../space/volume-space.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import {
  beginOverwrite,
  type CopyResult,
  checkedPath,
  copyRecordsPath,
  type FinishedCopy,
  finishedCopy,
  podsMounting,
  recordFinished,
} from './copy-records.ts';
import type { CaptureDescription } from './refresh-captures.ts';
import { cloneFiles, flush, type PassOptions, type PassResult, receiveVolume, updatesSparseFiles } from './rsync.ts';

/** A comparison that still finds differences after this many passes fails. */
const verificationsMax = 3;
/** A standby copy is accepted after this many passes, although files keep changing. */
const standbyPassesMax = 3;
/**
 * A write through a memory mapping changes no file time while its page is dirty, which lasts about 30 s. A file that was
 * written within this time before a capture may therefore differ in the next one, although its time is the same.
 */
const dirtySeconds = 60;
const removalRetryMs = 2_000;

export interface SourceRequest {
  readonly volume: string;
  readonly taskId: string;
  /** Asks for this volume alone at one instant. Only for servers and agents that ignore `capture`. */
  readonly isPaused?: boolean;
  /** Reads the capture of the task's refresh, and says whether another pass will read it too. */
  readonly capture?: 'more' | 'last';
}

type PassSource = Pick<SourceRequest, 'capture' | 'isPaused'>;
type Pass = (kind: PassOptions['kind'], source?: PassSource) => Promise<PassResult>;

export interface CopyReceiverOptions {
  readonly commands: Pick<HostCommands, 'readMountTable' | 'runOnHost' | 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly disk: Pick<VolumeDisk, 'forgetClaim' | 'mark' | 'require'>;
  readonly access: VolumeAccess;
  readonly quota: Pick<DirectoryQuota, 'limit'>;
  readonly space: Pick<VolumeSpace, 'measure' | 'write'>;
  /** Connects to the volume's node. Rejects unless the task is the volume's current one. */
  connect(request: SourceRequest, signal: AbortSignal): Promise<ChannelEnd>;
  readonly timers: Timers;
  readonly log: Log;
}

/** The files that a task finds in its directory, or clones into it. */
interface EarlierFiles {
  readonly capturedMs: number | undefined;
  readonly clonedFrom?: string | undefined;
}

/** A file that changed while it was read can have the right size and time, and the wrong content. */
function isReliable(task: CopyTask, copy: FinishedCopy | undefined): boolean {
  return copy?.isTrusted === true && (copy.result.isConsistent || task.pauseSeconds === undefined);
}

/** The size of a volume is known only on its own node, so a copy has no estimate. */
export function copySpaceRequest(task: CopyTask, path: string): Omit<SpaceRequest, 'discard' | 'signal'> {
  const { mode, namespace, refresh } = task;
  return {
    title: mode === 'standby' ? 'the standby copy' : 'the moved volume',
    path,
    turn: { namespace, kind: mode === 'standby' ? 'standby' : 'move', group: refresh?.id },
    isUrgent: mode === 'final',
    isResumable: true,
    retryKey: path,
  };
}

/** Writes and removes this node's copies of volumes. */
export class CopyReceiver {
  readonly #options: CopyReceiverOptions;

  constructor(options: CopyReceiverOptions) {
    this.#options = options;
  }

  /** Resolves when the copy is complete and on disk. */
  async copy(task: CopyTask, context: TaskContext): Promise<CopyResult> {
    const { commands, directories } = this.#options;
    const path = checkedPath(directories, task.directory);
    // An earlier process has reported this result, so a server may already count on the copy.
    const previous = await finishedCopy(directories, task.directory);
    if (previous?.taskId === context.id) return previous.result;
    const isNew = (await listNames(directories.own(path))).length === 0;
    const comparison = task.mode !== 'standby' || isReliable(task, previous) || isNew ? 'update' : 'verify';
    const basis = isNew && task.basis !== undefined ? await this.#basis(task, task.basis) : undefined;
    const request = { ...copySpaceRequest(task, path), discard: () => this.#discard(task), signal: context.signal };
    const result = await this.#options.space.write(request, (grant) =>
      this.#passes(task, { ...context, ...grant }, comparison, basis ?? { capturedMs: previous?.result.capturedMs }),
    );
    await flush(commands, path, context.signal);
    await recordFinished(directories, task.directory, context.id, result);
    return result;
  }

  async #basis(task: CopyTask, directory: string): Promise<EarlierFiles | undefined> {
    const { directories } = this.#options;
    const [clonedFrom, copy] = [checkedPath(directories, directory), await finishedCopy(directories, directory)];
    return isReliable(task, copy) ? { clonedFrom, capturedMs: copy?.result.capturedMs } : undefined;
  }

  /** A copy that was refused before its first pass can still be complete. */
  async #discard({ directory }: CopyTask): Promise<void> {
    if ((await readRecord(this.#options.directories, directory))?.state === 'incomplete')
      await this.#remove({ kind: 'remove', directory, wasValid: false });
  }

  async #passes(
    task: CopyTask,
    context: TaskContext & SpaceGrant,
    comparison: 'update' | 'verify',
    { capturedMs, clonedFrom }: EarlierFiles,
  ): Promise<CopyResult> {
    const isSparse = await updatesSparseFiles(this.#options.commands);
    let started = 0;
    let createdBytes = 0;
    const pass: Pass = (kind, source = {}) => {
      const isFirst = started++ === 0;
      const recheckSince =
        isFirst && capturedMs !== undefined ? Math.floor(capturedMs / 1_000) - dirtySeconds : undefined;
      const progress: TaskContext['progress'] = (current) => {
        if (kind === 'create') createdBytes = current.bytes;
        // The pass after `create` usually has little left to send, and should not show less than was copied.
        if (kind === 'verify' || current.bytes >= createdBytes) context.progress(current);
      };
      return this.#pass(task, { ...context, progress }, source, {
        clonedFrom,
        kind,
        isFirst,
        isSparse: isSparse || kind === 'create',
        recheckSince,
        checkSpace: context.check,
      });
    };
    const isCaptured = task.pauseSeconds !== undefined && task.refresh !== undefined;
    // With an old rsync, at least new files keep their holes.
    if (!isSparse) await pass('create', isCaptured ? { capture: 'more' } : {});
    let last = await pass(comparison, isCaptured ? { capture: 'last' } : {});
    // Files that change meanwhile can fail to be read. The final copy gets them.
    if (task.mode === 'first') return { isConsistent: false };
    if (task.mode === 'standby') return await this.#standbyResult(task, last, pass);
    for (let passes = 0; passes < verificationsMax; passes += 1) {
      last = await pass('verify');
      if (last.changes === 0) return { isConsistent: true };
    }
    throw new Error(last.failure ?? `${last.changes} files still differ after ${verificationsMax} comparisons`);
  }

  async #standbyResult(task: CopyTask, first: PassResult, pass: Pass): Promise<CopyResult> {
    const { isLive, ...captured } = JSON.parse(first.description ?? '{}') as Partial<CaptureDescription>;
    let last = first;
    if (isLive !== false) {
      for (let passes = 1; passes < standbyPassesMax && last.changes > 0; passes += 1) last = await pass('update');
      // If several volumes could not be captured, the reason for that is the result.
      if (last.changes === 0 && (isLive === undefined || task.refresh?.directories.length === 1))
        return { isConsistent: true };
    }
    if (first.description === undefined && task.pauseSeconds !== undefined) {
      const paused = await pass('update', { isPaused: true }).catch((error: unknown) => {
        this.#options.log.warn(
          { volume: task.volume, error: messageOf(error) },
          'cannot copy a volume with its containers paused',
        );
      });
      if (paused !== undefined && paused.failure === undefined) return { isConsistent: true };
      last = await pass('update');
    }
    if (last.failure !== undefined) throw new Error(last.failure);
    return { isConsistent: false, ...captured };
  }

  async #pass(
    task: CopyTask,
    { id, progress, signal }: TaskContext,
    source: PassSource,
    { clonedFrom, ...how }: Omit<PassOptions, 'progress' | 'signal'> & Pick<EarlierFiles, 'clonedFrom'>,
  ): Promise<PassResult> {
    const { commands, connect, directories } = this.#options;
    // Connects before it changes anything: the server rejects a task that is outdated.
    const peer = await connect({ volume: task.volume, taskId: id, ...source }, signal);
    try {
      if (how.isFirst) await this.#prepare(task);
      const disk = await this.#options.space.measure();
      const place = {
        commands,
        path: directories.persistentVolume(task.directory),
        mountPoint: copyRecordsPath(directories),
        // A volume can outgrow its claim, but not the used space of its disk.
        sizeBytes: Math.max(task.sizeBytes, disk.totalBytes - disk.freeBytes),
        timers: this.#options.timers,
      };
      if (how.isFirst && clonedFrom !== undefined) await cloneFiles(commands, clonedFrom, place.path, signal);
      return await receiveVolume(place, peer, { ...how, progress, signal });
    } finally {
      peer.destroy();
    }
  }

  async #prepare({ directory, knownMs, sizeBytes }: CopyTask): Promise<void> {
    const { directories, disk, quota } = this.#options;
    const path = directories.persistentVolume(directory);
    await disk.require();
    await disk.mark();
    await beginOverwrite(directories, directory, knownMs);
    await makeDirectory(directories.own(path), 0o700);
    await quota.limit(path, sizeBytes);
  }

  /** Retries until the directory is gone or the task is withdrawn. */
  async remove(task: RemovalTask, { signal }: TaskContext): Promise<void> {
    const { log, timers } = this.#options;
    for (;;) {
      try {
        return await this.#remove(task);
      } catch (error) {
        log.warn(
          { directory: task.directory, error: messageOf(error) },
          'the copy of a volume could not be removed yet',
        );
        await timers.sleep(removalRetryMs, signal);
      }
    }
  }

  async #remove({ directory, knownMs, wasValid }: RemovalTask): Promise<void> {
    const { access, commands, directories, disk, log } = this.#options;
    const path = checkedPath(directories, directory);
    await disk.require();
    const [uid] = wasValid ? await podsMounting(commands, directories, directory) : [];
    if (uid !== undefined) throw new Error(`it is still mounted for the pod with the UID ${uid}`);
    const ports: RemovalPorts = { directories, removeTree: (tree) => access.run('remove', tree) };
    if (!(await removeVolumeData(ports, directory, wasValid ? 'moved' : 'discarded', { knownMs })))
      return log.warn({ path }, 'a copy is kept, because pods have used it or it is newer than the stored state');
    await disk.forgetClaim(directory);
    log.info({ path }, 'the copy of a volume was removed');
  }
}
