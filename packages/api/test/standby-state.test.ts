import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  copyStateOf,
  type Standby,
  volumeCopiesAnnotation,
  volumeCopiesOf,
  withAttempt,
  withChecks,
  withCopyState,
  withFailover,
  withInventory,
  withoutFailover,
  withStandbyInventory,
} from '../src/entry/volume-copy.ts';
import released from './released-standbys.json' with { type: 'json' };

const volumeWith = (copies: object) => ({
  metadata: { annotations: { [volumeCopiesAnnotation]: JSON.stringify(copies) } },
});
const read = (standby: object) => copyStateOf(volumeWith({ standby })).standby as Standby;
const written = (standby: Standby) => volumeCopiesOf(withCopyState({ metadata: {} }, { standby })).standby;

const place = { nodeName: 'b', spare: 'spare' };
const attempt = { id: 'attempt', startedMs: 1 };
const check = { id: 'check', startedMs: 2 };
const inventory = { id: 'inventory' };
const release = { id: 'release', isConfirmed: false };
const replacement = { nodeName: 'c', directory: 'next' };

const text = fc.string({ maxLength: 3 });
/** Any of the fields, and one of a later release. */
const some = (fields: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record({ ...fields, later: text }, { requiredKeys: [], noNullPrototype: true });
const extended = (value: object, fields: Record<string, fc.Arbitrary<unknown>> = {}) =>
  some(fields).map((more) => ({ ...value, ...more }));
const attempts = extended(attempt, { endedMs: fc.nat(), error: text });
const checks = extended(check, { endedMs: fc.nat(), fault: text });
const inventories = extended(inventory, { copies: fc.constant([]) });
const refreshes = fc.oneof(
  some({ attempt: attempts }),
  some({ replacement: extended(replacement, { attempt: attempts }) }),
);
const common = extended(place, {
  complete: extended({ directory: 'copy', asOfMs: 1 }, { isLost: fc.boolean() }),
  fence: extended({ id: 'fence', seconds: 15, isConfirmed: true }),
  group: fc.array(text, { maxLength: 2 }),
  lastError: text,
  pauseSeconds: fc.nat(),
  removedNode: text,
});
/** The combinations that the controllers of any release write. */
const activities = fc.oneof(
  fc.tuple(refreshes, some({ check: checks, targetCheck: checks })),
  fc.tuple(refreshes, some({ check: checks, inventory: inventories })),
  fc.tuple(
    fc.constant({ isFailingOver: true }),
    some({ release: extended(release), inventory: inventories, replacement: extended(replacement) }),
  ),
);

test('a stored standby is written as it was read, with the fields of later releases', async () => {
  await fc.assert(
    fc.property(common, activities, (fields, parts) => {
      const stored = Object.assign({}, fields, ...parts);
      expect(written(read(stored))).toStrictEqual(stored);
    }),
  );
});

test.each(Object.entries(released))('the values that release %s has stored are written unchanged', (_name, values) => {
  for (const stored of values) {
    const { standby } = copyStateOf(volumeWith(stored));
    expect(standby).toMatchObject({ activity: 'idle', complete: stored.standby.complete });
    expect(volumeCopiesOf(withCopyState(volumeWith(stored), { standby }))).toStrictEqual(stored);
  }
});

test.each([
  ['idle', { check, targetCheck: check, replacement }],
  ['refreshing', { attempt, check, targetCheck: check }],
  ['refreshing', { replacement: { ...replacement, attempt } }],
  ['listing', { inventory, attempt }],
  ['failingOver', { isFailingOver: true, inventory, release }],
])('the activity is %s with %j', (activity, fields) => {
  expect(read({ ...place, ...fields }).activity).toBe(activity);
});

test('the release of an abandoned failover does not count for the next one', () => {
  const standby = read({ ...place, isFailingOver: false, release: { ...release, isConfirmed: true } });
  expect(written(standby)).toStrictEqual(place);
  expect(written(withFailover(standby, undefined))).toStrictEqual({ ...place, isFailingOver: true });
});

test('every sequence of transitions gives a state that is read back as it was written', async () => {
  const transitions = fc.constantFrom<(standby: Standby) => Standby>(
    (standby) => withAttempt(standby, attempt),
    (standby) => withAttempt(standby, undefined),
    (standby) => withInventory(standby, inventory),
    (standby) => withInventory(standby, undefined),
    (standby) => withChecks(standby, { check, targetCheck: check }),
    (standby) => withFailover(standby, release),
    withoutFailover,
  );
  await fc.assert(
    fc.property(fc.array(transitions), (steps) => {
      const standby = steps.reduce((state, step) => step(state), read({ ...place, later: 'kept' }));
      expect(read(written(standby) ?? {})).toEqual({ ...standby, unknownFields: { later: 'kept' } });
    }),
  );
});

test('a recovery during a failover leaves the volume locked, and its inventory outlasts the failover', () => {
  const recovered = withInventory(read({ ...place, isFailingOver: true }), inventory);
  expect(written(recovered)).toStrictEqual({ ...place, isFailingOver: true, inventory });
  expect(written(withoutFailover(recovered))).toStrictEqual({ ...place, inventory });
});

test('a check changes no activity, and a failover allows none', () => {
  const checked = (fields: object) => written(withChecks(read({ ...place, ...fields }), { check, targetCheck: check }));
  expect(checked({ attempt })).toStrictEqual({ ...place, attempt, check, targetCheck: check });
  expect(checked({ inventory })).toStrictEqual({ ...place, inventory, check });
  expect(checked({ isFailingOver: true })).toStrictEqual({ ...place, isFailingOver: true });
});

test('the end of a failover that has not begun keeps the refresh', () => {
  expect(withoutFailover(read({ ...place, attempt }))).toMatchObject({ activity: 'refreshing', attempt });
});

test('a recovery asks for an inventory, and discards a replacement together with the obsolete copies', () => {
  const obsolete = [{ nodeName: 'd', directory: 'old' }];
  const recovered = (copies: object) => volumeCopiesOf(withStandbyInventory(volumeWith(copies), 0));
  expect(recovered({ obsolete })).toStrictEqual({ obsolete });
  expect(recovered({ obsolete, standby: { ...place, replacement: { ...replacement, attempt } } })).toStrictEqual({
    obsolete: [...obsolete, { ...replacement, knownMs: 0 }],
    standby: { ...place, inventory: { id: expect.any(String) } },
  });
});
