import { expect, test } from 'vitest';
import { guarantees } from '../system/support/guarantees.ts';
import { tablesOf } from './markdown.ts';
import { readSource } from './source-tree.ts';

const page = 'test/guarantees.md';

test('the guaranteed times are exactly the thresholds of the cluster benchmark', () => {
  const rows = tablesOf(readSource(page)).flatMap((table) => table.rows);
  const documented = rows.flatMap(([, , , within = '']) =>
    within === '' ? [] : [Number(within.replace(/ s$/, '')) * 1000],
  );
  const gates = Object.values(guarantees).map(({ gateMs }) => gateMs);
  expect(documented.toSorted((a, b) => a - b)).toEqual(gates.toSorted((a, b) => a - b));
});
