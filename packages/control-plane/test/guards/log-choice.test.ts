import { expect, test } from 'vitest';
import type { CatalogEntry, SavedVolume } from '../../src/backup/backup-catalog.ts';
import { logBasesOf, logLimitMs, logRecovery } from '../../src/backup/log-choice.ts';

const history = {
  id: 'a',
  part: 'db',
  path: '',
  system: '7',
  timeline: 1,
  sinceMs: 0,
  segmentBytes: 2 ** 24,
  pageBytes: 8_192,
};
const log = { history, fromLsn: 1, endLsn: 2, endMs: 3 };
const server = { service: 'db', kind: 'postgresql', directory: '/data', path: '', databases: [], log };
const volumeOf = (snapshot: string, servers: readonly object[], changes = {}) =>
  ({ namespace: 'shop', claim: snapshot, snapshot, servers: JSON.stringify(servers), ...changes }) as SavedVolume;
const volume = volumeOf('db', [server]);
const entry = {
  name: 'night',
  namespace: 'shop',
  scope: 'Namespace',
  time: '1970-01-01T00:00:10Z',
  timeMs: 10_000,
  isComplete: true,
} as CatalogEntry;
const manifest = { namespaces: { shop: 'uid' }, volumes: [volume] };

const choice = (at: string | undefined, isLost: boolean, later?: Partial<CatalogEntry>) =>
  logRecovery(
    { at, entry, entries: [entry, ...(later ? [{ ...entry, timeMs: 20_000, ...later }] : [])], manifest },
    volume,
    { isLost },
  );

test('by default, only the newest backup of lost data gets the log', () => {
  expect(choice(undefined, true)).toStrictEqual({ bases: [{ ...log, snapshot: 'db' }], namespaceUid: 'uid' });
  expect(choice(undefined, false)).toBeUndefined();
  expect([{}, { scope: 'Cluster', namespace: 'kube-system' }].map((later) => choice(undefined, true, later))).toEqual([
    undefined,
    undefined,
  ]);
  for (const later of [{ isComplete: false }, { isAbandoned: true }, { namespace: 'blog' }])
    expect(choice(undefined, true, later)).toBeDefined();
});

test('--at decides instead, and a time before the backup is refused', () => {
  expect([choice('backup', true), choice('end', false, {})?.bases.length]).toEqual([undefined, 1]);
  expect([choice('1970-01-01T00:00:10Z', false)?.untilMs, choice('end', false)?.untilMs]).toEqual([10_000, undefined]);
  expect(() => choice('1970-01-01T00:00:09Z', true)).toThrow('use an earlier backup');
  expect(['backup', '1970-01-01T00:00:10.0009Z'].map((at) => logLimitMs({ at, entry }))).toEqual([undefined, 10_000]);
  expect(() => choice('soon', true)).toThrow('at: expected backup, end or an RFC 3339 time, got "soon"');
  const plain = volumeOf('files', [{ ...server, log: undefined }]);
  expect(
    logRecovery({ at: 'end', entry, entries: [], manifest: { ...manifest, volumes: [plain] } }, plain, {
      isLost: true,
    }),
  ).toBeUndefined();
});

test('a base belongs to the snapshot that has its data directory, under whatever name that is restored', () => {
  const hostDirectories = [
    { path: '/srv/files', snapshot: 'files' },
    { path: '/srv/pg', snapshot: 'pg' },
  ];
  const pins = ['pin-1', 'pin-2'].map((name) =>
    volumeOf(name, [{ ...server, hostPath: '/srv/pg' }], { hostDirectories }),
  );
  const volumes = [
    volume,
    ...pins,
    volumeOf('gone', [{ ...server, hostPath: '/srv/left-out' }]),
    volumeOf('files', [server], { namespace: 'blog' }),
    { ...volumeOf('old', []), servers: undefined },
  ] as SavedVolume[];
  const snapshots = (own: SavedVolume) => logBasesOf(own, { volumes }).map(({ snapshot }) => snapshot);
  expect([volume, ...pins, volumeOf('pg', []), volumeOf('files', []), volumeOf('gone', [])].map(snapshots)).toEqual([
    ['db'],
    ['pg'],
    ['pg'],
    ['pg'],
    [],
    [],
  ]);
});
