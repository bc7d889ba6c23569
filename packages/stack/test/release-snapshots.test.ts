import { expiredSets, leastUsefulSet, nextExpiryMs, snapshotSetLabel, spaceState, storedSets } from '@berth/api';
import { templateOf, type Workload } from '@berth/compose';
import { expect, test } from 'vitest';
import { objectsIn } from '../src/index.ts';
import { expiredReleases } from '../src/records/release-retention.ts';
import { snapshotSets } from '../src/records/release-snapshots.ts';
import { canChangeData } from '../src/releases/data-risks.ts';
import { converted } from './reviewed.ts';

/** One letter for each release: served or failed, and in upper case if it was deployed with snapshots. */
const releasesOf = (letters: string) =>
  [...letters].map((letter, at) => ({
    number: at + 1,
    result: /s/i.test(letter) ? ('served' as const) : ('failed' as const),
    snapshots: /[SF]/.test(letter) ? { data: 'snapshot' } : undefined,
  }));

test.each([
  ['sff', ''],
  ['FS', '1>1 2>1'],
  ['sfF', '3>1'],
  ['sFSF', '2>1 3>1 4>3'],
  ['sSSSS', '2>1 3>2 4>3 5>4'],
])('the releases %s keep the snapshots "%s"', (letters, expected) => {
  expect(
    snapshotSets(releasesOf(letters))
      .map(({ release, served }) => `${release.number}>${served.number}`)
      .join(' '),
  ).toBe(expected);
});

test.each([
  ['sFFFFFFFFFFF', []],
  ['sFssssssssss', [3, 4]],
])('the records of kept snapshots stay among the releases %s', (letters, expired) => {
  expect(expiredReleases(releasesOf(letters)).map(({ number }) => number)).toEqual(expired);
});

const [minute, day] = [60_000, 86_400_000];
const nowMs = 100 * day;

/** A set of one snapshot for each of these ages. */
function setsOf(agesMs: readonly number[], labels: object = { [snapshotSetLabel]: 'id' }) {
  const metadataOf = (ageMs: number) => ({
    ...{ name: `data-${ageMs}`, labels },
    creationTimestamp: new Date(nowMs - ageMs).toISOString(),
  });
  return storedSets(agesMs.map((ageMs) => ({ metadata: metadataOf(ageMs) })) as never);
}

test.each([2, 3, 10])('with space for %i sets, thirty quick deploys do not displace the last good one', (room) => {
  const good = 31 * minute;
  let ages = [3 * day, good];
  for (let atMs = 30 * minute; atMs > 0; atMs -= minute) {
    const lost = ages.length < room ? undefined : leastUsefulSet(setsOf(ages), nowMs - atMs)?.id;
    ages = [...ages.filter((age) => String(age) !== lost), atMs];
  }
  expect([ages.length, ages.includes(good)]).toEqual([room, true]);
});

test('sets stay for seven days, and beyond their limit the closest ones are thinned', () => {
  const idsOf = (sets: ReturnType<typeof setsOf>) => expiredSets(sets, nowMs).map(({ id }) => Number(id));
  expect(idsOf(setsOf([7 * day, 7 * day - 1_000, day]))).toEqual([7 * day]);
  expect(nextExpiryMs(setsOf([day, 6 * day]))).toBe(nowMs + day);
  const hourly = Array.from({ length: 50 }, (_, at) => (at + 1) * 60 * minute);
  expect([idsOf(setsOf(hourly)), idsOf(setsOf([...hourly, 599 * minute]))]).toEqual([[], [599 * minute]]);
});

test('an upgrade alone deletes no set', () => {
  const earlier = setsOf([30 * day], {});
  expect([expiredSets(earlier, nowMs), nextExpiryMs(earlier)]).toEqual([[], Number.POSITIVE_INFINITY]);
  expect(expiredSets([...earlier, ...setsOf([day])], nowMs)).toEqual(earlier);
});

test('a set is as old as its newest snapshot, and lacks those that are being deleted', () => {
  const snapshotOf = (name: string, ageMs: number, more: object = {}) => ({
    metadata: { name, creationTimestamp: new Date(nowMs - ageMs).toISOString(), ...more },
  });
  const deleted = snapshotOf('db-b', day, { deletionTimestamp: new Date(nowMs).toISOString() });
  const sets = storedSets([snapshotOf('db-a', 3 * day), snapshotOf('files-a', 2 * day), deleted] as never);
  expect(sets).toMatchObject([{ id: 'a', takenMs: nowMs - 2 * day }]);
});

test('a set expires although only some of its snapshots have the label of this release', () => {
  const snapshots = [...setsOf([8 * day]), ...setsOf([8 * day], {})].flatMap((set) => set.snapshots);
  expect(expiredSets(storedSets(snapshots), nowMs)).toHaveLength(1);
});

test('of two sets that are equally useful, the older one gives way', () => {
  expect(leastUsefulSet(setsOf([3.5 * day, 1.75 * day]), nowMs)?.id).toBe(String(3.5 * day));
});

const db = { image: 'db:1', restart: 'always', volumes: ['old:/data'] };
const web = { image: 'web:1', restart: 'always' };
const migrate = { image: 'web:1', deploy: { mode: 'replicated-job' } };
const script = { image: 'web:1' };

interface Variant {
  /** Further services, or other versions, that are deployed. */
  readonly deployed?: object;
  /** Changes the planned workloads of the changed services, as the later steps of a plan do. */
  readonly edit?: (workload: Workload) => void;
}

/** Only the services in `changed` differ from the deployed ones. The deployed `script` has exited. */
function isWanted(changed: object, top: object = {}, more: object = {}, variant: Variant = {}): boolean {
  const services = { db, web, migrate, script, ...variant.deployed };
  const before = converted({ services, ...(variant.deployed && { top }) }).stack;
  const { stack } = converted({ services: { ...services, ...changed }, top });
  for (const { name, workload } of stack.services) if (name in changed) variant.edit?.(workload);
  const members = objectsIn(before).map((each) => ({
    ...each,
    metadata: {
      ...each.metadata,
      annotations: { 'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify(each) },
    },
  }));
  const exited = {
    metadata: {},
    spec: { containers: [] },
    status: { phase: 'Succeeded', containerStatuses: [{ ready: true, state: { terminated: { exitCode: 0 } } }] },
  };
  const status = { observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1, availableReplicas: 1 };
  const live = new Map(
    before.services.map(({ name, workload }) => [
      name,
      { workload: { ...workload, status }, pods: name === 'script' ? [exited] : [], allPods: [] },
    ]),
  );
  const unchanged = new Set(Object.keys(services).filter((name) => !(name in changed)));
  return canChangeData({ plan: { ...stack, members, live, ...more }, unchanged } as never);
}

test.each<readonly [string, object, boolean]>([
  ['nothing changes', {}, false],
  ['a service that reaches the data gets an image', { web: { ...web, image: 'web:2' } }, true],
  ['such a service gets a command', { web: { ...web, command: 'migrate' } }, true],
  ['such a service gets an entry point', { web: { ...web, entrypoint: 'migrate' } }, true],
  ['such a service gets a variable', { web: { ...web, environment: { A: '1' } } }, false],
  ['a service with data gets a variable', { db: { ...db, environment: { A: '1' } } }, false],
  ['a service with data gets an image', { db: { ...db, image: 'db:2' } }, true],
  ['a new service writes the data', { tool: db }, true],
  ['a migration runs', { migrate: { ...migrate, image: 'web:2' } }, true],
  ['a script that has exited runs again', { script: { image: 'web:2' } }, true],
  ['a migration runs again with the same code', { migrate }, true],
  ['a script runs again with the same code', { script }, true],
  ['a service that reaches the data gets a volume', { web: { ...web, volumes: ['new:/new'] } }, true],
  ['a service without replicas gets an image', { web: { ...web, image: 'web:2', scale: 0 } }, false],
])('a release wants snapshots or not if %s', (_title, changed, expected) => {
  expect(isWanted(changed)).toBe(expected);
});

test('a service on another network, or a stack with disposable data, wants no snapshots', () => {
  const changed = { web: { ...web, image: 'web:2', networks: ['front'] } };
  expect(isWanted(changed, { networks: { front: {} } })).toBe(false);
  expect(isWanted({ migrate: { ...migrate, image: 'web:2' } }, { 'x-berth-backup': false })).toBe(false);
});

test('a service on another network reaches the data through a published port', () => {
  const deployed = { db: { ...db, ports: ['5432:5432'] } };
  const changed = { web: { ...web, image: 'web:2', networks: ['front'] } };
  expect(isWanted(changed, { networks: { front: {} } }, {}, { deployed })).toBe(true);
});

test('only the networks of the service with the data decide who reaches it', () => {
  const top = { networks: { back: {}, front: {} } };
  const deployed = { db: web, store: { ...db, networks: ['back'] } };
  const changed = (network: string) => ({ web: { ...web, image: 'web:2', networks: ['default', network] } });
  expect(['front', 'back'].map((network) => isWanted(changed(network), top, {}, { deployed }))).toEqual([false, true]);
});

test('a service that is named like the policy of another one does not stand for it', () => {
  const changed = { web: { ...web, image: 'web:2', networks: ['front'] } };
  const shared = [{ kind: 'Service', metadata: { name: 'db-networks' } }];
  const top = { networks: { front: {} } };
  expect(isWanted(changed, top, { shared }, { deployed: { web: { ...web, networks: ['front'] } } })).toBe(false);
});

test('a service with a bind mount may run other code whenever it starts', () => {
  const deployed = { web: { ...web, volumes: ['/srv/code:/app:ro'] } };
  expect([{}, deployed].map((changed) => isWanted(changed, {}, {}, { deployed }))).toEqual([false, true]);
});

test.each([
  ['berth.dev/contents', true],
  ['engine.berth.dev/web', true],
  ['example.com/team', false],
])('a change of the annotation %s of the pods wants snapshots: %s', (key, expected) => {
  const edit = (workload: Workload): void => {
    const { metadata = {} } = templateOf(workload);
    Object.assign(metadata, { annotations: { ...metadata.annotations, [key]: 'changed' } });
  };
  expect(isWanted({ web }, {}, {}, { edit })).toBe(expected);
});

test('another version of a mounted config wants snapshots', () => {
  const volumes = [{ name: 'script', configMap: { name: 'script-2' } }];
  const edit = (workload: Workload) => void Object.assign(templateOf(workload).spec ?? {}, { volumes });
  expect(isWanted({ web }, {}, {}, { edit })).toBe(true);
});

test('a migration that a rollback skips, or a service of an inactive profile, wants no snapshots', () => {
  const skip = ({ spec }: Workload) => void Object.assign(spec, { completions: 0 });
  expect(isWanted({ migrate: { ...migrate, image: 'web:2' } }, {}, {}, { edit: skip })).toBe(false);
  const idle = ({ metadata }: Workload) => void Object.assign(metadata, { labels: { 'berth.dev/idle': 'true' } });
  expect(isWanted({ web: { ...web, image: 'web:2' } }, {}, {}, { edit: idle })).toBe(false);
});

test('neither a rollback of the data nor a file that turns them off wants snapshots', () => {
  const changed = { db: { ...db, image: 'db:2' } };
  expect(isWanted(changed, { 'x-berth-snapshots': false })).toBe(false);
  expect(isWanted(changed, { 'x-berth-snapshots': true })).toBe(true);
  expect(isWanted(changed, {}, { returnsTo: {} })).toBe(true);
  expect(isWanted(changed, {}, { returnsData: true })).toBe(false);
});

test.each([
  [80, 8, 0, 'enough'],
  [80, 7.9, 0, 'short'],
  [30, 4, 0, 'enough'],
  [30, 3.9, 0, 'short'],
  [10, 2, 0, 'enough'],
  [10, 1.9, 0, 'short'],
  [73, 1, 7, 'enough'],
  [74, 0.9, 7, 'short'],
  [80, 4, 0, 'short'],
  [80, 3.9, 0, 'full'],
])('with %d GiB, of which %d are free, and %d to grow, the state is %s', (total, free, growable, expected) => {
  const [totalBytes = 0, freeBytes = 0, growableBytes = 0] = [total, free, growable].map((each) => each * 2 ** 30);
  const facts = { kind: 'LoopFile', type: 'xfs', hasReflinks: true, totalBytes, freeBytes, growableBytes } as const;
  expect(spaceState(facts)).toBe(expected);
  expect(spaceState(undefined)).toBe('enough');
});
