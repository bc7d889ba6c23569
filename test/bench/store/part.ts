import type { Row } from './row.ts';

/** The durations and sizes of the measurements. */
export interface Extent {
  readonly warmUpMs: number;
  readonly runMs: number;
  readonly pairs: number;
  readonly kills: number;
  readonly electionMinutes: number;
  /** The number of entries by which a follower lags. */
  readonly entries: number;
  /** The size of the state that a new member receives. */
  readonly stateMiB: number;
  readonly stalls: number;
}

export interface Bench {
  readonly extent: Extent;
  /** An empty directory on the measured disk. */
  readonly directory: string;
  /** Prints a progress line. */
  log(line: string): void;
}

/** Rows that are measured together, with clusters of their own. */
export interface Part {
  readonly name: string;
  readonly about: string;
  /** Describes the settings that this part uses, for the results page. */
  extent(extent: Extent): string;
  measure(bench: Bench): Promise<Row[]>;
}
