import { join } from 'node:path';

/** A cgroup controller. */
export type CgroupController = 'cpu' | 'cpuacct' | 'memory' | 'blkio' | 'pids' | 'freezer';

const counted: readonly string[] = [
  'cpu',
  'cpuacct',
  'memory',
  'blkio',
  'pids',
  'freezer',
] satisfies readonly CgroupController[];

/** A cgroup hierarchy from `/proc/PID/mountinfo`. */
export interface CgroupMount {
  /** For cgroup v1, the relevant controllers of the hierarchy. cgroup v2 has one hierarchy for all. */
  readonly counts: readonly CgroupController[] | 'all';
  /** The cgroup that is visible at the mount point. */
  readonly root: string;
  readonly mountPoint: string;
}

export interface CgroupDirectory {
  readonly version: 1 | 2;
  /** The path on the host. */
  readonly path: string;
}

/** From the text of `/proc/PID/mountinfo` (proc(5)). */
export function cgroupMounts(mountInfo: string): readonly CgroupMount[] {
  return mountInfo.split('\n').flatMap((line): readonly CgroupMount[] => {
    const [left = '', right = ''] = line.split(' - ');
    const [, , , root = '', mountPoint = ''] = left.split(' ');
    const [type, , options = ''] = right.split(' ');
    if (type === 'cgroup2') return [{ counts: 'all', root, mountPoint }];
    if (type !== 'cgroup') return [];
    const counts = options.split(',').filter((option): option is CgroupController => counted.includes(option));
    return counts.length === 0 ? [] : [{ counts, root, mountPoint }];
  });
}

/** A process's cgroup directory for a controller, from its `/proc/PID/cgroup`. Undefined if it has none. */
export function cgroupDirectory(
  mounts: readonly CgroupMount[],
  processGroups: string,
  wanted: CgroupController,
): CgroupDirectory | undefined {
  const groups = processGroups.split('\n').map((line) => {
    const [, controllers = '', ...path] = line.split(':');
    return { controllers: controllers.split(','), path: path.join(':') };
  });
  // If both versions are mounted, v1 takes precedence.
  for (const version of [1, 2] as const) {
    const mount = mounts.find(({ counts }) =>
      version === 1 ? counts !== 'all' && counts.includes(wanted) : counts === 'all',
    );
    const group = groups.find(({ controllers }) => controllers.includes(version === 1 ? wanted : ''));
    if (mount === undefined || group === undefined || group.path === '') continue;
    return { version, path: join(mount.mountPoint, belowRoot(mount.root, group.path)) };
  }
  return undefined;
}

/** A container sees only its own subtree of the hierarchy, so strip the part above it. */
function belowRoot(root: string, path: string): string {
  if (root === '/' || (path !== root && !path.startsWith(`${root}/`))) return path;
  return path.slice(root.length);
}
