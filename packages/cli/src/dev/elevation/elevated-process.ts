import { existsSync, lchownSync, lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The environment variable that marks a process as elevated and identifies the caller. */
export const elevationVariable = 'BERTH_ELEVATION';

export interface Elevation {
  /** The calling user. */
  readonly uid: number;
  readonly gid: number;
  /** The process that started the container and waits for it to exit. */
  readonly callerPid: number;
  /** The caller's working directory. */
  readonly folder: string;
}

/** The elevation of this process; undefined if root started it directly. */
export function elevationOf(env: Readonly<Record<string, string | undefined>>): Elevation | undefined {
  const text = env[elevationVariable];
  return text === undefined ? undefined : (JSON.parse(text) as Elevation);
}

/**
 * Moves this process from the container's cgroups to the caller's. The engine kills everything in the container's
 * cgroups when it exits, but the cluster's processes must keep running.
 */
export function leaveContainer({ callerPid, folder: directory }: Elevation): void {
  process.chdir(directory);
  for (const path of groupFiles(readFileSync(`/proc/${callerPid}/cgroup`, 'utf8'), '/sys/fs/cgroup')) {
    if (existsSync(path)) writeFileSync(path, String(process.pid));
  }
}

/** The `cgroup.procs` files of the groups that `/proc/PID/cgroup` lists, for cgroup v1 and v2. */
export function groupFiles(listing: string, root: string): readonly string[] {
  return listing
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [, controllers = '', ...path] = line.split(':');
      // Named hierarchies (name=systemd) are mounted by name. The v2 hierarchy is at the root, or at `unified` in
      // hybrid mode.
      const hybrid = existsSync(join(root, 'unified')) ? 'unified' : '';
      const mount = controllers === '' ? hybrid : controllers.replace(/^name=/, '');
      return join(root, mount, path.join(':'), 'cgroup.procs');
    });
}

/** Gives the user ownership of the cluster's directory, except for the data of servers and nodes. */
export function chownToCaller({ uid, gid }: Elevation, directory: string): void {
  if (!existsSync(directory)) return;
  lchownSync(directory, uid, gid);
  for (const name of readdirSync(directory)) {
    const path = join(directory, name);
    if (name === 'data') continue;
    lchownSync(path, uid, gid);
    if (lstatSync(path).isDirectory()) for (const inner of readdirSync(path)) lchownSync(join(path, inner), uid, gid);
  }
}

/** Gives the compile cache under `node_modules` to the user who owns the packages, so that the user can remove it. */
export function chownCacheToCaller(elevation: Elevation, cache: string | undefined): void {
  if (cache === undefined || !existsSync(cache)) return;
  const above = dirname(cache);
  if (lstatSync(dirname(above)).uid !== elevation.uid) return;
  lchownSync(above, elevation.uid, elevation.gid);
  chownToCaller(elevation, cache);
}
