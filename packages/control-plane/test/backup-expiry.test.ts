import { type Kind, resources } from '@berth/api';
import { backupExcludeAnnotation } from '@berth/api/backup';
import type { Snapshot } from '@berth/restic';
import { temporaryDirectory } from '@berth/testing';
import { expect, test, vi } from 'vitest';
import { entriesOf, ownersOf } from '../src/backup/backup-catalog.ts';
import { expireBackups, openWithRoom } from '../src/backup/backup-expiry.ts';
import { type BackupWork, storeBackup } from '../src/backup/backup-storage.ts';
import { takeOver } from '../src/backup/target-owners.ts';

interface Saved {
  /** Changes the copy of the claim shop/data. With null, the backup has none. */
  readonly copy?: object | null;
  readonly tags?: object;
  readonly status?: object;
  readonly target?: string;
  readonly onRead?: () => void;
}

/** The work for the last of these backups, whose schedule has `--keep-last 1`. */
function prepared(
  saved: readonly Saved[],
  claim: object | null = {},
  spec: object = {},
  namespaceBackupsMax = 50,
  removeData: () => void = () => undefined,
) {
  const series = { namespace: 'shop', scope: 'Namespace', schedule: 'nightly', complete: 'true', volumes: '1' };
  let stored = saved.map(({ tags }, index): Snapshot => {
    const id = String(index);
    return { id, timeMs: index, tags: { ...series, backup: id, uid: id, started: id, ...tags } };
  });
  const owners: Snapshot[] = [{ id: 'o', timeMs: 0, tags: { owner: '1', after: '0', cluster: 'c' } }];
  const backups = saved.map(({ status, tags, target }, index) => ({
    metadata: { namespace: 'shop', name: String(index), uid: String(index) },
    spec: { ...series, ...tags, target },
    status: { phase: 'Completed', ...status },
  }));
  const schedule = {
    metadata: { name: 'nightly' },
    spec: { ...series, target: 'default', keep: { last: 1 }, ...spec },
  };
  const annotations: Record<string, string> = {};
  const objects: Record<string, readonly { readonly metadata: Record<string, unknown> }[]> = {
    [resources.backups.resource]: backups,
    [resources.backupSchedules.resource]: [schedule],
    namespaces: [{ metadata: { name: 'other', uid: 'known' } }, { metadata: { name: 'new', uid: 'new' } }],
    persistentvolumeclaims: claim === null ? [] : [{ metadata: { namespace: 'shop', name: 'data', ...claim } }],
  };
  const of = ({ resource }: Kind) => ({
    list: () => objects[resource] ?? [],
    get: (key: string) =>
      resource === resources.backupTargets.resource
        ? { metadata: { annotations }, spec: { namespaceBackupsMax, repositoryId: 'id' } }
        : objects[resource]?.find(({ metadata }) => `shop/${metadata['name']}` === key),
  });
  const catalog = {
    access: {},
    check: async () => undefined,
    async backupStream(_input: unknown, _file: string, tags: string) {
      const pairs = tags.split(',').map((tag) => tag.split('='));
      owners.push({ id: `o${owners.length}`, timeMs: 0, tags: Object.fromEntries(pairs) });
    },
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
    context: {
      dependencies: { cache: { of }, clusterId: 'c' },
      exclusively: (_url: string, work: () => unknown) => work(),
    },
    target: {
      name: 'default',
      catalog,
      volumes,
      open: async () => 'id',
      entries: async () => entriesOf([...stored, ...owners], 'default'),
      list: async () => ({ entries: entriesOf([...stored, ...owners], 'default'), owners: ownersOf(owners) }),
    },
    writer: { delete: async () => undefined },
  } as unknown as BackupWork;
  const left = () => stored.map(({ id }) => Number(id));
  return { annotations, catalog, expire: () => expireBackups(work), left, owners, work };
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

const omitting = { tags: { complete: 'false', 'only-omissions': 'true' } };
const withPath = (copy: object = {}) => ({
  hostDirectories: [{ path: '/srv/data', snapshot: 's', bytes: 1 }],
  ...copy,
});
const listing = (path: string) => ({ annotations: { 'berth.dev/backup-host-directories': JSON.stringify([path]) } });

test('backups with a standing omission rotate, and keep no complete one forever', async () => {
  expect(await kept([{}, omitting, omitting, omitting])).toEqual([3]);
  const copy = withPath({ omittedPaths: [{ path: '/other' }] });
  expect(await kept([{ copy: withPath() }, { ...omitting, copy }], listing('/srv/data'))).toEqual([1]);
});

test.each<[string, object]>([
  ['lack a host path', {}],
  ['lack a part of a host path', withPath({ omittedPaths: [{ path: '/other' }, { path: '/srv/data/disk' }] })],
])('backups that %s do not displace its last good copy while a claim lists it', async (_title, copy) => {
  const saved = [{ copy: withPath() }, { copy: withPath() }, { ...omitting, copy }, { ...omitting, copy }];
  for (const path of ['/srv/data', '/srv']) expect(await kept(saved, listing(path))).toEqual([1, 3]);
  expect(await kept(saved, listing('/srv/other'))).toEqual([3]);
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
const manual = { tags: { schedule: '' } };
const unstored = { tags: { backup: undefined } };

test('above the limit, a schedule keeps what it selects, and warns', async () => {
  const { expire, left } = prepared([manual, {}, {}, {}], {}, { keep: { last: 2 } }, 2);
  expect([await expire(), left()]).toEqual([expect.stringContaining('has 3 backups'), [0, 2, 3]]);
  expect(await prepared([{}, {}, {}], {}, { keep: { last: 2 } }, 2).expire()).toBeUndefined();
});

test.each([
  [2, 12],
  [15, 30],
  [0, 1],
])('at a limit of %i, a schedule stops with %i backups, and deletes none of them', async (limit, count) => {
  const { left, work } = prepared([...Array(count).fill({}), unstored], {}, many, limit);
  await expect(openWithRoom(work)).rejects.toThrow('berth backup target limit');
  expect(left()).toHaveLength(count + 1);
  if (limit > 0) await openWithRoom(prepared([...Array(count - 1).fill({}), unstored], {}, many, limit).work);
});

test('a schedule that now keeps fewer makes room before its backup, but not in a damaged catalog', async () => {
  const { catalog, left, work } = prepared([...Array(20).fill({}), unstored], {}, {}, 2);
  vi.spyOn(catalog, 'check').mockRejectedValueOnce(new Error('damaged'));
  await expect(openWithRoom(work)).rejects.toThrow('damaged');
  expect(left()).toHaveLength(21);
  await openWithRoom(work);
  expect(left()).toEqual([19, 20]);
});

test('the limit does not apply to backups of the cluster', async () => {
  const tags = { scope: 'Cluster' };
  expect(await prepared([manual, manual, { tags }], {}, { ...many, ...tags }, 1).expire()).toBeUndefined();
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
  await kept([{}, { status, target }, {}], {}, {}, 50, remove);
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
  const { stored } = await storeBackup(work, {
    directory: directory.path,
    volumes: [],
    mounts: [],
    images: [],
  } as never);
  expect(stored).toContain(isReplaced ? '0 volumes' : '1 volume');
  expect(left()).toEqual(isReplaced ? [] : [0]);
  expect(backup.mock.calls.map(([, { tags }]) => tags.includes('final=true'))).toEqual(isReplaced ? [true] : []);
});

/** These backups, seen from servers in several epochs. The cluster `c` in epoch 0 owns the target. */
function withEpochs(saved: readonly Saved[]) {
  const scene = prepared(saved);
  const { context, target } = scene.work;
  const backup = vi.fn();
  Object.assign(scene.catalog, { backup });
  const become = (revision: number, clusterId = 'c') =>
    Object.assign(context.dependencies, {
      ...{ clusterId, epoch: { read: async () => ({ revision }) } },
      world: { clock: { wallMs: () => 9 } },
    });
  const store = async () => {
    await using directory = await temporaryDirectory('epochs');
    await storeBackup(scene.work, { directory: directory.path, volumes: [], mounts: [], images: [] } as never);
    return backup.mock.lastCall?.[1].tags;
  };
  const enable = async () => await takeOver(context, target, await target.list());
  const abandoned = async () => (await target.entries()).flatMap(({ isAbandoned, name }) => (isAbandoned ? name : []));
  return { ...scene, abandoned, become, enable, store };
}

const running = { tags: { final: 'false' } };

test.each([
  [5, 'c'],
  [0, 'other'],
])('epoch %i of cluster %s changes the target only after it has locked the owner out', async (epoch, cluster) => {
  const { become, enable, expire, left, owners, store, work } = withEpochs([{}, running]);
  const expectLockout = async () => {
    for (const step of [() => openWithRoom(work), store, expire])
      await expect(step()).rejects.toThrow('berth backup target enable');
  };
  become(epoch, cluster);
  await expectLockout();
  await enable();
  await enable();
  become(0);
  await expectLockout();
  expect([left(), owners.length]).toEqual([[0, 1], 2]);
  become(epoch, cluster);
  expect(await store()).toEqual(expect.arrayContaining([`cluster=${cluster}`, ...(epoch ? ['epoch=5'] : [])]));
});

test('what a replaced server writes afterwards is abandoned, and displaces no backup', async () => {
  const restored = { tags: { epoch: '5.node' } };
  const { abandoned, become, expire, left, owners } = withEpochs([{}, {}, restored, {}, restored]);
  owners.unshift({ id: 'a', timeMs: 0, tags: { owner: '2', after: '1', cluster: 'c', epoch: '5' } });
  become(5);
  expect(await abandoned()).toEqual(['3']);
  await expire();
  expect(left()).toEqual([3, 4]);
});

test('an owner that takes its target back continues from its own last backup', async () => {
  const { abandoned, become, enable, owners } = withEpochs([
    {},
    {},
    { tags: { epoch: '5' } },
    { tags: { epoch: '9' } },
  ]);
  owners.push({ id: 'p', timeMs: 0, tags: { owner: '2', after: '1', cluster: 'c', epoch: '5' } });
  for (const [epoch, expected] of [
    [7, ['3']],
    [0, ['2', '3']],
  ] as const) {
    become(epoch);
    await enable();
    expect(await abandoned()).toEqual(expected);
  }
  expect(owners.slice(2).map(({ tags }) => tags['after'])).toEqual(['2', '1']);
});

test.each<[string, readonly object[], boolean]>([
  ['no backup', [], true],
  ['backups of this cluster', [{ epoch: '3' }, { epoch: '5', 'namespace-uid': 'known' }], true],
  ['backups of an earlier epoch only', [{ 'namespace-uid': 'known' }], false],
  ['backups of a later epoch', [{ epoch: '5', 'namespace-uid': 'known' }, { epoch: '6' }], false],
  ['backups of another cluster', [{ epoch: '5' }], false],
])('a target without an owner that has %s is adopted: %s', async (_title, all, isAdopted) => {
  const { become, owners, work } = withEpochs([...all.map((tags) => ({ tags })), unstored]);
  owners.pop();
  become(5);
  await openWithRoom(work).catch(() => undefined);
  expect(owners).toHaveLength(Number(isAdopted));
});

test('the same schedule in another epoch does not take the name of a backup', async () => {
  const open = (tags: object) => openWithRoom(prepared([{ tags: { backup: '1', ...tags } }, running]).work);
  await expect(open({ epoch: '5' })).resolves.toBeUndefined();
  for (const tags of [{}, { epoch: '5', schedule: '' }]) await expect(open(tags)).rejects.toThrow('already has');
});
