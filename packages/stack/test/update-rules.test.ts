import { formatTime } from '@berth/api';
import type { ImageUpdate, ImageWatch, ImageWatchStatus } from '@berth/api/stack';
import { expect, test } from 'vitest';
import type { Release } from '../src/records/release-records.ts';
import {
  havePassed,
  knownDigest,
  nextCheckMs,
  nextUpdates,
  type UpdateChange,
  watchedImages,
  withChange,
  withCheck,
  withContents,
  withPassed,
  withRetries,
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
    nextUpdates(watch(spec, { updates: [other] }), Date.UTC(2027, 0, 5) + hour * hourMs).length > 0;
  expect([22.4, 22.5, 23.9, 24, 12].map((hour) => isDue({ window }, hour))).toEqual([false, true, true, false, false]);
  expect([isDue({}, 23), isDue({ window, suspend: true }, 23)]).toEqual([false, false]);
  const updates = (['Failed', 'Found', 'Rehearsing', 'Deploying'] as const).map((state) => update(state));
  expect(
    [1, 2, 3, 4].map((count) => nextUpdates(watch({}, { updates: updates.slice(0, count) }), 0)[0]?.state),
  ).toEqual([undefined, 'Found', 'Rehearsing', 'Deploying']);
});

test('updates in the same state are taken in the order of their names', () => {
  const status = withUpdate({ updates: [update('Found', { image: 'redis:7' })] }, update('Found'));
  expect(nextUpdates(watch({}, status), 0).map((each) => each.image)).toEqual([image, 'redis:7']);
});

const named = (name: string, state: ImageUpdate['state'], more: Partial<ImageUpdate> = {}) =>
  update(state, { image: name, ...more });
const shown = ({ updates = [] }: ImageWatchStatus) =>
  updates.map((each) => `${each.image} ${each.state}${each.separate ? ' separately' : ''}`).join(', ');

/** Takes new images through their rehearsals, which pass for the sets that `works` accepts. */
function rehearsed(names: readonly string[], works: (tried: string) => boolean) {
  let status: ImageWatchStatus = { updates: names.map((name) => named(name, 'Found')) };
  const sets: string[] = [];
  const due = () => nextUpdates(watch({}, status), 0);
  for (let own = due(); own.length > 0 && sets.length < 10; own = due()) {
    const templates = withPassed(status, own)
      .map((each) => each.image)
      .join('');
    sets.push(templates);
    status = withChange(status, own, { state: 'Rehearsing' }, 'now');
    const verdict: UpdateChange = works(templates) ? { state: 'Passed' } : { state: 'Failed', separates: true };
    status = withChange(status, due(), { ...verdict, release: 1, templates }, 'now');
  }
  return { sets, status, passed: withPassed(status, []) };
}

test('images that work only together pass together', () => {
  const { passed, sets, status } = rehearsed(['a', 'b'], (tried) => tried === 'ab');
  expect([sets, shown(status), havePassed(passed, 1, 'ab')]).toEqual([['ab'], 'a Passed, b Passed', true]);
});

test('after a failure, each image is tried beside those that have passed, and only the cause is rejected', () => {
  const { passed, sets, status } = rehearsed(['a', 'b', 'c'], (tried) => !tried.includes('b'));
  expect([sets, shown(status), status.rejected]).toEqual([
    ['abc', 'a', 'ab', 'ac'],
    'a Passed, b Failed, c Passed',
    [`b@${next}`],
  ]);
  expect([havePassed(passed, 1, 'ac'), havePassed(passed, 2, 'ac'), havePassed(passed, 1, 'a')]).toEqual([
    true,
    false,
    false,
  ]);
  expect(havePassed([...passed, named('b', 'Failed', { release: 1, templates: 'ac' })], 1, 'ac')).toBe(false);
});

test('a failure rejects no image while another one of its rehearsal has been replaced', () => {
  const failed = { state: 'Failed', separates: true } as const;
  const [own, found] = [named('a', 'Rehearsing'), named('b', 'Found')];
  const status = withChange({ updates: [own, found, named('c', 'Found', { separate: true })] }, [own], failed, 'now');
  expect(shown(status)).toBe('a Found separately, b Found, c Found separately');
  expect(nextUpdates(watch({}, status), 0)).toHaveLength(3);
  expect(shown(withChange({ updates: [found] }, [found], failed, 'now'))).toBe('b Failed');
});

test('a failed rehearsal is repeated for another release, and with another new image', () => {
  const updates = [named('a', 'Failed', { release: 1 }), named('b', 'Failed'), named('c', 'Passed', { release: 1 })];
  const after = (serving: number, more: readonly ImageUpdate[] = []) =>
    shown(withRetries({ updates: [...updates, ...more] }, serving, 'now'));
  expect([after(1), after(2), after(1, [named('d', 'Found')])]).toEqual([
    'a Failed, b Failed, c Passed',
    'a Found, b Failed, c Passed',
    'a Found, b Failed, c Passed, d Found',
  ]);
});

test.each<[string, ImageWatchStatus, Readonly<Record<string, string>>, string]>([
  ['that runs', { rejected: [reference] }, { [old]: 'x', [next]: 'x', [third]: 'x' }, old],
  ['that has passed', { updates: [update('Passed')] }, { [old]: 'y', [next]: 'x', [third]: 'x' }, next],
  ['that was rejected', { rejected: [reference] }, { [old]: 'y', [next]: 'x', [third]: 'x' }, next],
  ['that was rolled back', { deployed: [reference] }, { [old]: 'y', [next]: 'x', [third]: 'x' }, next],
  ['that is new', { rejected: [reference] }, { [old]: 'y', [next]: 'z', [third]: 'x' }, third],
  ['that is unknown', {}, {}, third],
])('the digest of an index with an image %s', (_title, status, contents, expected) => {
  const foreign = withContents(
    { ...status, rejected: [`redis:7@${old}`, ...(status.rejected ?? [])] },
    `redis:7@${old}`,
    ['x'],
  );
  const known = Object.entries(contents).reduce(
    (all, [digest, id]) => withContents(all, `${image}@${digest}`, [id]),
    foreign,
  );
  expect(knownDigest(known, watched, third)).toBe(expected);
});

test('the contents of the latest digests are remembered once', () => {
  const references = [...Array.from({ length: 51 }, (_, at) => String(at)), '7'];
  const { contents = [] } = references.reduce<ImageWatchStatus>((all, each) => withContents(all, each, []), {});
  expect(contents.map((each) => each.reference)).toEqual([
    ...references.slice(1, -1).filter((each) => each !== '7'),
    '7',
  ]);
});
