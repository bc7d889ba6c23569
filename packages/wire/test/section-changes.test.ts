import { expect, test } from 'vitest';
import { decodeEntries, encodeEntries } from '../src/section-changes.ts';

const list = Array.from({ length: 2_000 }, (_, at) => ({ name: `pod-${at * 7_919}`, note: '{😀' }));
const item = { name: 'new', note: '{😁' };

test.each([
  ['no change', list],
  ['a new first item', [item, ...list]],
  ['a new last item', [...list, item]],
  ['a repeated item', list.toSpliced(500, 0, ...list.slice(500, 501))],
  ['a removed item', list.toSpliced(1_000, 1)],
  ['two distant changes', list.with(3, item).with(1_900, item)],
  ['an emptied list', []],
])('a long entry arrives whole in few bytes after %s', (_, after) => {
  const bytes = encodeEntries([{ key: 'a', before: JSON.stringify(list), after: JSON.stringify(after) }]);
  expect(decodeEntries(bytes, new Map([['a', list]]))).toEqual([['a', after]]);
  expect(bytes.length).toBeLessThan(200);
});
