import { createHash } from 'node:crypto';
import { makeDirectory } from './files/agent-files.ts';
import { ignoring, OpenPath, partsOf } from './files/open-path.ts';
import { removeEntry } from './files/remove-tree.ts';
import type { Payload } from './volume-payload.ts';

const current = '..data';
const next = '..data_next';

/**
 * Writes `payload` into a directory atomically, with Kubernetes' layout, which programs that watch their configuration
 * expect. The files are in a hidden directory named after their content. The `..data` symlink points there and is
 * replaced in one step, and the visible files are links through `..data`. Nothing is touched if nothing has changed.
 */
export async function writeAtomically(directory: string, payload: Payload, group: number | undefined): Promise<void> {
  await makeDirectory(directory);
  await using volume = await OpenPath.trusted(directory);
  const version = `..${digest(payload, group)}`;
  if ((await volume.linkTarget(current)) !== version) {
    await removeEntry(volume, version);
    await using files = await openDirectory(volume, version, group);
    for (const [path, file] of payload) await writeFile(files, partsOf(path), file, group);
    await volume.unlink(next);
    await volume.createSymbolicLink(next, version);
    await volume.move(next, volume, current);
  }
  const visible = new Set([...payload.keys()].map((path) => partsOf(path)[0] ?? path));
  // Visible entries that are not links are the mount points of nested volumes. Removing one would unmount its volume.
  for (const name of visible) await volume.createSymbolicLink(name, `${current}/${name}`).catch(ignoring('EEXIST'));
  for (const name of (await volume.names()).map(String)) {
    if (visible.has(name) || name === version || name === current) continue;
    if (name.startsWith('..') || (await volume.linkTarget(name)) !== undefined) await removeEntry(volume, name);
  }
}

/** Whether `writeAtomically` has ever completed in this directory. */
export async function hasFiles(directory: string): Promise<boolean> {
  await using volume = await OpenPath.trusted(directory).catch(() => undefined);
  return (await volume?.linkTarget(current)) !== undefined;
}

async function writeFile(
  directory: OpenPath,
  [name = '', ...rest]: readonly string[],
  file: { readonly bytes: Uint8Array; readonly mode: number },
  group: number | undefined,
): Promise<void> {
  if (rest.length > 0) {
    await using child = await openDirectory(directory, name, group);
    return await writeFile(child, rest, file, group);
  }
  // Two paths may name one file, such as `a` and `./a`. The last one counts.
  await directory.unlink(name);
  await using written = await directory.createFile(name, [file.bytes]);
  // With `fsGroup`, the owner and the group can always read, as with the kubelet's read-only volumes.
  await written.chmod(group === undefined ? file.mode : file.mode | 0o440);
  if (group !== undefined) await written.chown(0, group);
}

/** Creates the directory if it is missing. */
async function openDirectory(parent: OpenPath, name: string, group: number | undefined): Promise<OpenPath> {
  if (await parent.makeDirectory(name, 0o755)) {
    await using made = await parent.directory(name);
    await made.chmod(group === undefined ? 0o755 : 0o2775);
    if (group !== undefined) await made.chown(0, group);
  }
  return await parent.directory(name);
}

function digest(payload: Payload, group: number | undefined): string {
  const hash = createHash('sha256').update(String(group));
  for (const [path, { bytes, mode }] of [...payload].sort(([a], [b]) => (a < b ? -1 : 1))) {
    hash.update(`\0${path}\0${mode}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest('hex').slice(0, 20);
}
