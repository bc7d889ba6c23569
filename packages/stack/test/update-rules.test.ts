import { formatTime } from '@berth/api';
import type { ImageUpdate, ImageWatch, ImageWatchStatus } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { Release } from '../src/records/release-records.ts';
import {
  nextCheckMs,
  nextUpdate,
  watchedImages,
  withCheck,
  withServing,
  withUpdate,
} from '../src/updates/update-rules.ts';

const [old, next, third] = ['a', 'b', 'c'].map((each) => `sha256:${each.repeat(64)}`) as [string, string, string];
const image = 'postgres:17';
const reference = `${image}@${next}`;
const watched = { image, digests: [old], services: ['db'] };
const hourMs = 3_600_000;
const update = (state: ImageUpdate['state'], more: Partial<ImageUpdate> = {}): ImageUpdate => ({
  image,
  digest: next,
  state,
  since: 'then',
  ...more,
});
const watch = (spec: ImageWatch['spec'], status?: ImageWatchStatus) => ({ spec, status }) as ImageWatch;
const other = update('Passed', { image: 'redis:7' });

test('only the tags that running services pull are watched', () => {
  const workload = (name: string, own: string, recorded = '', labels = {}) => ({
    ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, labels } },
    spec: {
      template: {
        metadata: { annotations: { 'berth.dev/image-id': recorded } },
        spec: { containers: [{ name, image: own }] },
      },
    },
  });
  const objects = [
    workload('db', image, `${image}@${old}`),
    workload('my-replica', image, `${image}@${old}`),
    workload('cache', 'redis:7'),
    workload('pinned', `nginx@${old}`),
    workload('built', 'berth.local/shop/web:1'),
    workload('loaded', 'tool:1'),
    workload('idle', 'adminer:5', `adminer:5@${old}`, { 'berth.dev/idle': 'true' }),
  ];
  const images = Object.fromEntries(
    [image, 'redis:7', `nginx@${old}`, 'berth.local/shop/web:1'].map((each) => [each, `x@${third}`]),
  );
  const release = { content: { objects }, images } as unknown as Release;
  const database = { image, digests: [old, old], services: ['db', 'my-replica'] };
  expect(watchedImages(release, {})).toEqual([database, { image: 'redis:7', digests: [third], services: ['cache'] }]);
  expect(watchedImages(release, { services: ['my_replica'] })).toEqual([database]);
});

test('a check is due once a day, sooner after a failure, and at once on request', () => {
  const after = (spec: ImageWatch['spec'], failures = 0) =>
    nextCheckMs(watch(spec, { checkedAt: formatTime(hourMs), failures })) / hourMs - 1;
  expect([0, 1, 2, 3, 9].map((failures) => after({}, failures))).toEqual([24, 1, 2, 4, 24]);
  expect([after({ suspend: true }), after({ suspend: true, checkId: 'a' }), nextCheckMs(watch({}))]).toEqual([
    Infinity,
    -1,
    -Infinity,
  ]);
});

test.each<[string, ImageWatchStatus, string, boolean, string | undefined]>([
  ['a new image is rehearsed', {}, next, false, 'Found'],
  ['the deployed image needs nothing', { updates: [update('Passed')] }, old, false, undefined],
  ['a verdict stays', { updates: [update('Passed')] }, next, true, 'Passed'],
  ['a failure stays', { updates: [update('Failed')] }, next, false, 'Failed'],
  ['a user repeats a failed rehearsal', { updates: [update('Failed')], rejected: [reference] }, next, true, 'Found'],
  ['one without a verdict is repeated', { updates: [update('Inconclusive')] }, next, false, 'Found'],
  [
    'a later image replaces a failed one',
    { updates: [update('Failed')], rejected: [reference] },
    third,
    false,
    'Found',
  ],
  ['a running deploy continues', { updates: [update('Deploying')] }, third, true, 'Deploying'],
  ['a tag that returns to a rejected image', { rejected: [reference] }, next, false, 'Failed: it has failed before'],
  [
    'an update that was rolled back',
    { deployed: [reference] },
    next,
    false,
    'Failed: it was deployed, and then rolled back',
  ],
])('%s', (_title, status, digest, isRequested, expected) => {
  const { updates = [] } = withCheck(
    { ...status, updates: [other, ...(status.updates ?? [])] },
    { watched, digest, isRequested, now: 'now' },
  );
  const own = updates.find((each) => each.image === image);
  expect([own && [own.state, own.message ?? []].flat().join(': '), updates.includes(other)]).toEqual([expected, true]);
});

test('a requested check forgets that the image was deployed', () => {
  const check = { watched, digest: next, isRequested: true, now: 'now' };
  expect(withCheck({ deployed: ['x', reference] }, check).deployed).toEqual(['x']);
});

test('only a pass ends a rejection', () => {
  const failed = withUpdate({ rejected: ['x'] }, update('Failed'));
  const states = ['Failed', 'Found', 'Inconclusive', 'Passed'] as const;
  expect(states.map((state) => withUpdate(failed, update(state)).rejected?.join())).toEqual([
    ...Array(3).fill(`x,${reference}`),
    'x',
  ]);
  const many = Array.from({ length: 50 }, (_, at) => String(at));
  expect(withUpdate({ rejected: many }, update('Failed')).rejected).toEqual([...many.slice(1), reference]);
});

test('an update ends when it serves, or when its image is no longer watched', () => {
  const status = { updates: [update('Deploying'), other], deployed: ['x'] };
  expect(withServing(status, [watched])).toEqual({ updates: [update('Deploying')], deployed: ['x'] });
  expect(withServing(status, [{ ...watched, digests: [next] }])).toEqual({ updates: [], deployed: ['x', reference] });
});

test('a passed update is deployed only within its window, which can span midnight', () => {
  const window = { start: '23:30', end: '01:00', timeZone: 'Europe/Berlin' };
  const isDue = (spec: ImageWatch['spec'], hour: number) =>
    nextUpdate(watch(spec, { updates: [other] }), Date.UTC(2027, 0, 5) + hour * hourMs) !== undefined;
  expect([22.4, 22.5, 23.9, 24, 12].map((hour) => isDue({ window }, hour))).toEqual([false, true, true, false, false]);
  expect([isDue({}, 23), isDue({ window, suspend: true }, 23)]).toEqual([false, false]);
  const updates = (['Failed', 'Found', 'Rehearsing', 'Deploying'] as const).map((state) => update(state));
  expect([1, 2, 3, 4].map((count) => nextUpdate(watch({}, { updates: updates.slice(0, count) }), 0)?.state)).toEqual([
    undefined,
    'Found',
    'Rehearsing',
    'Deploying',
  ]);
});

test('updates in the same state are taken in the order of their names', () => {
  const status = withUpdate({ updates: [update('Found', { image: 'redis:7' })] }, update('Found'));
  expect(nextUpdate(watch({}, status), 0)?.image).toBe(image);
});
