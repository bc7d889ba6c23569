import { basename, dirname } from 'node:path';
import { type Pod, shellWord } from '@berth/api';
import { type OmittedPath, savedFileName, savedNoDataName, usesHostDirectory } from '@berth/api/backup';
import { bindRealDirectory, requireWithoutLinks } from '../file-system/tree-commands.ts';

/** What a host path is on this node. */
export interface HostSource {
  /** As the pods mount it. */
  readonly path: string;
  /** Without symbolic links. */
  readonly real: string;
  /** `no data` is a socket, a device or a pseudo file system. */
  readonly kind: 'directory' | 'file' | 'missing' | 'no data';
  readonly isMountPoint: boolean;
  /** What is left out on purpose, such as an excluded mount or a backup target. Relative to the directory. */
  readonly skipped: readonly string[];
  /** Relative to the directory. */
  readonly mountPoints: readonly string[];
  /** The data below the path that a capture lacks. */
  readonly omitted: readonly OmittedPath[];
}

/** Pods can reach the same files through a link and without it. */
export function usesHostSource(pod: Pod, namespace: string, { path, real }: HostSource): boolean {
  return usesHostDirectory(pod, namespace, path) || usesHostDirectory(pod, namespace, real);
}

function bound(directory: string, option: '--bind' | '--rbind'): string {
  return `
mkdir -p "$bound"
${bindRealDirectory(shellWord(directory), '"$bound"', option)}
${requireWithoutLinks('"$bound"', 'the copy of a host path', 'ro')}`;
}

/**
 * Shell commands that make the directory `$view` show what is saved of the source, and that follow no link. They need
 * `set -e` and private mounts. A file appears as the only entry, so that every copy is a directory. `$content` is the
 * data itself.
 */
export function hostView({ kind, real, skipped }: HostSource): string {
  if (kind === 'directory')
    return `bound=$view content=$view${bound(real, '--bind')}
mkdir -p "$view.directory"
[ -e "$view.file" ] || : >"$view.file"
for entry in ${skipped.map(shellWord).join(' ')}; do
  if [ -d "$view/$entry" ]; then mount -n --no-canonicalize --bind "$view.directory" "$view/$entry"
  elif [ -f "$view/$entry" ]; then mount -n --no-canonicalize --bind "$view.file" "$view/$entry"; fi
done`;
  const [name, other] = kind === 'file' ? [savedFileName, savedNoDataName] : [savedNoDataName, savedFileName];
  const entry = `content=$view/${name}
mkdir -p "$view"
[ -e "$content" ] || { rm -f "$view/${other}"; : >"$content"; }`;
  if (kind !== 'file') return entry;
  return `${entry}
bound=$view.parent${bound(dirname(real), '--rbind')}
mount -n --no-canonicalize --bind "$bound"/${shellWord(basename(real))} "$content"
[ -f "$content" ] || { echo ${shellWord(real)} is no longer a file >&2; exit 1; }`;
}
