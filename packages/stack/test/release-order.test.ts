import type { ReleasePhase, StackRelease, StackReleaseStatus } from '@berth/api/stack';
import { expect, test } from 'vitest';
import { nextPhase, releaseOrder } from '../src/releases/release-order.ts';

/** Its name is its sequence number. */
function release(sequence: number, phase?: ReleasePhase, more: { replaces?: string; replaceable?: true } = {}) {
  const [spec, status] = [
    { sequence, replaces: more.replaces },
    { phase, replaceable: more.replaceable },
  ];
  return { metadata: { name: String(sequence) }, spec, status } as StackRelease;
}

function orderOf(...releases: readonly StackRelease[]) {
  const { expired, isReplaced, outdated, running } = releaseOrder(releases);
  const numbers = (list: readonly StackRelease[]) => list.map(({ spec }) => spec.sequence);
  return { running: running?.spec.sequence, isReplaced, outdated: numbers(outdated), expired: numbers(expired) };
}

const [active, replaceable] = [release(1, 'Applying'), release(1, 'RollingOut', { replaceable: true })];
const successor = release(2, undefined, { replaces: '1' });

test.each<[string, readonly StackRelease[], number | undefined, readonly number[]]>([
  ['the first of two waiting releases runs', [release(2), release(1)], 1, [2]],
  ['a release runs after a finished one', [release(1, 'Succeeded'), release(2)], 2, []],
  [
    'a release does not run after a later one',
    [release(1, 'Failed'), release(2), release(3, 'Failed')],
    undefined,
    [2],
  ],
  ['an outdated release is no obstacle', [release(1), release(2, 'Outdated')], 1, []],
  ['a release that has not seen the active one is outdated', [replaceable, release(2)], 1, [2]],
  ['a successor is outdated if the active release cannot be replaced', [active, successor], 1, [2]],
  [
    'a successor runs after the release that it has replaced',
    [release(0, 'Failed'), release(1, 'Superseded'), successor],
    2,
    [],
  ],
  ['a successor is outdated if that release has completed', [release(1, 'Succeeded'), successor], undefined, [2]],
])('%s', (_rule, releases, running, outdated) => {
  expect(orderOf(...releases)).toEqual({ running, isReplaced: false, outdated, expired: [] });
});

test('a successor waits until the release that it replaces has ended', () => {
  expect(orderOf(replaceable, successor)).toEqual({ running: 1, isReplaced: true, outdated: [], expired: [] });
});

test('finished releases expire, except the newest five and the one that describes the stack', () => {
  const outdated = [4, 5, 6, 7, 8].map((sequence) => release(sequence, 'Outdated'));
  expect(orderOf(active, release(2, 'Failed'), release(3, 'Succeeded'), ...outdated).expired).toEqual([2]);
});

test('a release whose requests are watched outlasts deploys that change nothing', () => {
  const traffic = { state: 'Watching', earlierRelease: 1, changedAt: '' } as const;
  const watched: StackRelease = { ...release(2), status: { phase: 'Succeeded', release: 2, traffic } };
  const repeated = [3, 4, 5, 6, 7].map((sequence) => release(sequence, 'Succeeded'));
  expect(orderOf(release(1, 'Succeeded'), watched, ...repeated).expired).toEqual([1]);
});

const [judgedHosts, reverted] = [['shop.test'], ['web']];

test.each<[object, ReleasePhase, ReleasePhase?]>([
  [{}, 'Preparing'],
  [{ phase: 'Preparing' }, 'Applying', 'RestoringData'],
  [{ phase: 'Applying' }, 'RollingOut', 'Unlocking'],
  [{ phase: 'Applying', error: 'forbidden' }, 'Failed'],
  [{ phase: 'RollingOut', outcome: 'Succeeded', reverted }, 'Completing'],
  [{ phase: 'RollingOut', outcome: 'Succeeded', judgedHosts }, 'CheckingHosts'],
  [{ phase: 'RollingOut', outcome: 'Failed', judgedHosts }, 'Completing'],
  [{ phase: 'RollingOut', outcome: 'Superseded' }, 'Superseded'],
  [{ phase: 'CheckingHosts', outcome: 'Failed', reverted }, 'Reverting'],
])('the status %j leads to %s', (status, next, withData = next) => {
  const phases = [{}, { data: {} as never }].map((request) => nextPhase(request, status as StackReleaseStatus));
  expect(phases).toEqual([next, withData]);
});
