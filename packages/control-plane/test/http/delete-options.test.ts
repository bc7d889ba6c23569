import { expect, test } from 'vitest';
import type { ApiCall } from '../../src/rest/api-call.ts';
import { deleteOptions } from '../../src/rest/bodies/delete-options.ts';

test.each<[Readonly<Record<string, string | number | boolean>>, object]>([
  [{}, {}],
  [{ gracePeriodSeconds: 0 }, { gracePeriodSeconds: 0 }],
  [{ propagationPolicy: 'Foreground' }, { propagation: 'Foreground' }],
  [{ propagationPolicy: 'Orphan' }, { propagation: 'Orphan' }],
  [{ orphanDependents: true }, { propagation: 'Orphan' }],
  [{ orphanDependents: false }, { propagation: 'Background' }],
])('a deletion without a body takes %j from the query', (options, wanted) => {
  const query = Object.fromEntries(Object.entries(options).map(([name, value]) => [name, String(value)]));
  expect(deleteOptions({ query, request: {} } as ApiCall).request).toEqual(wanted);
});
