import { makeDirectory } from './agent-files.ts';
import { OpenPath } from './open-path.ts';

/** Creates a world-writable directory. An existing one keeps its owner and mode. Safe to repeat after an interruption. */
export async function makeOpenDirectory(path: string, group: number | undefined): Promise<void> {
  // Mode 0 shows the next agent that the directory is not finished.
  await makeDirectory(path, 0);
  await using directory = await OpenPath.trusted(path);
  if (((await directory.stat()).mode & 0o777) === 0) await openToAll(directory, group);
}

/** Every user may write, and new files belong to the group. */
export async function openToAll(directory: OpenPath, group: number | undefined): Promise<void> {
  if (group !== undefined) await directory.chown(0, group);
  await directory.chmod(group === undefined ? 0o777 : 0o2777);
}
