/** Marks a switch over a union as exhaustive: an unhandled case fails at compile time. */
export function unreachable(value: never): never {
  throw new TypeError(`unexpected case: ${JSON.stringify(value)}`);
}
