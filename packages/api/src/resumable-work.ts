/** Work that yields wherever its caller may let other work run first. */
export type Resumable<T> = Generator<void, T, void>;

/** Runs the work to its end without a pause. */
export function completed<T>(work: Resumable<T>): T {
  for (;;) {
    const next = work.next();
    if (next.done === true) return next.value;
  }
}

/** Like `map`, but yields after each item. */
export function* mapResumably<T, U>(items: Iterable<T>, convert: (item: T) => U): Resumable<U[]> {
  const results: U[] = [];
  for (const item of items) {
    results.push(convert(item));
    yield;
  }
  return results;
}
