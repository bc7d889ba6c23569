/**
 * Remembers the last result of a pure function for each entry, for as long as the entry lives. Entries of the network
 * table and of sections are never modified, and keep their identity until the servers change them.
 *
 * The other inputs are compared by identity. If they differ, `isAffected` may still declare the last result valid.
 * Callers share a result, so they must not modify it.
 */
export function perEntry<Entry extends object, Inputs extends readonly unknown[], Result>(
  compute: (entry: Entry, ...inputs: Inputs) => Result,
  isAffected: (entry: Entry, before: Inputs, after: Inputs) => boolean = () => true,
): (entry: Entry, ...inputs: Inputs) => Result {
  const known = new WeakMap<Entry, { inputs: Inputs; readonly result: Result }>();
  return (entry, ...inputs) => {
    const last = known.get(entry);
    if (last !== undefined && areSame(last.inputs, inputs)) return last.result;
    if (last !== undefined && !isAffected(entry, last.inputs, inputs)) {
      last.inputs = inputs;
      return last.result;
    }
    const result = compute(entry, ...inputs);
    known.set(entry, { inputs, result });
    return result;
  };
}

function areSame(left: readonly unknown[], right: readonly unknown[]): boolean {
  return left.length === right.length && left.every((each, at) => each === right[at]);
}
