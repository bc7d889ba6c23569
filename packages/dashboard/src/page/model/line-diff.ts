import { diffLines } from 'diff';

export interface DiffPart {
  /** `folded` lines are unchanged and far from any change. */
  readonly type: 'same' | 'folded' | 'added' | 'removed';
  readonly lines: readonly string[];
}

const contextLines = 3;
/** Texts that differ in more lines are shown as removed and added in full, so that the page does not freeze. */
const editsMax = 2_000;

/** The lines of two texts in the order of a unified diff. Empty if the texts are equal. */
export function lineDiff(before: string, after: string): readonly DiffPart[] {
  if (before === after) return [];
  const changes = diffLines(before, after, { maxEditLength: editsMax }) ?? [
    { value: before, removed: true, added: false },
    { value: after, removed: false, added: true },
  ];
  const parts = changes.flatMap(({ added, removed, value }, index): readonly DiffPart[] => {
    const lines = value === '' ? [] : value.replace(/\n$/, '').split('\n');
    if (added || removed) return [{ type: added ? 'added' : 'removed', lines }];
    const from = index === 0 ? 0 : contextLines;
    const to = index === changes.length - 1 ? lines.length : lines.length - contextLines;
    if (to - from <= contextLines) return [{ type: 'same', lines }];
    return [
      { type: 'same', lines: lines.slice(0, from) },
      { type: 'folded', lines: lines.slice(from, to) },
      { type: 'same', lines: lines.slice(to) },
    ];
  });
  return parts.filter(({ lines }) => lines.length > 0);
}
