import type { DataLoss } from '@berth/api/databases';

export type FileLoss = Pick<DataLoss, 'change' | 'count' | 'examples' | 'excused' | 'scripted' | 'table' | 'total'>;

export interface ComparedFiles {
  /** The files and directories of servers, which are not compared. The empty path is the whole volume. */
  readonly skipped: readonly string[];
  /** The release has begun after this time. */
  readonly markedMs: number;
}

type Roots = Readonly<Record<'before' | 'after', string>>;

export interface FileSurvey {
  /** Without links, as restic counts them. */
  readonly files: number;
  /** The paths of the files that have one of the names in `markers`. */
  readonly marked: readonly string[];
  readonly sqlite: readonly string[];
}

export interface FileChanges {
  /** Those of the baseline. */
  readonly files: number;
  readonly losses: readonly FileLoss[];
  /** SQLite files are compared by their rows instead. `changed` includes those that are new or gone. */
  readonly sqlite: Readonly<Record<'before' | 'after' | 'changed', readonly string[]>>;
}

/** The input of each command of `file-store-program.ts`, and its result. Paths within a volume are relative. */
export interface FileCommands {
  readonly survey: [{ readonly root: string; readonly markers: readonly string[] }, FileSurvey];
  readonly compare: [Roots & ComparedFiles, FileChanges];
  /** Notes the losses that the one-off services have caused alone, at `after`. */
  readonly attribute: [Roots, readonly FileLoss[]];
  /** Excuses the losses that the baseline at `root` has had since the comparison. */
  readonly excuse: [{ readonly root: string; readonly excusesScripts: boolean }, readonly FileLoss[]];
  /** Clones SQLite files with their journals into the directory `to`, each named by its index. Gives those that exist. */
  readonly clone: [
    { readonly root: string; readonly paths: readonly string[]; readonly to: string },
    readonly string[],
  ];
}
