import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  type Configuration,
  decodeConfiguration,
  foundingConfiguration,
  type Member,
  type MembershipChange,
  memberId,
} from '../src/index.ts';
import { encodeConfiguration } from '../src/membership/configuration-codec.ts';
import { changeConfiguration, leaveJoint } from '../src/membership/membership-change.ts';
import { isQuorum } from '../src/membership/quorum.ts';
import { isJoint } from '../src/types/configuration.ts';

function member(id: number, preferred = false): Member {
  return { id: memberId(id), directory: `dir-${id}`, address: `host-${id}`, preferred };
}

function initial(voters: number, learners: number): Configuration {
  const members = Array.from({ length: voters + learners }, (_, i) => member(i + 1));
  return foundingConfiguration(members.slice(0, voters), members.slice(voters));
}

function changed(configuration: Configuration, ...changes: MembershipChange[]): Configuration {
  const result = changeConfiguration(configuration, changes);
  if (!result.ok) throw new Error(result.message);
  return result.configuration;
}

const id = (value: number) => memberId(value);

/** The voters after the change is complete, computed with plain sets. */
function naiveVoters(configuration: Configuration, changes: readonly MembershipChange[]): number[] {
  const voters = new Set<number>(configuration.voters);
  for (const change of changes) {
    if (change.kind === 'promote') voters.add(change.id);
    if (change.kind === 'demote' || change.kind === 'remove') voters.delete(change.id);
  }
  return [...voters].sort((a, b) => a - b);
}

const anyChange: fc.Arbitrary<MembershipChange> = fc.oneof(
  fc.integer({ min: 1, max: 12 }).map((n): MembershipChange => ({ kind: 'add-learner', member: member(n) })),
  fc.integer({ min: 1, max: 8 }).map((n): MembershipChange => ({ kind: 'promote', id: id(n) })),
  fc.integer({ min: 1, max: 8 }).map((n): MembershipChange => ({ kind: 'demote', id: id(n) })),
  fc.integer({ min: 1, max: 8 }).map((n): MembershipChange => ({ kind: 'remove', id: id(n) })),
);

test('one voter more or less changes in one step, more of them jointly', () => {
  const three = initial(3, 2);
  expect(isJoint(changed(three, { kind: 'promote', id: id(4) }))).toBe(false);
  expect(isJoint(changed(three, { kind: 'remove', id: id(3) }))).toBe(false);
  const joint = changed(three, { kind: 'promote', id: id(4) }, { kind: 'remove', id: id(3) });
  expect(joint).toMatchObject({ voters: [1, 2, 4], outgoing: [1, 2, 3], learners: [5] });
  expect(leaveJoint(joint)).toMatchObject({ voters: [1, 2, 4], outgoing: [], learners: [5] });
});

test('a voter that is demoted in a joint change votes until the change is left, and is a learner afterwards', () => {
  const joint = changed(initial(3, 0), { kind: 'demote', id: id(2) }, { kind: 'demote', id: id(3) });
  expect(joint).toMatchObject({ voters: [1], outgoing: [1, 2, 3], learners: [], learnersNext: [2, 3] });
  expect(leaveJoint(joint)).toMatchObject({ voters: [1], outgoing: [], learners: [2, 3], learnersNext: [] });
});

test('a removed voter stays on record until the joint change is left', () => {
  const joint = changed(initial(3, 1), { kind: 'promote', id: id(4) }, { kind: 'remove', id: id(1) });
  expect(joint.members.map((record) => record.id)).toEqual([1, 2, 3, 4]);
  expect(leaveJoint(joint).members.map((record) => record.id)).toEqual([2, 3, 4]);
});

test('rule 44: an id is never reused, even after its member was removed', () => {
  const removed = changed(initial(3, 0), { kind: 'remove', id: id(3) });
  const again = changeConfiguration(removed, [{ kind: 'add-learner', member: { ...member(3), directory: 'new' } }]);
  expect(again).toEqual({ ok: false, message: 'member id 3 was already used, the next free one is 4' });
  const otherId = changeConfiguration(initial(3, 0), [
    { kind: 'add-learner', member: { ...member(4), directory: 'dir-2' } },
  ]);
  expect(otherId).toEqual({ ok: false, message: 'data directory dir-2 already belongs to member 2' });
});

test.each<[string, MembershipChange[], string]>([
  ['nothing', [], 'no change was specified'],
  ['an unknown member', [{ kind: 'remove', id: id(9) }], 'member 9 is not in the cluster'],
  ['a voter to a voter', [{ kind: 'promote', id: id(1) }], 'member 1 is already a voter'],
  ['a learner to a learner', [{ kind: 'demote', id: id(4) }], 'member 4 is already a learner'],
  [
    'one member twice',
    [
      { kind: 'demote', id: id(1) },
      { kind: 'remove', id: id(1) },
    ],
    'member 1 appears in two changes',
  ],
])('changing %s is rejected', (_what, changes, message) => {
  expect(changeConfiguration(initial(3, 1), changes)).toEqual({ ok: false, message });
});

test('the old and the new majority always share a voter during any change', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5 }),
      fc.integer({ min: 0, max: 3 }),
      fc.array(anyChange, { minLength: 1, maxLength: 5 }),
      fc.array(fc.boolean(), { minLength: 14, maxLength: 14 }),
      fc.array(fc.boolean(), { minLength: 14, maxLength: 14 }),
      (voters, learners, changes, first, second) => {
        const before = initial(voters, learners);
        const result = changeConfiguration(before, changes);
        if (!result.ok) return;
        const steps = isJoint(result.configuration)
          ? [before, result.configuration, leaveJoint(result.configuration)]
          : [before, result.configuration];
        expect(steps.at(-1)?.voters).toEqual(naiveVoters(before, changes));
        for (let i = 1; i < steps.length; i++) {
          const [old, next] = [steps[i - 1] as Configuration, steps[i] as Configuration];
          if (!isQuorum(old, (other) => first[other] === true) || !isQuorum(next, (other) => second[other] === true))
            continue;
          expect(first.some((vote, other) => vote && second[other] === true)).toBe(true);
        }
      },
    ),
    { numRuns: 2000 },
  );
});

test('a configuration survives encoding, and equal ones have equal bytes', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5 }),
      fc.integer({ min: 0, max: 3 }),
      fc.array(anyChange, { maxLength: 5 }),
      (voters, learners, changes) => {
        const result = changeConfiguration(initial(voters, learners), changes);
        const configuration = result.ok ? result.configuration : initial(voters, learners);
        const bytes = encodeConfiguration(configuration);
        expect(decodeConfiguration(bytes)).toEqual(configuration);
        expect(encodeConfiguration(structuredClone(configuration))).toEqual(bytes);
      },
    ),
  );
});

test('bytes that violate the rules of a configuration are rejected', () => {
  const valid = initial(3, 1);
  const broken: Configuration[] = [
    { ...valid, voters: [id(2), id(1), id(3)] },
    { ...valid, voters: [id(1), id(1), id(3)] },
    { ...valid, learners: [id(1)] },
    { ...valid, learnersNext: [id(2)] },
    { ...valid, voters: [id(1), id(9)] },
    { ...valid, nextMemberId: 2 },
  ];
  for (const configuration of broken) expect(decodeConfiguration(encodeConfiguration(configuration))).toBeUndefined();
});
