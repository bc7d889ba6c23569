import { snapshotCost } from '@berth/api/internal';
import { expect, test } from 'vitest';
import { objectsIn } from '../src/index.ts';
import { wantsSnapshots } from '../src/phases/data-risks.ts';
import { expiredReleases } from '../src/records/release-retention.ts';
import { snapshotSets } from '../src/records/release-snapshots.ts';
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
  ['FS', ''],
  ['sfF', '3>1'],
  ['sFFFFF', '2>1 6>1'],
  ['sFSF', '2>1 4>3'],
  ['sSSSS', '3>2 4>3 5>4'],
  ['sSSFF', '3>2 4>3 5>3'],
])('the releases %s keep the snapshots "%s"', (letters, expected) => {
  expect(
    snapshotSets(releasesOf(letters))
      .map(({ release, served }) => `${release.number}>${served.number}`)
      .join(' '),
  ).toBe(expected);
});

test.each([
  ['sFFFFFFFFFFF', [3, 4]],
  ['sFssssssssss', [3, 4]],
])('the records of kept snapshots stay among the releases %s', (letters, expired) => {
  expect(expiredReleases(releasesOf(letters)).map(({ number }) => number)).toEqual(expired);
});

test('automatic snapshots displace none that a user has asked for', () => {
  const releases = releasesOf('sSSSSS').map((each) => ({
    ...each,
    ...(each.number > 2 && { hasAutomaticSnapshots: true as const }),
  }));
  expect(snapshotSets(releases).map(({ release }) => release.number)).toEqual([2, 4, 5, 6]);
});

const db = { image: 'db:1', restart: 'always', volumes: ['old:/data'] };
const web = { image: 'web:1', restart: 'always' };
const migrate = { image: 'web:1', deploy: { mode: 'replicated-job' } };
const script = { image: 'web:1' };

/** Only the services in `changed` differ from the deployed ones. The deployed `script` has exited. */
function isWanted(changed: object, top: object = {}, more: object = {}): boolean {
  const services = { db, web, migrate, script };
  const before = converted({ services }).stack;
  const { stack } = converted({ services: { ...services, ...changed }, top });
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
      { workload: { ...workload, status }, pods: name === 'script' ? [exited] : [] },
    ]),
  );
  const unchanged = new Set(Object.keys(services).filter((name) => !(name in changed)));
  return wantsSnapshots({ plan: { ...stack, members, live, ...more }, unchanged } as never);
}

test.each<readonly [string, object, boolean]>([
  ['nothing changes', {}, false],
  ['a service without data gets an image', { web: { ...web, image: 'web:2' } }, false],
  ['a service with data gets a variable', { db: { ...db, environment: { A: '1' } } }, false],
  ['a service with data gets an image', { db: { ...db, image: 'db:2' } }, true],
  ['a service that only reads data gets an image', { web: { image: 'web:2', volumes: ['old:/data:ro'] } }, false],
  ['a new service writes the data', { tool: db }, true],
  ['a migration runs', { migrate: { ...migrate, image: 'web:2' } }, true],
  ['a script that has exited runs again', { script: { image: 'web:2' } }, true],
])('a release wants snapshots or not if %s', (_title, changed, expected) => {
  expect(isWanted(changed)).toBe(expected);
});

test('neither a rollback nor a file that turns them off wants snapshots', () => {
  const changed = { db: { ...db, image: 'db:2' } };
  expect(isWanted(changed, { 'x-berth-snapshots': false })).toBe(false);
  expect(isWanted(changed, { 'x-berth-snapshots': true })).toBe(true);
  expect(isWanted(changed, {}, { returnsTo: {} })).toBe(false);
  expect(isWanted(changed, {}, { returnsData: true })).toBe(false);
});

test.each([
  [80, 8, 0, 'cheap'],
  [80, 7.9, 0, 'short'],
  [30, 4, 0, 'cheap'],
  [30, 3.9, 0, 'short'],
  [10, 2, 0, 'cheap'],
  [10, 1.9, 0, 'short'],
  [73, 1, 7, 'cheap'],
  [74, 0.9, 7, 'short'],
])('with %d GiB, of which %d are free, and %d to grow, a snapshot is %s', (total, free, growable, expected) => {
  const [totalBytes = 0, freeBytes = 0, growableBytes = 0] = [total, free, growable].map((each) => each * 2 ** 30);
  const facts = { kind: 'LoopFile', type: 'xfs', hasReflinks: true, totalBytes, freeBytes, growableBytes } as const;
  expect(snapshotCost(facts)).toBe(expected);
  expect([snapshotCost({ ...facts, hasReflinks: false }), snapshotCost(undefined)]).toEqual(['full copy', 'full copy']);
});
