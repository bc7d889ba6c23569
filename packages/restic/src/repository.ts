import { hash } from 'node:crypto';
import { lstat, mkdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { PassThrough, type Readable } from 'node:stream';
import { type BackupFile, formatBytes, isVersionAtLeast, isWithin } from '@berth/api';
import { transferredBytes } from './activity-watch.ts';
import { listedFile } from './listed-file.ts';
import { ResticError, resticError, upgradeAdvice } from './restic-error.ts';
import { type Finished, type Invocation, type RepositoryAccess, type ResticHost, runRestic } from './restic-process.ts';
import type { SpaceReserve } from './space-reserve.ts';

export interface Snapshot {
  readonly id: string;
  readonly timeMs: number;
  /** The tags of the form `KEY=VALUE`. */
  readonly tags: Readonly<Record<string, string>>;
}

export interface StoredCopy {
  /** restic 0.14 reports only the beginning of the ID. */
  readonly snapshot: string;
  readonly files: number;
  readonly bytes: number;
}

interface BackupOptions {
  readonly tags: readonly string[];
  /** Others can change the directory while it is read. */
  readonly isUntrusted?: true;
  /** The snapshot has what `script` mounts at `$view`, under this name. The script must keep restic from following links. */
  readonly view?: { readonly name: string; readonly script: string };
  /** Runs at normal priority, and fails instead of waiting for the lock of another process. */
  readonly isUrgent?: boolean;
  readonly onProgress?: (text: string) => void;
}

/**
 * Makes restic see the directory through a private read-only mount that follows no symbolic link. Otherwise a pod could
 * replace a subdirectory with a link while restic walks it, and get files of the host into its backup.
 */
const confinement = (access: 'ro' | 'rw'): string => `
mount --bind "$1" "$1" && mount -o remount,bind,${access},nosymfollow "$1" &&
  findmnt -n -o VFS-OPTIONS -T "$1" | tail -n 1 | grep -q nosymfollow ||
  { echo "the volume cannot be mounted with nosymfollow, which needs Linux 5.10 and util-linux 2.37" >&2; exit 1; }`;

/** Mounts the directory `$1` at `$2`, and drops `$1`. The working directory holds on to it between check and mount. */
const withoutLinks = `
cd -P "$1" && [ "$(pwd -P)" = "$1" ] && mount --no-canonicalize --bind . "$2" ||
  { echo "$1 cannot be opened without following a symbolic link" >&2; exit 1; }
shift`;

function privateMounts(): readonly string[] {
  return ['unshare', '--mount', ...(process.geteuid?.() === 0 ? [] : ['--map-root-user'])];
}

const lockAttemptsMax = 30;
const lockRetryMs = 10_000;
const progressMs = 500;
/** A target that takes longer to return its configuration counts as unavailable. */
const openTimeoutMs = 45_000;
const waitingForLock = 'waiting for a lock on the repository';
const reading = ['--no-lock'];

/** One restic repository. Every method rejects with a `ResticError`, or with the reason of the signal. */
export class Repository {
  readonly access: RepositoryAccess;
  readonly #host: ResticHost;
  readonly #signal: AbortSignal;
  readonly #reserve: SpaceReserve | undefined;

  constructor(host: ResticHost, access: RepositoryAccess, signal: AbortSignal, reserve?: SpaceReserve) {
    this.#reserve = reserve;
    this.#host = host;
    this.access = access;
    this.#signal = signal;
  }

  /** Creates the repository and returns its ID. */
  async create(): Promise<string> {
    await this.#run({ args: ['init'] });
    return await this.id();
  }

  async id(): Promise<string> {
    const { output } = await this.#run({ args: ['cat', 'config', ...reading], timeoutMs: openTimeoutMs });
    return (JSON.parse(output) as { readonly id: string }).id;
  }

  /** Resolves once a backup could begin: the target responds, and a lock can be written to it. */
  async untilWritable(onProgress: (text: string) => void): Promise<void> {
    await this.#write({ args: ['list', 'keys'], onLocked: () => onProgress(waitingForLock) });
  }

  /** Removes all locks, also those of running processes. Returns whether there were any. */
  async removeLocks(): Promise<boolean> {
    const isLocked = (await this.#run({ args: ['list', 'locks', '--quiet', ...reading] })).output.trim() !== '';
    if (isLocked) await this.#run({ args: ['unlock', '--remove-all'] });
    return isLocked;
  }

  /** Says what to do if this machine's restic is older than Berth supports. */
  async versionWarning(): Promise<string | undefined> {
    return (await this.#isAtLeast('0.14'))
      ? undefined
      : `restic cannot open the repositories of newer versions: ${upgradeAdvice}`;
  }

  async addPassword(password: string): Promise<void> {
    const args = ['key', 'add', '--user', 'node', '--host', 'berth'];
    await this.#write({ args, input: `${password}\n` });
  }

  /** Oldest first. Rejects if one cannot be read, because callers remove data that no snapshot refers to. */
  async snapshots(): Promise<readonly Snapshot[]> {
    const finished = await this.#run({ args: ['snapshots', '--json', ...reading] });
    if (/ignoring|could not load/i.test(finished.errors)) throw this.#error(finished);
    const found = JSON.parse(finished.output) as { id: string; time: string; tags?: readonly string[] }[] | null;
    return (found ?? [])
      .map(({ id, tags = [], time }) => ({
        id,
        timeMs: Date.parse(time),
        tags: Object.fromEntries(tags.map((tag) => tag.split('='))),
      }))
      .toSorted((a, b) => a.timeMs - b.timeMs);
  }

  /** Finds missing and truncated files. It does not read the data. */
  async check(): Promise<void> {
    await this.#run({ args: ['check', ...reading] });
  }

  /** The snapshot contains the directory under its own name, with its owner and mode. */
  async backup(source: string, options: BackupOptions): Promise<StoredCopy> {
    const { isUrgent = false, onProgress, tags, view } = options;
    const isUntrusted = options.isUntrusted ?? view !== undefined;
    const path = view === undefined ? source : await this.#mountPoint(source, view.name);
    const mounts = view === undefined ? (isUntrusted ? confinement('ro') : '') : `set -e\nview=$1\n${view.script}`;
    const script = `${mounts}\ncd "$2" && shift 2 && exec "$@"`;
    const startedMs = this.#host.world.clock.wallMs();
    let copy: StoredCopy | undefined;
    const finished = await this.#write(
      {
        wrapper: [...(isUntrusted ? privateMounts() : []), 'sh', '-c', script, 'sh', path, dirname(path)],
        keepsCache: true,
        // The second attempt follows the removal of stale locks, without a delay.
        ...(isUrgent ? { attemptsMax: 2 } : { isBackground: true }),
        onLocked: () => onProgress?.(waitingForLock),
        args: ['backup', '--json', '--host', 'berth', ...tags.map((tag) => `--tag=${tag}`)].concat([
          '--',
          basename(path),
        ]),
        onLine(line) {
          const message = backupMessage(line);
          if (message.message_type === 'status') onProgress?.(backupProgress(message));
          const { snapshot_id: snapshot, total_bytes_processed: bytes = 0, total_files_processed: files = 0 } = message;
          if (snapshot !== undefined) copy = { snapshot, files, bytes };
        },
      },
      (ended) => hasOnlyVanishedFiles(ended, (this.#host.enter?.filePrefix ?? '') + source, startedMs),
    );
    if (copy === undefined) throw this.#error(finished);
    return copy;
  }

  /** Stores a stream as the only file of a snapshot, and returns at least the first 8 digits of the snapshot's ID. */
  async backupStream(input: Readable, file: string, tag: string): Promise<string> {
    let snapshot: string | undefined;
    const finished = await this.#run({
      args: ['backup', '--json', '--host', 'berth', `--tag=${tag}`, '--stdin', `--stdin-filename=${file}`],
      input,
      keepsCache: true,
      isBackground: true,
      onLine(line) {
        snapshot ??= backupMessage(line).snapshot_id;
      },
    }).catch((error: unknown) => Promise.reject(input.errored ?? error));
    if (snapshot === undefined) throw this.#error(finished);
    return snapshot;
  }

  /** The entry with this absolute path in a snapshot, and those directly in it. Those beyond `countMax` are dropped. */
  async list(snapshot: string, path: string, countMax: number): Promise<readonly BackupFile[]> {
    const files: BackupFile[] = [];
    let isFound = false;
    const finished = await this.#run({
      args: ['ls', '--json', ...reading, '--', snapshot, path],
      onLine(line) {
        const file = listedFile(line);
        isFound = true;
        if (file !== undefined && isWithin(path, file.path) && files.length < countMax) files.push(file);
      },
    });
    // restic 0.14 only warns of a missing snapshot. Otherwise its first line describes the snapshot.
    if (!isFound) throw this.#error(finished);
    return files;
  }

  /** One file of a snapshot, or the contents of a directory as a tar archive. The stream fails unless restic has read and checked all of it. */
  readStream(snapshot: string, file: string): Readable {
    const sink = new PassThrough().on('error', () => undefined);
    this.#run({ args: ['dump', ...reading, '--', snapshot, `/${file}`], sink }).then(
      () => sink.end(),
      (error: Error) => sink.destroy(error),
    );
    return sink;
  }

  /** Otherwise a restore writes zeros for the holes of sparse files. */
  restoresHoles(): Promise<boolean> {
    return this.#isAtLeast('0.15');
  }

  /** Restores into `path`, then reads the files again and compares them with the snapshot. */
  restore(snapshot: string, path: string, onWritten?: (bytes: number) => void): Promise<void> {
    return this.#restore(snapshot, path, [], onWritten);
  }

  /** As `restore`, into an existing directory in and above which others can create links. It follows none. */
  async restoreUntrusted(snapshot: string, directory: string, onWritten: (bytes: number) => void): Promise<void> {
    const path = await this.#mountPoint(directory, 'target');
    const script = `${withoutLinks}${confinement('rw')}\nshift && exec "$@"`;
    await this.#restore(snapshot, path, [...privateMounts(), 'sh', '-c', script, 'sh', directory, path], onWritten);
  }

  /** An empty directory for a private mount. restic finds the previous snapshot of `source` by its path. */
  async #mountPoint(source: string, name: string): Promise<string> {
    const path = join(this.#host.temporaryDirectory, 'mounts', hash('sha256', source), name);
    await mkdir((this.#host.enter?.filePrefix ?? '') + path, { recursive: true, mode: 0o700 });
    return path;
  }

  async #restore(
    snapshot: string,
    path: string,
    wrapper: readonly string[],
    onWritten?: (bytes: number) => void,
  ): Promise<void> {
    const sparse = (await this.restoresHoles()) ? ['--sparse'] : [];
    // XFS also shows an ACL under this name. restic would remove that attribute as unexpected, and so the ACL.
    const acls = (await this.#isAtLeast('0.18')) ? ['--exclude-xattr', 'trusted.SGI_ACL_*'] : [];
    using polling = new DisposableStack();
    // restic 0.14 reports no progress of a restore.
    const poll = async (pid: number): Promise<void> => {
      const counted = await transferredBytes(pid);
      if (counted !== undefined && !polling.disposed) onWritten?.(counted.written);
    };
    const finished = await runRestic(this.#host, this.access, {
      wrapper,
      args: ['restore', ...reading, ...sparse, ...acls, '--verify', '--target', path, '--', snapshot],
      signal: this.#signal,
      onStart: (pid) => void polling.use(this.#host.world.timers.every(progressMs, () => void poll(pid))),
    });
    if (finished.exitCode !== 0) throw resticError(this.access.url, finished.errors, { isRestore: true });
  }

  /** The content of one text file in a snapshot. */
  async read(snapshot: string, file: string): Promise<string> {
    return (await this.#run({ args: ['dump', ...reading, '--', snapshot, file] })).output;
  }

  /** Removes the snapshots, and all data that no snapshot needs. */
  async remove(snapshots: readonly string[]): Promise<void> {
    const write = (...args: readonly string[]) => this.#write({ args, keepsCache: true, isBackground: true });
    try {
      await (snapshots.length === 0 ? write('prune') : write('forget', '--prune', '--', ...snapshots));
    } catch (error) {
      if (!isFull(error)) throw error;
      await this.#reserve?.release();
      try {
        if (snapshots.length > 0) await write('forget', '--', ...snapshots);
        // This deletes only the files that are wholly unused, which needs no space for copies.
        await write('prune', '--max-repack-size', '0');
      } catch (again) {
        if (!isFull(again)) throw again;
        throw new ResticError(
          'full',
          `the target ${this.access.url} has no room for the lock and the index that a deletion writes: add space or remove other files there, and try again`,
        );
      } finally {
        await this.#reserve?.fill();
      }
    }
  }

  /** Removes a snapshot, but not its data. restic may report success although the target has refused. */
  async forget(snapshot: string): Promise<void> {
    await this.#write({ args: ['forget', '--', snapshot] });
  }

  /** A restic that states no version counts as new. */
  async #isAtLeast(least: string): Promise<boolean> {
    const { output } = await this.#run({ args: ['version'], timeoutMs: openTimeoutMs });
    return isVersionAtLeast(/^restic (\d\S*)/.exec(output)?.[1] ?? least, least);
  }

  /** Waits for the locks of other processes, and removes those that a killed one has left. */
  async #write(
    call: Omit<Invocation, 'signal'> & { readonly attemptsMax?: number; readonly onLocked?: () => void },
    isAcceptable?: (finished: Finished) => Promise<boolean>,
  ): Promise<Finished> {
    for (let attempt = 1; ; attempt += 1) {
      const finished = await runRestic(this.#host, this.access, { ...call, signal: this.#signal });
      if (finished.exitCode === 0 || (await isAcceptable?.(finished)) === true) return finished;
      const error = this.#error(finished);
      if (error.failure !== 'locked' || attempt === (call.attemptsMax ?? lockAttemptsMax)) throw error;
      call.onLocked?.();
      if (attempt > 1) await this.#host.world.timers.sleep(lockRetryMs, this.#signal);
      await this.#run({ args: ['unlock'] });
    }
  }

  async #run(call: Omit<Invocation, 'signal'>): Promise<Finished> {
    const finished = await runRestic(this.#host, this.access, { ...call, signal: this.#signal });
    if (finished.exitCode !== 0) throw this.#error(finished);
    return finished;
  }

  #error({ errors, exitCode }: Finished): ReturnType<typeof resticError> {
    return resticError(this.access.url, errors || `exit code ${exitCode}`, { isRestore: false });
  }
}

function isFull(error: unknown): boolean {
  return error instanceof ResticError && error.failure === 'full';
}

interface BackupMessage {
  readonly message_type?: string;
  readonly item?: string;
  readonly bytes_done?: number;
  readonly files_done?: number;
  readonly total_files?: number;
  readonly total_bytes?: number;
  readonly snapshot_id?: string;
  readonly total_files_processed?: number;
  readonly total_bytes_processed?: number;
  /** restic 0.14 reports the error number, and later versions a text. */
  readonly error?: { readonly Err?: number; readonly message?: string };
}

/** Many small files take long after most bytes have been read. */
function backupProgress({ bytes_done = 0, files_done = 0, total_bytes = 0, total_files = 0 }: BackupMessage): string {
  const files =
    total_files < 1_000 ? '' : `, ${files_done.toLocaleString('en')} of ${total_files.toLocaleString('en')} files`;
  return `${formatBytes(bytes_done)} of ${formatBytes(total_bytes)}${files}`;
}

function backupMessage(line: string): BackupMessage {
  try {
    return { ...(JSON.parse(line.slice(line.indexOf('{'))) as BackupMessage) };
  } catch {
    return {};
  }
}

/**
 * Exit code 3 means that some files could not be read. That is normal for files that a running pod has just deleted.
 * restic 0.14 omits some causes, so a file also counts as deleted if it is missing now or was created again.
 */
async function hasOnlyVanishedFiles({ errors, exitCode }: Finished, source: string, sinceMs: number): Promise<boolean> {
  const reported = errors
    .split('\n')
    .map(backupMessage)
    .filter(({ error }) => error !== undefined);
  if (exitCode !== 3 || reported.length === 0) return false;
  for (const { error: { Err: errno, message = '' } = {}, item = '' } of reported) {
    if (errno === 2 || message.includes('no such file or directory')) continue;
    if (errno !== undefined || message !== '' || item.startsWith('/')) return false;
    const isReplaced = await lstat(join(source, ...item.split('/').slice(1))).then(
      ({ birthtimeMs }) => birthtimeMs >= sinceMs,
      ({ code }: NodeJS.ErrnoException) => code === 'ENOENT',
    );
    if (!isReplaced) return false;
  }
  return true;
}
