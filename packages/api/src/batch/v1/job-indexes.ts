/** Both bounds are inclusive. */
export type IndexRange = readonly [first: number, last: number];

/**
 * Parses a list such as `0-2,5`, which must ascend and stay below `completions`. A string result is an error message.
 */
export function parseIndexRanges(list: string, completions: number): readonly IndexRange[] | string {
  const ranges: IndexRange[] = [];
  for (const part of list === '' ? [] : list.split(',')) {
    const [, from, to] = /^\+?(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    if (from === undefined) return `expected an index or a range such as 0-2, found ${JSON.stringify(part)}`;
    const [first, last] = [Number(from), Number(to ?? from)];
    if (last >= completions) return `index ${last} must be less than completions (${completions})`;
    if (first <= (ranges.at(-1)?.[1] ?? -1) || (to !== undefined && last <= first))
      return `indexes must increase, found ${JSON.stringify(part)}`;
    ranges.push([first, last]);
  }
  return ranges;
}

/** The lowest index that two ascending lists have in common. */
export function firstCommonIndex(one: readonly IndexRange[], other: readonly IndexRange[]): number | undefined {
  let at = 0;
  for (const [first, last] of one) {
    while ((other[at]?.[1] ?? Number.POSITIVE_INFINITY) < first) at += 1;
    const start = other[at]?.[0];
    if (start !== undefined && start <= last) return Math.max(start, first);
  }
  return undefined;
}
