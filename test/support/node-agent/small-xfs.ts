import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';

/** Mounts an empty XFS at a new directory. Its sparse file is beside that directory. */
export function mountSmallXfs(path: string): Disposable {
  mkdirSync(path, { recursive: true });
  execFileSync('sh', ['-ec', 'truncate -s 400M "$0.img"; mkfs.xfs -q "$0.img"; mount -o loop "$0.img" "$0"', path]);
  return { [Symbol.dispose]: () => void execFileSync('umount', ['--lazy', path]) };
}
