import type { Patch } from '../source-patches.ts';

/**
 * A deliberately injected bug. The source text is changed while a test process loads it, so a mutant costs the product
 * nothing and cannot be enabled in production.
 */
export interface Mutant {
  readonly id: string;
  readonly bug: string;
  /** By what it should be caught: random search, a script, or both. */
  readonly expected: 'search' | 'script' | 'both';
  /** The options that the search of the whole cluster needs to reach the bug. */
  readonly searchArguments?: readonly string[];
  /** The bug needs many nodes, so `sim:scale` runs with these arguments instead of the search. */
  readonly scaleArguments?: string;
  readonly patches: readonly Patch[];
}

type Replacement = readonly [file: string, find: string, replace: string];

/** A mutant that the search should find. */
export function mutant(id: string, bug: string, ...replacements: readonly Replacement[]): Mutant {
  const patches = replacements.map(([file, find, replace]) => ({ file, find, replace }));
  return { id, bug, expected: 'search', patches };
}
