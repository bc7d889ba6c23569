// Reads and replaces single files in a directory that a pod can write.
import { createHash, randomBytes } from 'node:crypto';
import { basename } from 'node:path';
import {
  absentFile,
  blockedFile,
  type FileVersion,
  type FileVersions,
  hasSameContent,
  versionDigits,
} from '@berth/api/stack';
import { makeDirectory } from './agent-files.ts';
import { ignoring, OpenPath, partsOf } from './open-path.ts';

export interface FileWrite {
  readonly name: string;
  readonly version: FileVersion;
  /** Its name among the contents. */
  readonly source: string;
  /** A file with other content stays as it is, unless the write is forced. */
  readonly replaces: readonly FileVersion[];
  readonly isForced: boolean;
  /** A version that an image has, so that it needs no copy. */
  readonly stored: FileVersion;
  /** The file keeps its inode, because it is mounted. An interruption leaves a part of it, so this is only for copies. */
  readonly inPlace?: boolean;
}

export interface FileWrites {
  readonly writes: readonly FileWrite[];
  /** The directory with the new files. */
  readonly contents: string | undefined;
  /** The agent's directory for the replaced files. */
  readonly kept: string;
}

export async function fileVersions(root: OpenPath | undefined, names: readonly string[]): Promise<FileVersions> {
  const entries: (readonly [string, FileVersion])[] = [];
  for (const name of names) entries.push([name, root === undefined ? absentFile : await versionAt(root, name)]);
  return Object.fromEntries(entries);
}

/** Safe to repeat after an interruption. Removals come first, because a file may take the place of a directory. */
export async function writeFiles(root: OpenPath, { contents, kept, writes }: FileWrites): Promise<void> {
  await makeDirectory(kept, 0o700);
  await using store = await OpenPath.trusted(kept);
  await using image = contents === undefined ? undefined : await OpenPath.trusted(contents);
  for (const write of writes.toSorted((one, other) => one.version.length - other.version.length)) {
    const { isForced, name, replaces, source, stored, version } = write;
    const found = await versionAt(root, name);
    const isExpected = [version, ...replaces].some((each) => hasSameContent(each, found));
    if (found === version || (!isExpected && !isForced)) continue;
    if (found === blockedFile) {
      if (version === absentFile) continue;
      throw new Error(`${name} is a directory, or one of its parents is not`);
    }
    const places = [[image, source] as const, [store, keptName(name, version)] as const];
    const place = version === absentFile ? undefined : await placeWith(version, places);
    // No image has the files of a checkout on the node.
    if (version !== absentFile && place === undefined) continue;
    if (found !== absentFile && !hasSameContent(found, stored))
      await copyFile([root, name], [store, keptName(name, found)], found);
    if (place === undefined) await removeFile(root, name);
    else await (write.inPlace === true ? overwriteFile : copyFile)(place, [root, name], version);
  }
}

type Place = readonly [directory: OpenPath, name: string];

async function placeWith(
  version: FileVersion,
  places: readonly (readonly [OpenPath | undefined, string])[],
): Promise<Place | undefined> {
  for (const [directory, name] of places)
    if (directory && hasSameContent(await versionAt(directory, name), version)) return [directory, name];
  return undefined;
}

function keptName(name: string, version: FileVersion): string {
  return `${basename(name).slice(-50)}.${version.slice(0, versionDigits)}`;
}

async function versionAt(root: OpenPath, name: string): Promise<FileVersion> {
  await using parent = await parentOf(root, name).catch(ignoring('ENOENT'));
  if (parent === null) return blockedFile;
  await using entry = await parent?.entry(basename(name));
  if (entry === undefined) return absentFile;
  const [stats, hash] = [await entry.stat(), createHash('sha256')];
  // The engine creates an empty directory in place of a file that is missing.
  if (stats.isDirectory()) return (await entry.names()).length === 0 ? absentFile : blockedFile;
  if (stats.isSymbolicLink()) hash.update((await parent?.linkTarget(basename(name))) ?? '');
  else if (stats.isFile()) for await (const chunk of entry.chunks()) hash.update(chunk);
  else return blockedFile;
  const suffix = stats.isSymbolicLink() ? 'l' : stats.mode & 0o100 ? 'x' : '';
  return hash.digest('hex').slice(0, versionDigits) + suffix;
}

/** Null if a file or a link is in the way. New directories get the owner of their parent. */
async function parentOf(root: OpenPath, name: string, { creates = false } = {}): Promise<OpenPath | null> {
  let current = await root.duplicate();
  for (const part of partsOf(name).slice(0, -1)) {
    await using parent = current;
    const isNew = creates && (await parent.makeDirectory(part, 0o755));
    const next = await parent.directory(part).catch(ignoring('ENOTDIR'));
    if (next === undefined) return null;
    current = next;
    if (isNew) await parent.stat().then(({ gid, uid }) => next.chown(uid, gid));
  }
  return current;
}

/** The copy gets the owner and the mode of the file that it replaces, or else the owner of its directory. */
async function copyFile([from, source]: Place, [to, target]: Place, version: FileVersion): Promise<void> {
  await using origin = await parentOf(from, source);
  await using parent = await parentOf(to, target, { creates: true });
  await using content = await origin?.entry(basename(source));
  if (!origin || !parent || !content) throw new Error(`${target} has changed during its delivery`);
  const [name, temporary] = [basename(target), `.berth-${randomBytes(8).toString('hex')}`];
  await using present = await parent.entry(name);
  const before = await present?.stat();
  const { gid, mode, uid } = before?.isFile() ? before : { ...(await parent.stat()), mode: 0o644 };
  try {
    const link = await origin.linkTarget(basename(source));
    if (link === undefined) {
      await using file = await parent.createFile(temporary, content.chunks());
      await file.chown(uid, gid);
      await file.chmod(modeFor(version, mode));
      await file.sync();
    } else await parent.createSymbolicLink(temporary, link);
    if (before?.isDirectory()) await parent.removeEmptyDirectory(name);
    await parent.move(temporary, parent, name);
  } finally {
    await parent.unlink(temporary);
  }
}

async function overwriteFile([from, source]: Place, [to, target]: Place, version: FileVersion): Promise<void> {
  await using origin = await parentOf(from, source);
  await using content = await origin?.entry(basename(source));
  if (!content) throw new Error(`${target} has changed during its delivery`);
  await using file = await to.appendTo(target, 0o644);
  await file.truncate();
  await file.writeFile(content.chunks());
  await file.chmod(modeFor(version, (await file.stat()).mode));
}

function modeFor(version: FileVersion, mode: number): number {
  return (mode & 0o666) | (version.endsWith('x') ? 0o100 | ((mode & 0o044) >> 2) : 0);
}

/** As in Git, a directory goes with its last file. */
async function removeFile(root: OpenPath, name: string): Promise<void> {
  const parts = partsOf(name);
  for (let count = parts.length; count > 0; count--) {
    await using parent = await parentOf(root, parts.slice(0, count).join('/'));
    const own = parts[count - 1] ?? '';
    const isGone = count === parts.length ? parent?.unlink(own) : parent?.removeEmptyDirectory(own);
    if (!(await isGone?.catch(ignoring('EBUSY')))) return;
  }
}
