import { safeBackupsAnnotation } from '@berth/api';
import { lastBackupErrorAnnotation, lastBackupTimeAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { annotateClaim } from '../../src/backup/claim-records.ts';
import { givenCache } from './given-cache.ts';

const at = (hour: number): string => `2026-01-01T0${hour}:00:00Z`;
const [before, startedAt, later, now, future] = [at(1), at(2), at(3), at(4), at(5)];

/** The annotations that the claim gets for its copy in a backup that began at `startedAt`. */
async function recorded(volume: object, annotations: object = {}, target: object = { isDirectory: true }) {
  const claim = { metadata: { namespace: 'shop', name: 'data', uid: 'data', annotations } };
  const written: Record<string, string> = {};
  const dependencies = {
    cache: givenCache({ persistentVolumeClaims: [claim] }),
    world: { clock: { wallMs: () => Date.parse(now) } },
  };
  const work = {
    ...{ target, context: { dependencies }, backup: { metadata: { name: 'nightly' }, status: { startedAt } } },
    writer: { annotate: async (_kind: unknown, _claim: unknown, values: object) => Object.assign(written, values) },
  };
  const own = { namespace: 'shop', claim: 'data', claimUid: 'data', state: 'Stored', ...volume };
  await annotateClaim(work as never, own as never);
  return written;
}

const safeTimes = async (...given: Parameters<typeof recorded>): Promise<unknown> =>
  JSON.parse((await recorded(...given))[safeBackupsAnnotation] ?? 'null');
const safe = (times: object) => ({ [safeBackupsAnnotation]: JSON.stringify(times) });
const copied = { hostPaths: ['/a', '/b'], hostDirectories: ['/a', '/b'].map((path) => ({ path, bytes: 1 })) };

test.each<[string, object, readonly string[]]>([
  ['the same disk', copied, []],
  ['another disk than some of the data', { ...copied, onOtherDisk: ['.', '/b'] }, ['.', '/b']],
  ['the same disk, if a path holds no data', { ...copied, hostPaths: ['/a', '/b', '/socket'] }, ['/socket']],
  [
    'the same disk, if a path is omitted',
    { hostPaths: ['/a', '/b'], omittedPaths: [{ path: '/x' }, { path: '/a' }] },
    ['/b'],
  ],
])('which data counts as safe after a backup to %s', async (_title, volume, parts) => {
  expect(await safeTimes(volume)).toEqual(Object.fromEntries(parts.map((part) => [part, startedAt])));
});

test('a remote target makes all data safe', async () => {
  expect(await safeTimes(copied, {}, {})).toEqual({ '.': startedAt, '/a': startedAt, '/b': startedAt });
});

test('a backup on the same disk keeps the earlier times of the paths that the claim still lists', async () => {
  expect(await safeTimes(copied, safe({ '/a': before, '/former': before }))).toEqual({ '/a': before });
});

test.each([
  [before, startedAt],
  [later, later],
  [now, now],
  [future, startedAt],
])('a claim with a backup of %s then has the time %s', async (time, expected) => {
  const annotations = { ...safe({ '.': time }), [lastBackupTimeAnnotation]: time };
  expect({ ...annotations, ...(await recorded({}, annotations, {})) }).toMatchObject({
    ...safe({ '.': expected }),
    [lastBackupTimeAnnotation]: expected,
  });
});

test('a failed copy records only its error, also after a backup of the same second', async () => {
  const annotations = { [lastBackupTimeAnnotation]: startedAt };
  expect(await recorded({ state: 'Failed', message: 'why' }, annotations)).toEqual({
    [lastBackupErrorAnnotation]: 'why',
  });
});

test('a new claim of the same name gets no record', async () => {
  expect(await recorded({ claimUid: 'earlier' })).toEqual({});
});
