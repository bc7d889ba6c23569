import { expect, test } from 'vitest';
import { logsToRemove } from '../../src/retained-logs/log-retention.ts';
import type { NodeRun } from '../../src/retained-logs/retained-files.ts';
import { selectedRuns } from '../../src/retained-logs/run-endpoints.ts';

const logs = [
  { namespace: 'large', bytes: 50, removedAtMs: 5 },
  { namespace: 'large', bytes: 50, removedAtMs: 4 },
  ...[1, 2, 3].map((removedAtMs) => ({ namespace: 'many', bytes: 20, removedAtMs })),
];

test.each([
  ['nothing at the limits', {}, []],
  ['what has expired', { retentionMs: 8 }, [1, 2]],
  ['the oldest of the namespace with the most bytes', { bytesMax: 159 }, [4]],
  ['from another namespace once that uses more', { bytesMax: 109 }, [4, 1]],
  ['the oldest of the namespace with the most logs', { countMax: 4 }, [1]],
  ['from the namespace with the oldest log if two use the same', { countMax: 3 }, [1, 2]],
  ['everything without space', { bytesMax: 0 }, [5, 4, 1, 2, 3]],
])('retention removes %s', (_title, change, times) => {
  const removed = logsToRemove(logs, { retentionMs: 10, bytesMax: 160, countMax: 5, ...change }, 10);
  expect(removed.map(({ removedAtMs }) => removedAtMs)).toEqual(times);
});

test.each([
  ['namespaceUid=u', 1],
  ['namespaceUid=u&pod=p&owner=Job/j&labelSelector=a=b', 1],
  ['', 0],
  ['namespaceUid=later', 0],
  ['namespaceUid=u&pod=q', 0],
  ['namespaceUid=u&owner=Job/k', 0],
  ['namespaceUid=u&labelSelector=a=c', 0],
])('the query "%s" selects %i runs', (query, count) => {
  const run: Partial<NodeRun> = { namespaceUid: 'u', pod: 'p', owners: ['Job/j'], labels: { a: 'b' } };
  expect(selectedRuns([run as NodeRun], new URLSearchParams(query))).toHaveLength(count);
});
