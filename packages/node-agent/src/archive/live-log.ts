// The log of a running server. The server says how far it is on disk, and the bytes are read from its own files.
import { constants } from 'node:fs';
import type { LogShape } from '@berth/api/databases';
import type { Timers } from '@berth/world';
import type { ServerContainer } from '../copy-data/readers/server-reader.ts';
import { openHostDirectory } from '../volume/files/host-directory.ts';
import type { FileHandle, OpenPath } from '../volume/files/open-path.ts';
import {
  isSegmentName,
  parseLsn,
  segmentContent,
  segmentHeaderBytes,
  segmentName,
  segmentStart,
} from './log-format.ts';
import { ServerSession } from './server-session.ts';

export interface RunningServer {
  readonly container: ServerContainer;
  /** The prefix through which the agent sees the files of the container. */
  readonly root: string;
  /** The data directory on the host, and relative to its volume or host directory. */
  readonly source: string;
  readonly path: string;
}

export interface ServerFacts extends LogShape {
  readonly system: string;
  readonly timeline: number;
  readonly majorVersion: number;
  /** Changes when the data directory is replaced by a copy. */
  readonly controlInode: number;
  /** The device and the inode of the data directory, as `stat` prints them. */
  readonly identity: string;
}

/** The server is set up in a way that a copy of its data directory and its log would not restore. */
export class UnsupportedServer extends Error {}

const versionMin = 14;
const ownDirectories = ['base', 'global', 'pg_tblspc', 'pg_wal', 'pg_xact'];
const configurationFiles = ['postgresql.conf', 'postgresql.auto.conf', 'pg_hba.conf', 'pg_ident.conf'];

async function requireOneDirectory(data: OpenPath): Promise<void> {
  for (const name of ownDirectories) {
    await using entry = await data.entry(name);
    if (!(await entry?.stat())?.isDirectory() || (await entry?.mountId()) !== (await data.mountId()))
      throw new UnsupportedServer(`its ${name} is outside its data directory`);
  }
  await using tablespaces = await data.directory('pg_tblspc');
  if ((await tablespaces.names()).length > 0) throw new UnsupportedServer('it has tablespaces');
}

async function factsOf(session: ServerSession, data: OpenPath): Promise<ServerFacts> {
  const majorVersion = Math.floor(Number(await session.ask('SHOW server_version_num')) / 10_000);
  if (!(majorVersion >= versionMin)) throw new UnsupportedServer(`it is older than PostgreSQL ${versionMin}`);
  if ((await session.ask('SHOW in_hot_standby')) !== 'off') throw new UnsupportedServer('it is a replica');
  await requireOneDirectory(data);
  const [system = '', timeline] = (await session.ask('IDENTIFY_SYSTEM')).split('|');
  const [, size, unit] = /^(\d+)(MB|GB)$/.exec(await session.ask('SHOW wal_segment_size')) ?? [];
  const segmentBytes = Number(size) * (unit === 'GB' ? 2 ** 30 : 2 ** 20);
  const pageBytes = Number(await session.ask('SHOW wal_block_size'));
  // The answers come from the user's container.
  const isShape = segmentBytes <= 2 ** 30 && pageBytes >= 2 ** 10 && segmentBytes % pageBytes === 0 && segmentBytes > 0;
  if (!isShape || !/^\d{1,20} \d{1,9}$/.test(`${system} ${timeline}`))
    throw new UnsupportedServer('it does not answer as PostgreSQL does');
  await using global = await data.directory('global');
  await using control = await global.entry('pg_control');
  const { dev, ino } = await data.stat();
  const controlInode = (await control?.stat())?.ino ?? 0;
  return {
    system,
    timeline: Number(timeline),
    segmentBytes,
    pageBytes,
    majorVersion,
    controlInode,
    identity: `${dev}:${ino}`,
  };
}

export class LiveLog implements AsyncDisposable {
  readonly facts: ServerFacts;
  readonly #parts: AsyncDisposableStack;
  readonly #session: ServerSession;
  readonly #data: OpenPath;
  /** A checkpoint can remove a segment right after its last record, so the last one that was read stays open. */
  #segment: { readonly lsn: number; readonly file: FileHandle } | undefined;

  private constructor(parts: AsyncDisposableStack, session: ServerSession, data: OpenPath, facts: ServerFacts) {
    this.#parts = parts;
    this.#session = session;
    this.#data = data;
    this.facts = facts;
  }

  static async open({ container, root }: RunningServer, timers: Timers, signal: AbortSignal): Promise<LiveLog> {
    await using parts = new AsyncDisposableStack();
    const data = parts.use(await openHostDirectory(root, container.directory, 'existing'));
    if (data === undefined) throw new Error('its container has stopped');
    const session = parts.use(await ServerSession.open(container, 'log', { signal, timers }));
    const facts = await factsOf(session, data);
    return new LiveLog(parts.move(), session, data, facts);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#segment?.file.close();
    await this.#parts.disposeAsync();
  }

  /** The bytes before this position are on disk, so not even a power loss changes them. */
  async flushedLsn(): Promise<number> {
    return parseLsn((await this.#session.ask('IDENTIFY_SYSTEM')).split('|')[2] ?? '');
  }

  /** When a setting in the data directory was last changed. The log does not have these files. */
  async configuredMs(): Promise<number> {
    let latestMs = 0;
    for (const name of configurationFiles) {
      await using file = await this.#data.entry(name);
      latestMs = Math.max(latestMs, (await file?.stat())?.mtimeMs ?? 0);
    }
    return latestMs;
  }

  /** Undefined if the server has removed or overwritten some of the bytes. */
  async read(fromLsn: number, toLsn: number): Promise<Buffer | undefined> {
    const bytes = Buffer.allocUnsafe(toLsn - fromLsn);
    for (let at = fromLsn; at < toLsn;) {
      const lsn = segmentStart(at, this.facts);
      const length = Math.min(toLsn, lsn + this.facts.segmentBytes) - at;
      const file = await this.#open(lsn);
      const read = await file?.read(bytes, at - fromLsn, length, at - lsn);
      // A file is overwritten from its beginning, so an intact header proves the bytes that were read before it.
      if (file === undefined || read?.bytesRead !== length || (await contentOf(file)).lsn !== lsn) return undefined;
      at += length;
    }
    return bytes;
  }

  async #open(lsn: number): Promise<FileHandle | undefined> {
    if (this.#segment?.lsn === lsn) return this.#segment.file;
    const { timeline } = this.facts;
    const own = segmentName(timeline, lsn, this.facts);
    await using directory = await this.#data.directory('pg_wal');
    const find = async (names: readonly string[]): Promise<FileHandle | undefined> => {
      for (const name of names) {
        await using entry = await directory.entry(name);
        const file = await entry?.openFile(constants.O_RDONLY);
        const content = file && (await contentOf(file));
        if (content?.lsn === lsn && (name === own || content.timeline === timeline)) return file;
        await file?.close();
      }
      return undefined;
    };
    // A checkpoint gives the file a later name, under which it keeps its content until the server needs it.
    const renamed = async () =>
      (await directory.names()).map(String).filter((name) => isSegmentName(name) && name > own);
    const file = (await find([own])) ?? (await find(await renamed()));
    if (file === undefined) return undefined;
    await this.#segment?.file.close();
    this.#segment = { lsn, file };
    return file;
  }
}

async function contentOf(file: FileHandle): Promise<ReturnType<typeof segmentContent>> {
  return segmentContent((await file.read(Buffer.alloc(segmentHeaderBytes), 0, segmentHeaderBytes, 0)).buffer);
}
