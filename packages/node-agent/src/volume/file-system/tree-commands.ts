// How the agent copies a tree: with owners, modes, times, hard and symbolic links, extended attributes, ACLs, holes and
// special files. Every copy of a volume takes its commands from here, and `tree-attributes.integration.test.ts` runs them
// all. The texts are shell commands for `set -e`. Paths in arguments are shell words, such as `"$1"`.
import { constants } from 'node:fs';
import { copyFile, open } from 'node:fs/promises';
import { shellWord } from '@berth/api';

/** With these, `cp` clones where the file system has reflinks, and otherwise copies. The source and the target follow. */
export const copyArguments: readonly string[] = ['-a', '--reflink=auto', '-T'];

/** Fails without reflinks, and stays on one file system. */
export const cloneCommand = 'cp -a -x --reflink=always';

const rsyncAttributes = [
  ...['--acls', '--xattrs', '--numeric-ids'],
  // Compares nanoseconds. Otherwise a second change within the same second would be missed.
  '--modify-window=-1',
  // XFS also shows an ACL as `trusted.SGI_ACL_FILE`. rsync would remove that from the copy, and so the ACL.
  ...['--filter=-x system.*', '--filter=-x trusted.SGI_ACL_*'],
];

/** For a copy from another node. SELinux labels belong to the node. The caller decides about `--sparse`. */
export const remoteRsyncArguments: readonly string[] = [
  ...['--archive', '--hard-links', ...rsyncAttributes],
  '--filter=-x security.selinux',
];

const words = (list: readonly string[]): string => list.map(shellWord).join(' ');

/** For a copy within the node. */
export const rsyncTreeOptions: string = words(['--archive', '--hard-links', '--sparse', ...rsyncAttributes]);

/** For the attributes of directories, without their entries. */
export const rsyncDirectoryOptions: string = words([
  ...['--dirs', '--perms', '--owner', '--group', '--times'],
  ...rsyncAttributes,
]);

export const requireRsync =
  "command -v rsync >/dev/null || { echo 'rsync is not installed: install the package rsync on this node' >&2; exit 127; }";

/** Defines `can_clone`, which says whether `cloneCommand` works in the working directory, and why not. */
export const cloneProbe: string = `can_clone() {
  cloned=0
  { echo >.probe && ${cloneCommand} .probe .probe-clone; } || cloned=1
  rm -f .probe .probe-clone
  return $cloned
}`;

/** O_TMPFILE of Linux without O_DIRECTORY, whose value depends on the architecture. */
const unnamedFile = 0o20000000 | constants.O_DIRECTORY | constants.O_RDWR;

/** Asks only the file system, and not `cp`. The cloned file has no name, so nothing appears among the volumes. */
export async function hasReflinks(directory: string): Promise<boolean> {
  try {
    await using from = await open(directory, unnamedFile);
    await using to = await open(directory, unnamedFile);
    await copyFile(`/proc/self/fd/${from.fd}`, `/proc/self/fd/${to.fd}`, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch {
    return false;
  }
}

/**
 * Mounts a root file system at `root` that has only these programs, in `/tools`, and their libraries. In a `chroot` there,
 * no link leads beyond the volumes that `confinedMount` adds. It needs private mounts.
 */
export function programRoot(root: string, programs: readonly string[]): string {
  return `mount -n -t tmpfs -o size=64m,mode=700 tmpfs ${root}
mkdir ${root}/tools
programs="${programs.map((name) => `$(command -v ${name})`).join(' ')}"
cp -L $programs ${root}/tools
cp -L --parents $(ldd $programs 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | sort -u) ${root}`;
}

/** Shows a directory below a `programRoot`, where its devices and programs do not work. `access` is `ro` or `rw`. */
export function confinedMount(from: string, to: string, access: string, bind = '--bind'): string {
  return `mount -n ${bind} ${from} ${to}
mount -n -o remount,bind,nodev,nosuid,noexec,${access} ${to}`;
}

/**
 * Makes a private bind mount follow no symbolic link, because a pod can replace any path with one while it is copied.
 * Older systems ignore the option, so the caller must check the result.
 */
export function remountWithoutLinks(mount: string, access?: 'ro' | 'rw'): string {
  return `mount -n -o remount,bind,nodev,nosymfollow${access ? `,${access}` : ''} ${mount}`;
}

/** `remountWithoutLinks` with its check. `purpose` is the subject of the error message. */
export function requireWithoutLinks(mount: string, purpose: string, access?: 'ro' | 'rw'): string {
  return `${remountWithoutLinks(mount, access)} &&
  findmnt -n -o VFS-OPTIONS -T ${mount} | tail -n 1 | grep -q nosymfollow ||
  { echo '${purpose} needs Linux 5.10 and util-linux 2.37' >&2; exit 1; }`;
}

/** Binds a host directory, of which a pod can replace any part with a link. The working directory holds it after the check. */
export function bindRealDirectory(directory: string, to: string, bind: '--bind' | '--rbind' = '--bind'): string {
  return `cd -P ${directory}
[ "$(pwd -P)" = ${directory} ] || { echo ${directory} leads through a symbolic link >&2; exit 1; }
mount -n --no-canonicalize ${bind} . ${to}`;
}
