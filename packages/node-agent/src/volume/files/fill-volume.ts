import { randomBytes } from 'node:crypto';
import { ignoring, type OpenPath } from './open-path.ts';
import { removeEntry } from './remove-tree.ts';
import { unpackArchive } from './unpack-archive.ts';

// Several nodes may fill one shared volume at once, and any of them may stop at any moment. So they use no lock:
//
// 1. Each node unpacks into a staging directory with a name of its own.
// 2. It renames that directory to `complete`. The first rename wins, because no rename replaces a directory with entries.
// 3. Any node that finds `complete` discards all staging directories, moves the entries into place and removes it.
const stagingPrefix = '.berth-unpacking';
const complete = '.berth-unpacked';

/** A file system creates this directory itself, so it does not count as content. */
const lostAndFound = 'lost+found';

export interface FillSource {
  /** Identifies this node, so that it can remove what it left behind in an earlier attempt. */
  readonly nodeKey: string;
  /** An archive of one directory; undefined when the image has none. */
  readonly openArchive: () => Promise<AsyncIterable<Uint8Array> | undefined>;
}

/** Copies a directory of an image into a volume, if the volume is empty. What other programs write meanwhile is kept. */
export async function fillVolume(volume: OpenPath, { nodeKey, openArchive }: FillSource): Promise<void> {
  const ownPrefix = `${stagingPrefix}-${nodeKey}-`;
  const { staging, state } = await survey(volume);
  for (const name of staging) if (state === 'used' || name.startsWith(ownPrefix)) await discard(volume, name);
  if (state === 'used') return;
  if (state === 'empty') await stage(volume, ownPrefix + randomBytes(8).toString('hex'), openArchive);
  await moveIntoPlace(volume);
}

interface Survey {
  readonly state: 'empty' | 'complete' | 'used';
  readonly staging: readonly string[];
}

async function survey(volume: OpenPath): Promise<Survey> {
  const staging: string[] = [];
  let others = 0;
  let wasListed = false;
  for await (const batch of volume.nameBatches()) {
    for (const name of batch.map(String)) {
      if (name.startsWith(stagingPrefix)) staging.push(name);
      else if (name === complete) wasListed = true;
      else if (name !== lostAndFound) others += 1;
    }
    // A large volume is not read to its end at every start of a container.
    if (others > 1000) break;
  }
  // `unlink` removes a link of that name, which an earlier version could leave, and keeps a directory.
  await using found = await volume.entry(complete);
  if (found !== undefined && !(await volume.unlink(complete))) return { state: 'complete', staging };
  // Another node has finished since the listing, which is therefore out of date.
  if (wasListed) return await survey(volume);
  return { state: others > 0 ? 'used' : 'empty', staging };
}

/** Returns without an error when another node was faster. */
async function stage(volume: OpenPath, name: string, openArchive: FillSource['openArchive']): Promise<void> {
  await volume.makeDirectory(name, 0o700);
  try {
    await using directory = await volume.directory(name);
    // A node that wins after this second check finds the new directory and discards it.
    if ((await survey(volume)).state !== 'empty') return;
    const archive = await openArchive();
    if (archive === undefined) return;
    await unpackArchive(archive, directory, { place: (parts) => parts.slice(1), fileModeMask: 0o7777 });
    await volume.move(name, volume, complete).catch(ignoring('ENOTEMPTY', 'EEXIST'));
  } catch (error) {
    await using own = await volume.entry(name);
    if (own !== undefined) throw error;
  } finally {
    await removeEntry(volume, name);
    await removeDiscarded(volume, discardedName(name));
  }
}

function discardedName(name: string): string {
  return name.endsWith('.discarded') ? name : `${name}.discarded`;
}

/** The rename comes first, so that the directory's node cannot present a partly removed directory as complete. */
async function discard(volume: OpenPath, name: string): Promise<void> {
  await volume.move(name, volume, discardedName(name)).catch(ignoring('ENOENT'));
  await removeDiscarded(volume, discardedName(name));
}

/** Both nodes try this. It may fail for one of them while the other is still writing or removing there. */
async function removeDiscarded(volume: OpenPath, name: string): Promise<void> {
  await removeEntry(volume, name).catch(() => undefined);
}

/** Also gives the volume the owner, mode and time of the image's directory. Several nodes may run this at once. */
async function moveIntoPlace(volume: OpenPath): Promise<void> {
  const finishedByOther = ignoring('ENOENT', 'ESTALE');
  await using source = await volume.directory(complete).catch(finishedByOther);
  const stats = await source?.stat().catch(finishedByOther);
  if (source === undefined || stats === undefined) return;
  for (const name of (await survey(volume)).staging) await discard(volume, name);
  for (const name of (await source.names().catch(finishedByOther)) ?? []) {
    await using taken = await volume.entry(name);
    if (taken === undefined) await source.move(name, volume).catch(ignoring('ENOENT', 'ESTALE', 'ENOTEMPTY'));
  }
  await volume.chown(stats.uid, stats.gid);
  await volume.chmod(stats.mode);
  await removeEntry(volume, complete).catch(finishedByOther);
  await volume.setTime(stats.mtime);
}
