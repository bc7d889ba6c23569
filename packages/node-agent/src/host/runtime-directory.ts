import { chmod, mkdir, statfs } from 'node:fs/promises';
import type { MountTool } from '../volume/mount-tool.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';

const tmpfsMagic = 0x01021994;
const ramfsMagic = 0x858458f6;

/** Ensures that `path` is a private tmpfs. Secrets must not reach a disk or be readable by other users. */
export async function ensureRuntimeDirectory(
  directories: PodDirectories,
  mounts: MountTool,
  path: string,
): Promise<void> {
  const own = directories.own(path);
  await mkdir(own, { recursive: true });
  const { type } = await statfs(own);
  if (type !== tmpfsMagic && type !== ramfsMagic) await mounts.mountMemory(path, undefined);
  await chmod(own, 0o700);
}
