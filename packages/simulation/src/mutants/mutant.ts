/** A text replacement in the product or the simulated driver. `find` occurs exactly once in the file. */
export interface Patch {
  /** Below `packages/`. */
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/**
 * A deliberately injected bug. The source text is changed while a test process loads it, so a mutant costs the product
 * nothing and cannot be enabled in production.
 */
export interface Mutant {
  readonly id: string;
  readonly bug: string;
  /** By what it should be caught: random search, a script, or both. */
  readonly expected: 'search' | 'script' | 'both';
  /** The search of the whole cluster needs `--operations` to reach the bug. */
  readonly needsOperations?: true;
  /** Likewise for `--canaries`. */
  readonly needsCanaries?: true;
  /** Likewise for `--wakes`. */
  readonly needsWakes?: true;
  /** Likewise for `--recoveries`. */
  readonly needsRecoveries?: true;
  /** The bug needs many nodes, so `sim:scale` runs with these arguments instead of the search. */
  readonly scaleArguments?: string;
  readonly patches: readonly Patch[];
}

/** A mutant of one replacement, which the search should find. */
export function plantedMutant(id: string, bug: string, file: string, find: string, replace: string): Mutant {
  return { id, bug, expected: 'search', patches: [{ file, find, replace }] };
}
