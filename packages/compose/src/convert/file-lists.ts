// Which files of a checkout are project files, as opposed to the data of a program.
import { absentFile, versionIn } from '@berth/api/stack';
import type { MountedFiles } from '../project/mounted-files.ts';
import type { FileList } from './file-comparison.ts';
import { isPlaceholder } from './local-files.ts';

/** Each deploy reads the files, and each pod gets a copy. If a mount has more untracked files, they count as data. */
export const untrackedMax: Readonly<Record<'bytes' | 'files', number>> = { bytes: 256 * 2 ** 20, files: 5_000 };

/** Undefined if there are too many. A directory in which Git tracks nothing holds data, so only its texts count. */
export function untrackedNames(checkout: MountedFiles): readonly string[] | undefined {
  const all = checkout.untracked().filter(({ name }) => !isPlaceholder(name));
  const bytes = all.reduce((sum, each) => sum + each.bytes, 0);
  if (all.length > untrackedMax.files || bytes > untrackedMax.bytes) return undefined;
  const isCode = !checkout.isInGit || trackedNames(checkout).length > 0;
  return all.map(({ name }) => name).filter((name) => isCode || !checkout.isBinary(name));
}

function trackedNames({ tracked }: MountedFiles): readonly string[] {
  return tracked.filter((name) => !isPlaceholder(name));
}

/** The files that a checkout sends. A file is removed only if Git has tracked it, and does not ignore it now. */
export function sentFiles(checkout: MountedFiles, untracked: readonly string[], base: FileList | undefined): FileList {
  const own = new Map([...trackedNames(checkout), ...untracked].map((name) => [name, checkout.versionOf(name)]));
  const missing = Object.entries(base?.files ?? {}).filter(([name]) => !own.has(name));
  const lasting = new Set([...(base?.untracked ?? []), ...checkout.ignored(missing.map(([name]) => name))]);
  const kept = missing.filter(
    ([name]) => !checkout.isInGit || lasting.has(name) || checkout.versionOf(name) !== absentFile,
  );
  return listOf([...own, ...kept], [...untracked, ...kept.map(([name]) => name)]);
}

/**
 * The files of a checkout that a service mounts directly. Where a service can write, only what Git has staged counts,
 * and what an earlier deploy has delivered there.
 */
export function mountedFiles(
  checkout: MountedFiles,
  isWritten: (name: string) => boolean,
  base: FileList | undefined,
): FileList {
  const before = base?.files ?? {};
  const isAsBefore = (name: string): boolean => checkout.versionOf(name) === versionIn(before, name);
  const tracked = trackedNames(checkout).map(
    (name) =>
      [name, isWritten(name) && !isAsBefore(name) ? checkout.stagedVersionOf(name) : checkout.versionOf(name)] as const,
  );
  const known = new Set(checkout.tracked);
  const delivered = Object.entries(before).filter(
    ([name]) => !known.has(name) && isWritten(name) && checkout.versionOf(name) !== absentFile,
  );
  const read = (isWritten('') ? [] : (untrackedNames(checkout) ?? [])).filter((name) => !isWritten(name));
  const others = [...delivered, ...read.map((name) => [name, checkout.versionOf(name)] as const)];
  return listOf(
    [...tracked, ...others],
    others.map(([name]) => name),
  );
}

function listOf(entries: readonly (readonly [string, string])[], untracked: readonly string[]): FileList {
  const present = entries.filter(([, version]) => version !== absentFile);
  return {
    files: Object.fromEntries(present.toSorted(([one], [other]) => (one < other ? -1 : 1))),
    untracked: untracked.toSorted(),
  };
}
