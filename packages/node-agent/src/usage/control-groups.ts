import { join } from 'node:path';

/** What the kernel counts, or limits, of a group of processes. */
export type Counted = 'cpu' | 'cpuacct' | 'memory' | 'blkio' | 'pids';

const counted: readonly string[] = ['cpu', 'cpuacct', 'memory', 'blkio', 'pids'] satisfies readonly Counted[];

/** A hierarchy of control groups, as `/proc/PID/mountinfo` tells of it. */
export interface GroupMount {
  /** Of version 1 those that are counted here; version 2 has one hierarchy for all. */
  readonly counts: readonly Counted[] | 'all';
  /** Group that is seen at the mount point. */
  readonly root: string;
  readonly mountPoint: string;
}

export interface GroupFolder {
  readonly version: 1 | 2;
  /** On the machine. */
  readonly path: string;
}

/** From the text of `/proc/PID/mountinfo` (proc(5)). */
export function groupMounts(mountInfo: string): readonly GroupMount[] {
  return mountInfo.split('\n').flatMap((line): readonly GroupMount[] => {
    const [left = '', right = ''] = line.split(' - ');
    const [, , , root = '', mountPoint = ''] = left.split(' ');
    const [type, , options = ''] = right.split(' ');
    if (type === 'cgroup2') return [{ counts: 'all', root, mountPoint }];
    if (type !== 'cgroup') return [];
    const counts = options.split(',').filter((option): option is Counted => counted.includes(option));
    return counts.length === 0 ? [] : [{ counts, root, mountPoint }];
  });
}

/** The folder that counts for a process, from the text of its `/proc/PID/cgroup`; undefined when nothing does. */
export function groupFolder(
  mounts: readonly GroupMount[],
  processGroups: string,
  wanted: Counted,
): GroupFolder | undefined {
  const groups = processGroups.split('\n').map((line) => {
    const [, controllers = '', ...path] = line.split(':');
    return { controllers: controllers.split(','), path: path.join(':') };
  });
  // Where both versions are mounted, only the old one counts.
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

/** A container sees its own part of the hierarchy only: what stands above it is no part of the path. */
function belowRoot(root: string, path: string): string {
  if (root === '/' || (path !== root && !path.startsWith(`${root}/`))) return path;
  return path.slice(root.length);
}
