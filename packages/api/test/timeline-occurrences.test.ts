import { expect, test } from 'vitest';
import {
  backupOccurrences,
  replicaOccurrences,
  serverOccurrences,
  volumeOccurrences,
  workloadOccurrences,
} from '../src/entry/timeline.ts';
import { stoppedAnnotation } from '../src/index.ts';
import { localVolumeDriver } from '../src/storage/v1/local-volume.ts';
import { withVolumeHistory } from '../src/volume/volume-history.ts';

const textsOf = (all: readonly { readonly text: string }[]) => all.map(({ text }) => text);
const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' };
const pod = (container: object, metadata: object = {}) =>
  ({
    metadata: { labels, ...metadata },
    spec: { containers: [] },
    status: { containerStatuses: [{ name: 'web', ...container }] },
  }) as never;

test.each([
  ['an exit after a deletion', { state: { terminated: { exitCode: 143 } } }, { deletionTimestamp: 'now' }, []],
  ['a successful end', { state: { terminated: { exitCode: 0, reason: 'Completed' } } }, {}, []],
  [
    'a successful end with a restart',
    { restartCount: 1, lastState: { terminated: { exitCode: 0, reason: 'Completed' } } },
    {},
    ['web exited with code 0, and was started again'],
  ],
  [
    'a requested restart',
    { state: { terminated: { exitCode: 143, reason: 'RestartRequested' } } },
    {},
    ['web was restarted on request'],
  ],
])('%s', (_case, container, metadata, texts) => {
  expect(textsOf(replicaOccurrences(pod({}), pod(container, metadata)))).toEqual(texts);
});

test('a boot shows that the only server was down', () => {
  const node = (bootID: string) => ({ metadata: { name: 'n1' }, status: { nodeInfo: { bootID } } }) as never;
  expect(textsOf(serverOccurrences(node('a'), node('b')))).toEqual(['server n1 was down, and has booted again']);
  expect(serverOccurrences(node(''), node('b'))).toEqual([]);
});

test.each([
  ['Namespace', 'the backup b has failed: claim x is lost'],
  ['Cluster', 'the backup b of the cluster has failed'],
])('a failed backup with the scope %s names only what belongs to the stack', (scope, text) => {
  const backup = (phase: string) =>
    ({ metadata: { name: 'b' }, spec: { scope }, status: { phase, message: 'claim x is lost' } }) as never;
  expect(textsOf(backupOccurrences(backup('Running'), backup('Failed')))).toEqual([text]);
  expect(backupOccurrences(backup('Failed'), backup('Failed'))).toEqual([]);
});

test('a failover says once what it has lost', () => {
  const on = (node: string) => ({
    metadata: {},
    spec: { csi: { driver: localVolumeDriver, volumeHandle: 'd', volumeAttributes: { node } } },
  });
  const request = { kind: 'failover', isAutomatic: true, copyMs: 0, hadStopped: false } as const;
  const former = [{ nodeName: 'a', directory: 'd', generation: 25_000, request }];
  const after = withVolumeHistory(on('b'), { generation: 25_000, former }) as never;
  expect(textsOf(volumeOccurrences(on('a') as never, after, 'db'))).toEqual([
    'the volume db has failed over automatically from server a to b, and has lost all writes since 1970-01-01T00:00:00Z (at least 25 seconds)',
  ]);
  expect(volumeOccurrences(after, after, 'db')).toEqual([]);
});

test('a stop and a start of a service', () => {
  const running = { metadata: { name: 'web' }, spec: { replicas: 1 } } as never;
  const stopped = {
    metadata: { name: 'web', annotations: { [stoppedAnnotation]: '1' } },
    spec: { replicas: 0 },
  } as never;
  expect(textsOf([...workloadOccurrences(running, stopped), ...workloadOccurrences(stopped, running)])).toEqual([
    'web was stopped',
    'web was started again',
  ]);
});
