import { backupExcludeAnnotation, type Kind, resources } from '@berth/api';
import type { Snapshot } from '@berth/restic';
import { temporaryDirectory } from '@berth/testing';
import { expect, test, vi } from 'vitest';
import { entriesOf } from '../src/backup/backup-catalog.ts';
import { entryEpoch } from '../src/backup/backup-epochs.ts';
import { expireBackups, openWithRoom } from '../src/backup/backup-expiry.ts';
import { type BackupWork, storeBackup } from '../src/backup/backup-storage.ts';

interface Saved {
  /** Changes the copy of the claim shop/data. With null, the backup has none. */
  readonly copy?: object | null;
  readonly tags?: object;
  readonly status?: object;
  readonly target?: string;
  readonly onRead?: () => void;
}

const node = { metadata: { name: 'n1', uid: 'own' } };

/** The work for the last of these backups, whose schedule has `--keep-last 1`. */
function prepared(
  saved: readonly Saved[],
  claim: object | null = {},
  spec: object = {},
  namespaceBackupsMax = 50,
  occasion: 'stored' | 'overdue' = 'stored',
  removeData: () => void = () => undefined,
) {
  const series = { namespace: 'shop', scope: 'Namespace', schedule: 'nightly', complete: 'true', volumes: '1' };
  let stored = saved.map(({ tags }, index): Snapshot => {
    const id = String(index);
    return { id, timeMs: index, tags: { ...series, backup: id, uid: id, started: id, ...tags } };
  });
  const backups = saved.map(({ status, tags, target }, index) => ({
    metadata: { namespace: 'shop', name: String(index), uid: String(index) },
    spec: { ...series, ...tags, target },
    status: { phase: 'Completed', ...status },
  }));
  const schedule = {
    metadata: { name: 'nightly' },
    spec: { ...series, target: 'default', keep: { last: 1 }, ...spec },
  };
  const schedules = [schedule];
  const annotations: Record<string, string> = {};
  const objects: Record<string, readonly { readonly metadata: { readonly name: string } }[]> = {
    [resources.backups.resource]: backups,
    [resources.backupSchedules.resource]: schedules,
    nodes: [node],
    persistentvolumeclaims: claim === null ? [] : [{ metadata: { name: 'data', ...claim } }],
  };
  const of = ({ resource }: Kind) => ({
    list: () => objects[resource] ?? [],
    get: (key: string) =>
      resource === resources.backupTargets.resource
        ? { metadata: { annotations }, spec: { namespaceBackupsMax, repositoryId: 'id' } }
        : objects[resource]?.find(({ metadata }) => `shop/${metadata.name}` === key),
  });
  const catalog = {
    access: {},
    check: async () => undefined,
    async read(id: string) {
      const { copy, onRead } = saved[Number(id)] ?? {};
      onRead?.();
      const volumes =
        copy === null ? [] : [{ namespace: 'shop', claim: 'data', bytes: 1, isConsistent: true, ...copy }];
      return JSON.stringify({ version: 1, volumes, failed: [] });
    },
    async remove(ids: readonly string[]) {
      stored = stored.filter(({ id }) => !ids.includes(id));
    },
  };
  const volumes = () => ({ access: {}, snapshots: async () => [], remove: removeData });
  const work = {
    backup: backups.at(-1),
    context: { dependencies: { cache: { of } }, exclusively: (_url: string, work: () => unknown) => work() },
    target: {
      name: 'default',
      catalog,
      volumes,
      open: async () => 'id',
      entries: async () => entriesOf(stored, 'default'),
    },
    writer: { delete: async () => undefined },
  } as unknown as BackupWork;
  const left = () => stored.map(({ id }) => Number(id));
  return { annotations, catalog, expire: () => expireBackups(work, occasion), left, schedule, schedules, work };
}

/** The indexes of the backups that stay. */
async function kept(...given: Parameters<typeof prepared>): Promise<readonly number[]> {
  const { expire, left } = prepared(...given);
  await expire();
  return left();
}

test.each<[string, Saved]>([
  ['empty', { copy: { bytes: 0 } }],
  ['not consistent', { copy: { isConsistent: false } }],
  ['of unknown consistency', { copy: { isConsistent: undefined } }],
  ['missing', { copy: null }],
])('copies that are %s do not displace the last good one while its claim exists', async (_what, bad) => {
  expect(await kept([{}, {}, bad, bad])).toEqual([1, 3]);
  expect(await kept([{}, {}, bad, {}])).toEqual([3]);
  expect(await kept([{}, {}, bad, bad], null)).toEqual([3]);
});

test('a backup that failed its verification displaces neither a complete backup nor the copy in a partial one', async () => {
  const damaged = { status: { conditions: [{ type: 'Verified', status: 'False' }] } };
  expect(await kept([{}, { tags: { complete: 'false' } }, damaged, damaged])).toEqual([0, 1, 3]);
});

test('a copy of an older agent is not displaced by one that is known to be inconsistent', async () => {
  expect(await kept([{ copy: { isConsistent: undefined } }, { copy: { isConsistent: false } }])).toEqual([0, 1]);
});

test.each<Saved>([
  { tags: { schedule: '' } },
  { tags: { namespace: 'bank' } },
  { tags: { 'namespace-uid': 'earlier' } },
  { tags: { scope: 'Cluster' } },
  { status: { phase: 'Running' } },
])('a backup with %j does not expire', async (other) => {
  expect(await kept([other, {}, {}])).toEqual([0, 2]);
});

test.each([{ target: 'other' }, { scope: 'Cluster' }])('a schedule that now has %j removes nothing', async (spec) => {
  expect(await kept([{}, {}], {}, spec)).toEqual([0, 1]);
});

test('the new backup stays although the clock was ahead for an earlier one', async () => {
  expect(await kept([{ tags: { started: '99' } }, {}])).toEqual([0, 1]);
});

test('a backup stays while a claim waits for its data', async () => {
  const texts = ['id', 'target', 'backup', 'namespace', 'snapshot', 'directory', 'replaces', 'signature'];
  const source = { ...Object.fromEntries(texts.map((key) => [key, ''])), bytes: 1, backupUid: '0' };
  expect(await kept([{}, {}, {}], { annotations: { 'berth.dev/restore-from': JSON.stringify(source) } })).toEqual([
    0, 2,
  ]);
  const annotations = {};
  const onRead = () => Object.assign(annotations, { 'berth.dev/restore-from': JSON.stringify(source) });
  expect(await kept([{ onRead }, {}, {}], { annotations })).toEqual([0, 2]);
});

test('an interim snapshot is removed with its backup', async () => {
  expect(await kept([{ tags: { uid: '1', volumes: '0' } }, {}, {}])).toEqual([2]);
});

const many = { keep: { last: 99 } };
const partial = { tags: { complete: 'false' } };
const manual = { tags: { schedule: '' } };

test.each<[string, readonly Saved[], readonly number[]]>([
  ['the oldest goes', [{}, {}, {}], [1, 2]],
  ['a partial backup displaces only partial ones', [{}, {}, partial, partial], [0, 1, 3]],
  ['the last good copy stays', [{}, { copy: { bytes: 0 } }, { copy: { bytes: 0 } }], [0, 2]],
  ['manual backups count and stay', [manual, manual, {}, {}], [0, 1, 3]],
  [
    'those of an earlier namespace do not count',
    [{ tags: { schedule: '', 'namespace-uid': 'earlier' } }, {}, {}],
    [0, 1, 2],
  ],
  ['a backup that was not stored displaces none', [{}, {}, {}, { tags: { backup: undefined } }], [0, 1, 2, 3]],
])('at a limit of 2, %s', async (_title, saved, indexes) => {
  expect(await kept(saved, {}, many, 2)).toEqual(indexes);
});

test('far above a lowered limit, a schedule removes only as many as it must to run again', async () => {
  expect(await kept(Array(20).fill({}), {}, many, 2, 'overdue')).toHaveLength(11);
  expect(await kept(Array(20).fill({}), {}, many, 0, 'overdue')).toHaveLength(20);
  expect(await kept([...Array(17).fill(manual), {}, {}, {}], {}, many, 2, 'overdue')).toHaveLength(20);
});

test('a schedule makes room before its backup, but not in a damaged catalog', async () => {
  const { catalog, left, work } = prepared([...Array(20).fill({}), { tags: { backup: undefined } }], {}, many, 2);
  vi.spyOn(catalog, 'check').mockRejectedValueOnce(new Error('damaged'));
  await expect(openWithRoom(work)).rejects.toThrow('damaged');
  expect(left()).toHaveLength(21);
  await openWithRoom(work);
  expect(left()).toHaveLength(12);
});

test('only the backups that go because of the limit are reported', async () => {
  const { expire, left } = prepared([{}, {}, {}, {}], {}, { keep: { last: 3 } }, 2);
  expect([await expire(), left()]).toEqual([expect.stringContaining('removed 1 of'), [2, 3]]);
  expect(await prepared([{}, {}]).expire()).toBeUndefined();
});

test('the limit does not apply to backups of the cluster', async () => {
  const tags = { scope: 'Cluster' };
  expect(await kept([{ tags }, { tags }, { tags }], {}, { ...many, ...tags }, 2)).toEqual([0, 1, 2]);
});

test.each([
  [{}, [5, 6]],
  [{ suspend: true }, [6]],
  [{ target: 'other' }, [6]],
])('beside a schedule with %j that fills the limit, the backups %j stay', async (changes, indexes) => {
  const weekly = Array(4).fill({ tags: { schedule: 'weekly' } });
  const { expire, left, schedule, schedules } = prepared([...weekly, {}, {}, {}], {}, many, 4);
  schedules.push({ metadata: { name: 'weekly' }, spec: { ...schedule.spec, ...changes } });
  await expire();
  expect(left()).toEqual([0, 1, 2, 3, ...indexes]);
});

test('the newest copy of a claim stays even if it is empty', async () => {
  expect(await kept([{}, { copy: { bytes: 0 } }, { copy: null }])).toEqual([0, 1, 2]);
});

test('the last copy of an excluded claim expires', async () => {
  expect(await kept([{}, { copy: null }], { annotations: { [backupExcludeAnnotation]: 'true' } })).toEqual([1]);
});

test('the new backup counts although it is still running', async () => {
  expect(await kept([{}, { status: { phase: 'Running' } }])).toEqual([1]);
});

test('of backups with the same time, the one that was stored later is newer', async () => {
  const tags = { started: '0', complete: 'false' };
  expect(await kept([{ tags }, { tags }, { tags }])).toEqual([2]);
  expect(await kept([{}, { tags }, { tags, copy: null }])).toEqual([0, 1, 2]);
});

const unverified = { conditions: [{ type: 'Verified', status: 'False' }] };

test.each<Saved>([
  { status: { conditions: [{ type: 'Verified', status: 'True' }] } },
  { status: { conditions: [{ type: 'Consistent', status: 'False' }] } },
  { status: unverified, tags: { uid: 'earlier' } },
])('a backup with %j has not failed its own verification', async (saved) => {
  expect(await kept([{}, saved])).toEqual([1]);
});

test.each([
  ['Verified', 'VerificationFailed', [1]],
  ['VerificationFailed', 'Verified', [0, 1]],
  ['Verified', 'Verified', [0, 1]],
])('a copy in a damaged backup is good only if the damage is in another: %s, %s', async (own, other, expected) => {
  const volumes = [
    { claimUid: 'own', state: own },
    { claimUid: 'other', state: other },
  ];
  const damaged = { copy: { claimUid: 'own' }, status: { ...unverified, volumes } };
  expect(await kept([{ tags: { complete: 'false' } }, damaged])).toEqual(expected);
});

test.each([
  ['default', 0],
  ['other', 1],
])('no data is removed from a repository while a backup writes to it: target %s', async (target, removals) => {
  const status = { phase: 'Running', step: 'Copying', volumes: [{ namespace: 'shop', state: 'Copying' }] };
  const remove = vi.fn();
  await kept([{}, { status, target }, {}], {}, {}, 50, 'stored', remove);
  expect(remove).toHaveBeenCalledTimes(removals);
});

test('an unreadable manifest does not stop the expiry if a newer backup has good copies', async () => {
  const onRead = () => expect.unreachable('the manifest is damaged');
  expect(await kept([{}, { onRead }, {}], {}, { keep: { last: 2 } })).toEqual([1, 2]);
});

test('the manifest of a last good backup is read once', async () => {
  const onRead = vi.fn();
  expect(await kept([{ onRead }, { copy: null }])).toEqual([0, 1]);
  expect(onRead).toHaveBeenCalledOnce();
});

test.each([
  [-1, [0, 1, 3]],
  [0, [3]],
])('%i ms from the end of the week after a recovery, the backups %j stay', async (offsetMs, expected) => {
  const { annotations, expire, left, work } = prepared(
    ['0', '1000', '1001', '1002'].map((started) => ({ tags: { started } })),
  );
  annotations['berth.dev/recovered-at'] = '1970-01-01T00:00:01Z';
  Object.assign(work.context.dependencies, { world: { clock: { wallMs: () => 1_000 + 7 * 86_400_000 + offsetMs } } });
  await expire();
  expect(left()).toEqual(expected);
});

test.each([
  [{ final: 'true', complete: 'false' }, false],
  [{}, false],
  [{ final: 'false' }, true],
  [{ complete: 'false' }, true],
])('a repeated backup replaces its entry with the tags %j: %s', async (tags, isReplaced) => {
  await using directory = await temporaryDirectory('entry');
  const { catalog, left, work } = prepared([{ tags, status: { phase: 'Running', step: 'Storing' } }]);
  const backup = vi.fn();
  Object.assign(catalog, { backup });
  Object.assign(work.context.dependencies, { world: { clock: { wallMs: () => 0 } } });
  const { stored } = await storeBackup(work, { directory: directory.path, volumes: [], images: [] } as never);
  expect(stored).toContain(isReplaced ? '0 volumes' : '1 volume');
  expect(left()).toEqual(isReplaced ? [] : [0]);
  expect(backup.mock.calls.map(([, { tags }]) => tags.includes('final=true'))).toEqual(isReplaced ? [true] : []);
});

test('the backups that a recovery protects displace no later ones at the limit', async () => {
  const saved = ['0', '1', '2000', '2001', '2002'].map((started) => ({ tags: { started } }));
  const { annotations, expire, left, work } = prepared(saved, {}, { keep: { last: 9 } }, 2);
  annotations['berth.dev/recovered-at'] = '1970-01-01T00:00:01Z';
  Object.assign(work.context.dependencies, { world: { clock: { wallMs: () => 3_000 } } });
  await expire();
  expect(left()).toEqual([0, 1, 3, 4]);
});

/** A server whose epoch starts at `revision`, and an earlier backup with these tags. */
function inEpoch(
  tags: object,
  connected: boolean,
  revision = 5,
  later: readonly Saved[] = [{ tags: { final: 'false' } }],
) {
  const scene = prepared([{ tags }, ...later]);
  const nodes = { epoch: { read: async () => ({ revision }) }, directory: { get: () => ({ connected }) } };
  Object.assign(scene.work.context.dependencies, { nodes, world: { clock: { wallMs: () => 9 } } });
  const backup = vi.fn();
  Object.assign(scene.catalog, { backup });
  const store = async () => {
    await using directory = await temporaryDirectory('epochs');
    await storeBackup(scene.work, { directory: directory.path, volumes: [], images: [] } as never);
    return backup.mock.lastCall?.[1].tags;
  };
  return { ...scene, store };
}

const twoOfEpoch = [{ tags: { epoch: '5' } }, { tags: { epoch: '5', final: 'false' } }];

test('a server that returns after a restore removes no backup of the restored cluster', async () => {
  const { expire, left } = inEpoch({}, true, 0, [{ tags: { epoch: '5' } }, {}]);
  await expire();
  expect(left()).toEqual([1, 2]);
});

test('the backups of a server that has returned displace none of the restored cluster', async () => {
  const restored = { tags: { epoch: '5' } };
  const { expire, left, schedule } = inEpoch({}, true, 5, [restored, { tags: { started: '1' } }, {}, restored]);
  schedule.spec.keep.last = 2;
  await expire();
  expect(left()).toEqual([1, 2, 3, 4]);
});

test('a server whose node has left for a later epoch neither writes nor removes backups', async () => {
  const { expire, left, store, work } = inEpoch({ epoch: '6.other.own' }, false, 5, twoOfEpoch);
  for (const step of [() => openWithRoom(work), store, expire]) await expect(step()).rejects.toThrow('has node n1');
  expect(left()).toEqual([0, 1, 2]);
});

test.each([
  ['a rehearsal with other nodes', '6.other', false, 'epoch=5', [0, 2]],
  ['a rehearsal with a copy of a connected node', '6.own', true, 'epoch=5.own', [0, 2]],
  ['the same epoch', '5.own', false, 'epoch=5', [2]],
])('a backup of %s stops nothing', async (_what, epoch, connected, tag, expected) => {
  const { expire, left, store } = inEpoch({ epoch }, connected, 5, twoOfEpoch);
  await expire();
  expect(left()).toEqual(expected);
  expect(await store()).toContain(tag);
});

test('the same schedule in another epoch does not take the name of a backup', async () => {
  const open = (tags: object) => openWithRoom(inEpoch({ backup: '1', ...tags }, true).work);
  await expect(open({})).resolves.toBeUndefined();
  for (const tags of [{ epoch: '5' }, { schedule: '' }]) await expect(open(tags)).rejects.toThrow('already has');
});

test('a backup records no epoch before the first recovery', async () => {
  expect((await inEpoch({}, true, 0).store()).join()).not.toContain('epoch=');
});

test('a backup records the eight oldest nodes, which an earlier epoch is most likely to know', async () => {
  const { context } = inEpoch({}, true).work;
  const nodes = [...'987654321'].map((uid) => ({ metadata: { uid, creationTimestamp: `2026-01-0${uid}T00:00:00Z` } }));
  Object.assign(context.dependencies, { cache: { of: () => ({ list: () => nodes }) } });
  expect((await entryEpoch(context)).epoch?.nodeUids).toEqual([...'12345678']);
});
