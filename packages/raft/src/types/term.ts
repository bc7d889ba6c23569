declare const termBrand: unique symbol;

/**
 * A Raft term: 0 before the first election, incremented by every candidacy, never decreased. At most one leader per
 * term.
 */
export type Term = number & { readonly [termBrand]: true };

/** Checks the range once; afterwards the type is trusted. */
export function term(value: number): Term {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`a term must be an integer >= 0, got ${value}`);
  return value as Term;
}

export const noTerm: Term = term(0);
