import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';

/** Mounts a new file system at `path`. Its image is a sparse file beside it. XFS needs 300 MiB. */
export async function mountLoopDisk(path: string, type: 'ext4' | 'xfs', sizeMiB: number): Promise<Disposable> {
  await mkdir(path, { recursive: true });
  const script = `truncate -s ${sizeMiB}M "$0.img" && mkfs.${type} -q "$0.img" && mount -o loop "$0.img" "$0" && rm "$0.img"`;
  execFileSync('sh', ['-c', script, path]);
  return { [Symbol.dispose]: () => void execFileSync('sh', ['-c', 'umount --lazy "$0"', path]) };
}
