import { basename, dirname } from 'node:path';
import type { FileVersions } from '@berth/api/stack';
import { makeDirectory } from './agent-files.ts';
import { fillVolume } from './fill-volume.ts';
import { ignoring, OpenPath, type Stats } from './open-path.ts';
import { type FileWrites, fileVersions, writeFiles } from './project-files.ts';
import { removeTree } from './remove-tree.ts';
import { findSocket, type SocketSearch } from './socket-search.ts';
import { MissingPathError, openSubPath, type SubPath } from './sub-path.ts';
import { giveToGroup } from './volume-ownership.ts';

export type FileKind = 'directory' | 'file' | 'socket' | 'character device' | 'block device';

/** A file that is kept open while the caller mounts it. */
export interface PinnedFile {
  /** Below `/proc`; valid until the callback returns. */
  readonly path: string;
  readonly isDirectory: boolean;
}

/** What each operation takes and returns. `callback` is what it asks of its caller while it runs. */
interface Signatures {
  /** Undefined when the path is missing. `id` is the same for all paths of one file. */
  readonly inspect: { result: { readonly kind: FileKind; readonly id: string } | undefined };
  readonly create: { input: { readonly kind: 'directory' | 'file' } };
  readonly giveToGroup: { input: Parameters<typeof giveToGroup>[1] };
  readonly pin: { input: SubPath; callback: (file: PinnedFile) => Promise<void> };
  /** The callback returns the next bytes of the archive, and undefined after the last. */
  readonly fill: { input: { readonly nodeKey: string }; callback: () => Promise<Uint8Array | undefined> };
  /** Undefined when the file is missing. */
  readonly read: { input: Omit<SubPath, 'create'> & { readonly bytesMax: number }; result: string | undefined };
  /** `identity` changes if the volume's directory is replaced. */
  readonly versions: {
    input: Omit<SubPath, 'create'> & { readonly names: readonly string[] };
    result: { readonly identity: string; readonly versions: FileVersions };
  };
  readonly write: { input: Omit<SubPath, 'create'> & FileWrites };
  readonly findSocket: { input: { readonly entriesMax: number }; result: SocketSearch };
  readonly remove: object;
}

export type OperationName = keyof Signatures;
type Part<N extends OperationName, K extends string> = Signatures[N] extends Record<K, infer T> ? T : undefined;
export type OperationInput<N extends OperationName> = Part<N, 'input'>;
export type OperationCallback<N extends OperationName> = Part<N, 'callback'>;
export type OperationResult<N extends OperationName> = Part<N, 'result'>;

/** Runs operations on volumes, which may be on an unresponsive server. */
export interface VolumeAccess {
  /** `path` is the agent's own path of a volume. No pod can change it, but pods can change everything below it. */
  run<N extends OperationName>(
    name: N,
    path: string,
    input?: OperationInput<N>,
    callback?: OperationCallback<N>,
  ): Promise<OperationResult<N>>;
}

interface Call<N extends OperationName> {
  readonly path: string;
  readonly input: OperationInput<N>;
  readonly callback: OperationCallback<N>;
  readonly onProgress: () => void;
}

const operations: { readonly [N in OperationName]: (call: Call<N>) => Promise<OperationResult<N>> } = {
  async inspect({ path }) {
    await using found = await OpenPath.trusted(path).catch(ignoring('ENOENT', 'ENOTDIR'));
    if (found === undefined) return undefined;
    await found.contactFileSystem();
    const stats = await found.stat();
    return { kind: kindOf(stats), id: `${stats.dev} ${stats.ino}` };
  },
  async create({ input, path }) {
    if (input.kind === 'directory') return void (await makeDirectory(path));
    await using parent = await OpenPath.trusted(dirname(path));
    await using file = await parent.createFile(basename(path), []).catch(ignoring('EEXIST'));
    await file?.chmod(0o644);
  },
  async giveToGroup({ input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress);
    await giveToGroup(volume, input);
  },
  async pin({ callback, input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress);
    await using found = await openSubPath(volume, input);
    await callback({ path: found.pathForOtherProcess, isDirectory: (await found.stat()).isDirectory() });
  },
  async fill({ callback, input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress);
    await fillVolume(volume, { ...input, openArchive: () => readChunks(callback) });
  },
  async read({ input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress);
    await using found = await openSubPath(volume, { ...input, create: 'nothing' }).catch(ifMissing);
    return await found?.readText(input.bytesMax);
  },
  async versions({ input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress).catch(ignoring('ENOENT'));
    await using root = volume && (await openSubPath(volume, { ...input, create: 'nothing' }).catch(ifMissing));
    const stats = await volume?.stat();
    return { identity: `${stats?.ino} ${stats?.birthtimeMs}`, versions: await fileVersions(root, input.names) };
  },
  async write({ input, onProgress, path }) {
    await using volume = await OpenPath.trusted(path, onProgress);
    await using root = await openSubPath(volume, { ...input, create: 'directory' });
    await writeFiles(root, input);
  },
  async findSocket({ input, onProgress, path }) {
    await using root = await OpenPath.trusted(path, onProgress);
    return await findSocket(root, input.entriesMax);
  },
  async remove({ onProgress, path }) {
    await removeTree(path, onProgress);
  },
};

/** Runs operations in this process. `onProgress` is called whenever a file system has responded. */
export function directAccess(onProgress: () => void = () => {}): VolumeAccess {
  return {
    run: <N extends OperationName>(name: N, path: string, input?: OperationInput<N>, callback?: OperationCallback<N>) =>
      operations[name]({ path, input, callback, onProgress } as Call<N>),
  };
}

/** Undefined when there is not even one chunk. */
async function readChunks(next: () => Promise<Uint8Array | undefined>): Promise<AsyncIterable<Uint8Array> | undefined> {
  const first = await next();
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let chunk = first; chunk !== undefined; chunk = await next()) yield chunk;
  }
  return first === undefined ? undefined : chunks();
}

function ifMissing(error: unknown): undefined {
  if (!(error instanceof MissingPathError)) throw error;
}

function kindOf(stats: Stats): FileKind {
  if (stats.isDirectory()) return 'directory';
  if (stats.isSocket()) return 'socket';
  if (stats.isCharacterDevice()) return 'character device';
  return stats.isBlockDevice() ? 'block device' : 'file';
}
