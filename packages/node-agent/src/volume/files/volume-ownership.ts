import { allSettled, type OpenPath, type Stats } from './open-path.ts';

const fileRights = 0o660;
/** With the setgid bit, files that are created later belong to the group too. */
const directoryRights = 0o2770;
/** Each level holds two descriptors. A path of 4096 bytes, the most that programs can use, has no more levels. */
const depthMax = 2048;

/**
 * Lets a group read and write everything in a volume (`fsGroup`). Links are left alone. The root is changed last, so
 * its group and mode show whether the work was completed.
 */
export async function giveToGroup(
  root: OpenPath,
  { group, onlyIfRootDiffers }: { readonly group: number; readonly onlyIfRootDiffers: boolean },
): Promise<void> {
  if (onlyIfRootDiffers && isApplied(await root.stat(), group)) return;
  await applyToDirectory(root, group, 0);
}

async function applyToDirectory(directory: OpenPath, group: number, depth: number): Promise<void> {
  if (depth > depthMax) throw new Error(`fsGroup cannot be applied: directories are nested more than ${depthMax} deep`);
  for await (const names of directory.nameBatches()) {
    const areDirectories = await allSettled(names.map((name) => applyUnlessDirectory(directory, name, group)));
    for (const name of names.filter((_, at) => areDirectories[at])) {
      await using child = await directory.entry(name);
      if (child !== undefined && (await child.stat()).isDirectory()) await applyToDirectory(child, group, depth + 1);
    }
  }
  await give(directory, await directory.stat(), group, directoryRights);
}

/** Returns whether the entry is a directory. */
async function applyUnlessDirectory(directory: OpenPath, name: Buffer, group: number): Promise<boolean> {
  await using entry = await directory.entry(name);
  if (entry === undefined) return false;
  const stats = await entry.stat();
  if (!stats.isDirectory() && !stats.isSymbolicLink()) await give(entry, stats, group, fileRights);
  return stats.isDirectory();
}

async function give(entry: OpenPath, { gid, mode, uid }: Stats, group: number, rights: number): Promise<void> {
  if (gid !== group) await entry.chown(uid, group);
  if ((mode & rights) !== rights || gid !== group) await entry.chmod(mode | rights);
}

function isApplied({ gid, mode }: Stats, group: number): boolean {
  return gid === group && (mode & directoryRights) === directoryRights;
}
