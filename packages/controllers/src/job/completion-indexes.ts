/** Completion indexes in the format of a Job's status: `0-2,5`. */

function parseRanges(text: string | undefined): readonly (readonly [first: number, last: number])[] {
  return (text ?? '').split(',').flatMap((part) => {
    const [first, last = first] = part.split('-');
    return first ? [[Number(first), Number(last)] as const] : [];
  });
}

/** Only for a status, in which each index stands for a pod that has run. A spec can name billions. */
export function parseIndexes(text: string | undefined): ReadonlySet<number> {
  const indexes = new Set<number>();
  for (const [first, last] of parseRanges(text)) for (let index = first; index <= last; index += 1) indexes.add(index);
  return indexes;
}

/** How many indexes the ascending ranges of `text` name, and how many of those are in `indexes`. */
export function countIndexes(
  text: string,
  indexes: Iterable<number>,
): { readonly named: number; readonly found: number } {
  const sorted = Int32Array.from(indexes).sort();
  let [named, found, at] = [0, 0, 0];
  for (const [first, last] of parseRanges(text)) {
    named += last - first + 1;
    for (; at < sorted.length && (sorted[at] as number) <= last; at += 1)
      if ((sorted[at] as number) >= first) found += 1;
  }
  return { named, found };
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
