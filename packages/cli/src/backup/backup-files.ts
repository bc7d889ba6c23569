import { createWriteStream } from 'node:fs';
import { chmod, lstat, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join, posix, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { type BackupFile, type BackupFileList, formatBytes } from '@berth/api';
import type { StoredBackup } from '@berth/api/backup';
import { objectName } from '@berth/compose';
import { messageOf } from '@berth/world';
import { type ApiClient, ApiFailure, type ApiRequest } from '../client/api-client.ts';
import { type OutputFlags, printJson } from '../terminal/list-output.ts';
import { formatTable } from '../terminal/table.ts';
import { interruption, withProgress } from '../volume/archive-transfer.ts';
import { unpackDirectory } from '../volume/directory-unpacking.ts';
import type { VolumeContext } from '../volume/volume-access.ts';
import { storedPath } from './backups.ts';

export interface FilesFlags {
  readonly namespace?: string;
  readonly target: string;
}

export interface FetchFlags extends FilesFlags {
  readonly to: string;
}

/** `name` is that of the backup, and `path` is in the service's container. */
export type SavedPath = Readonly<Record<'name' | 'namespace' | 'path' | 'service' | 'stack', string>>;

/** `latest` is the newest backup, unless one has that name. */
async function backupName(client: ApiClient, namespace: string, name: string, { target }: FilesFlags): Promise<string> {
  if (name !== 'latest') return name;
  const { items } = await client.json<{ items: StoredBackup[] }>({ path: storedPath(namespace), query: { target } });
  const newest = items
    .filter(({ isAbandoned }) => !isAbandoned)
    .toSorted((a, b) => a.time.localeCompare(b.time))
    .at(-1);
  return items.some((each) => each.name === name) ? name : (newest?.name ?? name);
}

async function lookUp(
  { client, terminal }: VolumeContext,
  { name, namespace, path, service, stack }: SavedPath,
  flags: FilesFlags,
): Promise<{ readonly list: BackupFileList; readonly download: ApiRequest }> {
  const route = `${storedPath(namespace, await backupName(client, namespace, name, flags))}/restore`;
  const query = { target: flags.target, stack, service: objectName(service), path };
  const request = (files: string): ApiRequest => ({ method: 'POST', path: route, query: { ...query, files } });
  terminal.status('opening the target');
  const list = await client.json<BackupFileList>(request('list'));
  terminal.status('');
  if (list.inconsistency !== undefined) terminal.error(`Warning: the copy is not consistent: ${list.inconsistency}`);
  return { list, download: request('download') };
}

/** A container chooses the names of its files, which must not control the terminal. */
function printable(path: string): string {
  return path.replaceAll(/\p{Cc}/gu, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** `berth backup files`. */
export async function listFiles(
  context: VolumeContext,
  saved: SavedPath,
  flags: FilesFlags & OutputFlags,
): Promise<number> {
  const { terminal } = context;
  const { isTruncated, items: own, mounts, time } = (await lookUp(context, saved, flags)).list;
  const items = [
    ...own.filter(({ path }) => !mounts.includes(path)),
    ...mounts.map((path): BackupFile => ({ path, type: 'directory' })),
  ];
  const rows = items.map(({ bytes, modifiedAt = '-', path, type }) => [
    type,
    bytes === undefined ? '-' : formatBytes(bytes),
    modifiedAt,
    printable(path),
  ]);
  if (flags.output === 'json') printJson(terminal, { time, items, isTruncated });
  else if (rows.length === 0) terminal.line(`The directory was empty at ${time}.`);
  else for (const line of formatTable([['TYPE', 'SIZE', 'MODIFIED', 'PATH'], ...rows])) terminal.line(line);
  if (isTruncated) terminal.error(`Warning: only the first ${own.length} entries are listed. A fetch gets all of them`);
  return 0;
}

/** `berth backup fetch`. The copy gets its name only when it is complete. */
export async function fetchFiles(context: VolumeContext, saved: SavedPath, flags: FetchFlags): Promise<number> {
  const { client, terminal } = context;
  const { download, list } = await lookUp(context, saved, flags);
  const { found, mounts, time } = list;
  if (found === undefined) throw new Error(`${saved.path} is not in one mount: fetch ${mounts.join(' or ')}`);
  if (found.type !== 'file' && found.type !== 'directory')
    throw new Error(`${saved.path} is a link or a special file: fetch its target, or the directory that contains it`);
  // The name is the user's, so that no response chooses a local path.
  const destination = resolve(flags.to, posix.basename(posix.resolve('/', saved.path)));
  await requireAbsent(destination);
  await mkdir(flags.to, { recursive: true, mode: 0o700 });
  using interrupted = interruption();
  const { signal } = interrupted;
  const work = await mkdtemp(join(flags.to, '.berth-fetch-'));
  const partial = join(work, 'partial');
  try {
    const bytes = withProgress(context, await client.open({ ...download, signal }), found.bytes ?? 0);
    if (found.type === 'file') await pipeline(bytes, createWriteStream(partial, { mode: 0o600, flush: true }));
    else {
      await mkdir(partial, 0o700);
      await unpackDirectory(bytes, partial, found.archivePath);
    }
    await requireAbsent(destination);
    await rename(partial, destination);
    // A web server must be able to read the file after `berth stack cp` has put it back.
    if (found.mode !== undefined) await chmod(destination, found.mode);
  } catch (cause) {
    const isCut = !signal.aborted && (cause as NodeJS.ErrnoException).code === 'ECONNRESET';
    if (cause instanceof ApiFailure) throw cause;
    const reason = isCut
      ? 'the download was interrupted. Repeat the command, and if it fails again, run "berth backup verify"'
      : printable(messageOf(signal.reason ?? cause));
    throw new Error(`nothing was fetched: ${reason}`, { cause });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  terminal.line(`${saved.path} as of ${time} is in ${destination}`);
  for (const path of mounts)
    terminal.error(`Warning: the copy lacks ${path}, which is another mount: fetch it separately`);
  return 0;
}

async function requireAbsent(path: string): Promise<void> {
  if (await lstat(path).catch(() => undefined))
    throw new Error(`${path} exists, and a fetch overwrites nothing: choose another directory with --to`);
}
