import type { CopyTask, RemovalTask } from '@berth/api';
import { type ChannelEnd, channel } from '@berth/wire';
import { type Clock, messageOf, type Timers } from '@berth/world';
import type { TaskContext } from '../../concurrency/task-runner.ts';
import type { HostCommands } from '../../host/host-commands.ts';
import type { Log } from '../../logging/log.ts';
import { fullCheckMs } from '../capture/prepared-trees.ts';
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
import type { BasisStep } from './move-bases.ts';
import { MoveChanges } from './move-changes.ts';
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
  readonly basis?: BasisStep;
}

interface PassSource extends Pick<SourceRequest, 'basis' | 'capture' | 'isPaused'>, Pick<PassOptions, 'list'> {
  /** Called with the ID of the source's basis, before any data. The pass fails if it throws. */
  readonly onBasis?: (id: string | undefined) => void;
  /** Receives the files instead of the copy. */
  readonly into?: string;
}

type Pass = (kind: PassOptions['kind'], source?: PassSource) => Promise<PassResult>;

/** The copy of a move was compared with this basis. Files that it has written since `sinceMs` are in doubt. */
interface ComparedCopy {
  readonly basisId: string | undefined;
  readonly sinceMs: number;
}

function sameBasis({ basisId }: ComparedCopy): (id: string | undefined) => void {
  return (id) => {
    if (id !== basisId) throw new Error('the source no longer has the state with which the copy was compared');
  };
}

export interface CopyReceiverOptions {
  readonly commands: Pick<HostCommands, 'readMountTable' | 'runOnHost' | 'startMonitor' | 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly disk: Pick<VolumeDisk, 'forgetClaim' | 'mark' | 'require'>;
  readonly access: VolumeAccess;
  readonly quota: Pick<DirectoryQuota, 'limit'>;
  readonly space: Pick<VolumeSpace, 'measure' | 'write'>;
  /** Connects to the volume's node. Rejects unless the task is the volume's current one. */
  connect(request: SourceRequest, signal: AbortSignal): Promise<ChannelEnd>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Log;
}

/** The files that a task finds in its directory, or clones into it. */
interface EarlierFiles {
  readonly capturedMs: number | undefined;
  readonly checkedMs: number | undefined;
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
  /** By directory. Only the next task may rely on an entry. */
  readonly #compared = new Map<string, ComparedCopy>();

  constructor(options: CopyReceiverOptions) {
    this.#options = options;
  }

  /** Resolves when the copy is complete and on disk. */
  async copy(task: CopyTask, context: TaskContext): Promise<CopyResult> {
    const { clock, commands, directories } = this.#options;
    const path = checkedPath(directories, task.directory);
    // An earlier process has reported this result, so a server may already count on the copy.
    const previous = await finishedCopy(directories, task.directory);
    if (previous?.taskId === context.id) return previous.result;
    const isNew = (await listNames(directories.own(path))).length === 0;
    const basis = isNew && task.basis !== undefined ? await this.#basis(task, task.basis) : undefined;
    const earlier = basis ?? { capturedMs: previous?.result.capturedMs, checkedMs: previous?.checkedMs };
    const [startMs, isEmpty] = [clock.wallMs(), isNew && basis === undefined];
    const isChecked = Math.abs(startMs - (earlier.checkedMs ?? 0)) < fullCheckMs;
    const isTrusted = isEmpty || (isChecked && (isNew || isReliable(task, previous)));
    const comparison = task.mode !== 'standby' || isTrusted ? 'update' : 'verify';
    const request = { ...copySpaceRequest(task, path), discard: () => this.#discard(task), signal: context.signal };
    const result = await this.#options.space.write(request, (grant) =>
      this.#passes(task, { ...context, ...grant }, comparison, earlier),
    );
    await flush(commands, path, context.signal);
    const checkedMs = isEmpty || comparison === 'verify' ? startMs : earlier.checkedMs;
    await recordFinished(directories, task.directory, context.id, { result, checkedMs });
    return result;
  }

  async #basis(task: CopyTask, directory: string): Promise<EarlierFiles | undefined> {
    const { directories } = this.#options;
    const [clonedFrom, copy] = [checkedPath(directories, directory), await finishedCopy(directories, directory)];
    return isReliable(task, copy)
      ? { clonedFrom, capturedMs: copy?.result.capturedMs, checkedMs: copy?.checkedMs }
      : undefined;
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
    const compared = this.#compared.get(task.directory);
    this.#compared.delete(task.directory);
    let started = 0;
    let createdBytes = 0;
    const pass: Pass = (kind, source = {}) => {
      const isFirst = source.into === undefined && started++ === 0;
      const recheckSince =
        isFirst && capturedMs !== undefined ? Math.floor(capturedMs / 1_000) - dirtySeconds : undefined;
      const progress: TaskContext['progress'] = (current) => {
        if (source.basis !== undefined) return;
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
    const create = async () => isSparse || (await pass('create', isCaptured ? { capture: 'more' } : {}));
    // After any failure of a shorter way, the final copy compares all files.
    const giveUp = (error: unknown): false => {
      context.signal.throwIfAborted();
      this.#options.log.info(
        { volume: task.volume, reason: messageOf(error) },
        'the move compares all files after the stop',
      );
      return false;
    };
    if (task.mode === 'final' && compared !== undefined)
      if (await this.#applyChanges(task, compared, { create, pass, signal: context.signal }).catch(giveUp))
        return { isConsistent: true };
    await create();
    const last = await pass(comparison, isCaptured ? { capture: 'last' } : {});
    if (task.mode === 'standby') return await this.#standbyResult(task, last, pass);
    // Files that change meanwhile can fail to be read. The final copy gets them.
    if (task.mode === 'first') await this.#compareEarly(task, pass).catch(giveUp);
    else await untilEqual(() => pass('verify'));
    return { isConsistent: task.mode === 'final' };
  }

  /** Compares the checksums of all files while the pods run. */
  async #compareEarly({ directory }: CopyTask, pass: Pass): Promise<void> {
    let basisId: string | undefined;
    const onBasis = (id: string | undefined): void => {
      if (id === undefined) throw new Error('the source or a server runs an earlier release');
      basisId = id;
    };
    await pass('update', { basis: 'begin', onBasis });
    const compared = { basisId, sinceMs: this.#options.clock.wallMs() };
    const { failure } = await pass('verify', { basis: 'verify', onBasis: sameBasis(compared) });
    if (failure !== undefined) throw new Error(failure);
    this.#compared.set(directory, compared);
  }

  /** Every file is unchanged on both nodes since `#compareEarly`, gets its changed ranges, or is compared by checksum. */
  async #applyChanges(
    task: CopyTask,
    compared: ComparedCopy,
    { create, pass, signal }: { create(): Promise<unknown>; readonly pass: Pass; readonly signal: AbortSignal },
  ): Promise<true> {
    const onBasis = sameBasis(compared);
    const complete = ({ failure, isComplete }: PassResult): void => {
      if (!isComplete) throw new Error(failure ?? 'files have vanished');
    };
    const ports = { ...this.#removal, commands: this.#options.commands };
    await using changes = await MoveChanges.open(ports, task.directory, compared.sinceMs, signal);
    complete(await pass('update', { basis: 'changes', onBasis, into: changes.inbox }));
    await changes.applyRanges();
    await create();
    complete(await pass('resize'));
    const list = await changes.listDoubtful();
    await untilEqual(() => pass('verify-listed', { basis: 'confirm', onBasis, list }));
    return true;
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
    { into, list, onBasis, ...source }: PassSource,
    { clonedFrom, ...how }: Omit<PassOptions, 'progress' | 'signal'> & Pick<EarlierFiles, 'clonedFrom'>,
  ): Promise<PassResult> {
    const { commands, connect, directories } = this.#options;
    // Connects before it changes anything: the server rejects a task that is outdated.
    const peer = await connect({ volume: task.volume, taskId: id, ...source }, signal);
    try {
      onBasis?.(await basisIdOf(peer));
      if (how.isFirst || into !== undefined) await this.#prepare(task);
      const disk = await this.#options.space.measure();
      const place = {
        commands,
        path: into ?? directories.persistentVolume(task.directory),
        mountPoint: copyRecordsPath(directories),
        // A volume can outgrow its claim, but not the used space of its disk.
        sizeBytes: Math.max(task.sizeBytes, disk.totalBytes - disk.freeBytes),
        timers: this.#options.timers,
      };
      if (how.isFirst && clonedFrom !== undefined) await cloneFiles(commands, clonedFrom, place.path, signal);
      return await receiveVolume(place, peer, { ...how, list, progress, signal });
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
    const { commands, directories, disk, log } = this.#options;
    const path = checkedPath(directories, directory);
    await disk.require();
    const [uid] = wasValid ? await podsMounting(commands, directories, directory) : [];
    if (uid !== undefined) throw new Error(`it is still mounted for the pod with the UID ${uid}`);
    this.#compared.delete(directory);
    if (!(await removeVolumeData(this.#removal, directory, wasValid ? 'moved' : 'discarded', { knownMs })))
      return log.warn({ path }, 'a copy is kept, because pods have used it or it is newer than the stored state');
    await disk.forgetClaim(directory);
    log.info({ path }, 'the copy of a volume was removed');
  }

  get #removal(): RemovalPorts {
    const { access, directories } = this.#options;
    return { directories, removeTree: (tree) => access.run('remove', tree) };
  }
}

async function untilEqual(verify: () => Promise<PassResult>): Promise<void> {
  for (let passes = 1; ; passes += 1) {
    const { changes, failure } = await verify();
    if (changes === 0) return;
    if (passes === verificationsMax)
      throw new Error(failure ?? `${changes} files still differ after ${verificationsMax} comparisons`);
  }
}

/** Undefined if the source sends data at once. Rejects with the source's error. */
async function basisIdOf(peer: ChannelEnd): Promise<string | undefined> {
  const { value } = await peer.messages[Symbol.asyncIterator]().next();
  if (value === undefined) throw new Error('the connection to the other node was interrupted');
  if (value.channel === channel.status) throw new Error((JSON.parse(String(value.bytes)) as Error).message);
  return value.channel === channel.errorOutput ? String(value.bytes) : undefined;
}
