import type { FileVersion } from '@berth/api/stack';

/** The files of a checkout at the path of a bind mount. A name is relative to it, and empty for a single file. */
export interface MountedFiles {
  readonly isInGit: boolean;
  /** The files that Git tracks and that exist. */
  readonly tracked: readonly string[];
  /** The other files that Git does not ignore, without the files of databases. */
  untracked(): readonly { readonly name: string; readonly bytes: number }[];
  /** Those of the names that Git ignores, whether or not they exist. */
  ignored(names: readonly string[]): readonly string[];
  versionOf(name: string): FileVersion;
  /** The version of a tracked file without its changes in the working tree. */
  stagedVersionOf(name: string): FileVersion;
  /** Its versions in the commits. `isComplete`: the clone has the whole history. */
  historyOf(name: string): { readonly versions: readonly FileVersion[]; readonly isComplete: boolean };
  isBinary(name: string): boolean;
  /** Of a single file that is no database. */
  readonly inode: string | undefined;
  /** A digest of the value. With `isPrivate`, it differs in each command, so that nobody can test guesses against it. */
  digestOf(value: unknown, options: { readonly isPrivate: boolean }): string;
}
