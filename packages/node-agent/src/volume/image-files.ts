import { constants, createWriteStream } from 'node:fs';
import { chmod, chown, lchown, link, mkdir, open, readdir, rename, rm, stat, symlink, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import type { BindMount } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { messageOf } from '../engine/engine-error.ts';
import { PodStepError } from '../pod/pod-ports.ts';
import type { PodFolders } from './pod-folders.ts';

export interface FillRequest {
  readonly engine: Engine;
  readonly folders: PodFolders;
  readonly image: string;
  /** Of the container that reads the files, which never runs. */
  readonly labels: Readonly<Record<string, string>>;
}

/** What file systems make themselves does not count. */
const ownOfFileSystems: ReadonlySet<string> = new Set(['lost+found']);

/** Folders in the volume, for the files of the image: while they arrive, and from when all are there until they are in their places. */
const unpacking = '.berth-unpacking';
const unpacked = '.berth-unpacked';

/** By device and inode, since each pod has a volume at a path of its own: the last of those who want to fill it. */
const turns = new Map<string, Promise<void>>();

/**
 * Gives an empty volume the files that the image has at its mount path, with their owners and modes, as Docker does with volumes of its own: a program that is not
 * root can write to a folder only because the image says that it is his. May be repeated, wherever it broke off; what others write there stays.
 */
export async function fillFromImage(request: FillRequest, mount: BindMount): Promise<void> {
  const folder = request.folders.own(mount.source);
  const { dev, ino } = await stat(folder, { bigint: true });
  const key = `${dev} ${ino}`;
  const work = () => fill(request, folder, mount.target);
  const turn = (turns.get(key) ?? Promise.resolve()).then(work, work);
  turns.set(key, turn);
  try {
    await turn;
  } finally {
    if (turns.get(key) === turn) turns.delete(key);
  }
}

async function fill({ engine, image, labels }: FillRequest, folder: string, target: string): Promise<void> {
  const forgetUnfinished = () => rm(join(folder, unpacking), { recursive: true, force: true });
  await forgetUnfinished();
  const names = await readdir(folder);
  if (names.includes(unpacked)) return await moveIn(folder);
  if (!names.every((name) => ownOfFileSystems.has(name))) return;
  const archive = await engine.imageFiles(image, target, labels);
  if (archive === undefined) return;
  try {
    await unpack(archive, join(folder, unpacking));
    await rename(join(folder, unpacking), join(folder, unpacked));
    await moveIn(folder);
  } catch (error) {
    await forgetUnfinished();
    const message = `the files of image ${image} at ${target} cannot be copied into the volume: ${messageOf(error)}`;
    throw new PodStepError('CreateContainerError', message, { cause: error });
  }
}

/** Brings the unpacked files to their places, and gives the volume the owner and mode of their folder. */
async function moveIn(folder: string): Promise<void> {
  // By an open folder: a pod that has the volume may put a link there.
  await using source = await open(join(folder, unpacked), constants.O_DIRECTORY | constants.O_NOFOLLOW);
  const from = `/proc/self/fd/${source.fd}`;
  const { gid, mode, mtime, uid } = await source.stat();
  const taken = new Set(await readdir(folder));
  for (const name of await readdir(from)) if (!taken.has(name)) await rename(join(from, name), join(folder, name));
  await chown(folder, uid, gid);
  await chmod(folder, mode & 0o7777);
  await rm(join(folder, unpacked), { recursive: true });
  await utimes(folder, mtime, mtime);
}

/** The archive holds one folder, with the name that it has in the image. */
async function unpack(archive: AsyncIterable<Uint8Array>, folder: string): Promise<void> {
  const entries = extract();
  const fed = pipeline(Readable.from(archive), entries);
  // Whatever breaks it off ends the loop too, and is told from there.
  fed.catch(() => undefined);
  const folders: Header[] = [];
  for await (const entry of entries) {
    const { header } = entry;
    if (header.type === 'directory') {
      // Their times and modes come last: what is put into them changes both.
      folders.push(header);
      await mkdir(placeOf(header.name, folder), { recursive: true });
      entry.resume();
    } else if (header.type === 'file') {
      await pipeline(entry, createWriteStream(placeOf(header.name, folder)));
      await dress(header, folder);
    } else {
      await makeLink(header, folder);
      entry.resume();
    }
  }
  await fed;
  for (const header of folders.reverse()) await dress(header, folder);
}

async function makeLink({ gid = 0, linkname, name, type, uid = 0 }: Header, folder: string): Promise<void> {
  const place = placeOf(name, folder);
  if (type === 'symlink') {
    await symlink(linkname ?? '', place);
    await lchown(place, uid, gid);
  } else if (type === 'link') await link(placeOf(linkname ?? '', folder), place);
}

async function dress({ gid = 0, mode = 0o755, mtime, name, uid = 0 }: Header, folder: string): Promise<void> {
  const place = placeOf(name, folder);
  // In this order: a change of the owner takes special bits away.
  await chown(place, uid, gid);
  await chmod(place, mode & 0o7777);
  if (mtime !== undefined) await utimes(place, mtime, mtime);
}

function placeOf(name: string, folder: string): string {
  const [, ...steps] = name.split('/').filter((step) => step !== '' && step !== '.');
  if (steps.includes('..')) throw new Error(`the archive has a file ${JSON.stringify(name)}`);
  return join(folder, ...steps);
}
