/** A group of guards or one planted bug, which becomes one row of the report. */
export interface Trial {
  readonly name: string;
  /** The source files that it changes, below `packages/`. */
  readonly files: readonly string[];
  /** `selected` are some of `files`. Rejects if the tests cannot run. */
  run(selected: readonly string[]): Promise<Outcome>;
}

export interface Outcome {
  /** The row, without the name. */
  readonly cells: readonly (number | string)[];
  /** Without the equivalent mutants. */
  readonly total: number;
  readonly caught: number;
  /** Any problem fails the command. */
  readonly problems: readonly string[];
}

export interface Suite {
  readonly columns: readonly string[];
  readonly trials: readonly Trial[];
  readonly concurrency: number;
}
