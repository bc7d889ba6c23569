declare const memberIdBrand: unique symbol;

/**
 * Identifies one data directory permanently. An ID is never reused, even after its member was removed (rule 44). A
 * server that lost its directory rejoins with a new ID.
 */
export type MemberId = number & { readonly [memberIdBrand]: true };

/** Checks the range once; afterwards the type is trusted. */
export function memberId(value: number): MemberId {
  if (!Number.isSafeInteger(value) || value < 1)
    throw new RangeError(`a member id must be an integer >= 1, got ${value}`);
  return value as MemberId;
}
