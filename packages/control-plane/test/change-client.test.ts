import type { HistoryChange } from '@berth/registry';
import { expect, test } from 'vitest';
import { changeRecordOf } from '../src/rest/history/change-record.ts';

test.each([
  ['2026-05-02T10:00:01Z', 'kubectl-create'],
  ['2026-05-02T10:07:00Z', undefined],
])('an object whose manager wrote at 10:00, and that is created at %s, has the client %s', (time, client) => {
  const managedFields = [{ manager: 'kubectl-create', operation: 'Update', time: '2026-05-02T10:00:00Z' }];
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'restored', managedFields } };
  const kv = { key: '/registry/configmaps/shop/restored', modRevision: 7, value: Buffer.from(JSON.stringify(object)) };
  const change = { cause: 'user:bob', revision: 7, wallMs: Date.parse(time), event: { kind: 'put', kv } };
  expect(changeRecordOf(change as unknown as HistoryChange).by).toEqual({ kind: 'user', name: 'bob', client });
});
