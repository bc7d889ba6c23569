/** Completion indexes in the format of a Job's status: `0-2,5`. */

export function parseIndexes(text: string | undefined): ReadonlySet<number> {
  const indexes = new Set<number>();
  for (const part of (text ?? '').split(',')) {
    const [first, last = first] = part.split('-');
    if (first === undefined || first === '') continue;
    for (let index = Number(first); index <= Number(last); index += 1) indexes.add(index);
  }
  return indexes;
}

/** Undefined for none. Two neighbours are written `1,2`, more as a range. */
export function formatIndexes(indexes: Iterable<number>): string | undefined {
  const parts: string[] = [];
  let run: number[] = [];
  const close = (): void => {
    const [first, last] = [run[0], run.at(-1)];
    if (first !== undefined) parts.push(run.length > 2 ? `${first}-${last}` : run.join(','));
    run = [];
  };
  for (const index of [...indexes].sort((left, right) => left - right)) {
    if (run.length > 0 && index !== (run.at(-1) ?? 0) + 1) close();
    run.push(index);
  }
  close();
  return parts.length === 0 ? undefined : parts.join(',');
}
