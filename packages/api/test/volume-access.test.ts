import { expect, test } from 'vitest';
import { adoptionOf, conflictOf, switchReason, volumeAccess } from '../src/index.ts';
import { successorCopy } from '../src/volume/volume-access.ts';

function volume({ copies, history, restore }: { copies?: object; history?: object; restore?: string }) {
  const annotations = {
    ...(copies && { 'folder.berth.dev/copies': JSON.stringify(copies) }),
    ...(history && { 'folder.berth.dev/history': JSON.stringify({ generation: 1, ...history }) }),
    ...(restore !== undefined && { 'berth.dev/restoring': restore }),
  };
  return { metadata: { annotations } };
}

const target = { nodeName: 'b', directory: 'moved' };
const copy = { nodeName: 'c', directory: 'copy' };
const adoption = { nodeName: 'd', directory: 'found' };
const conflict = { generation: 2 };
const move = (phase: string, attempt: object = { endedMs: 1 }) => ({ move: { target, phase, attempt } });
const standby = (fields: object) => ({
  standby: { nodeName: 'c', spare: 'spare', complete: { directory: 'copy' }, ...fields },
});
const failover = standby({ isFailingOver: true });

test.each<[string, Parameters<typeof volume>[0], string, object | undefined]>([
  ['without records', {}, 'open', undefined],
  ['with a standby copy', { copies: standby({}) }, 'open', undefined],
  ['after an abandoned failover', { copies: standby({ isFailingOver: false }) }, 'open', undefined],
  ['during the first copy of a move', { copies: move('Copying') }, 'open', undefined],
  ['while a move stops its pods', { copies: move('Stopping') }, 'moving', undefined],
  ['during the final copy', { copies: move('Verifying', {}) }, 'moving', undefined],
  ['after a failed final copy', { copies: move('Verifying', { endedMs: 1, error: 'full' }) }, 'moving', undefined],
  ['after the final copy', { copies: move('Verifying') }, 'moving', target],
  ['while a move commits', { copies: move('Committing') }, 'moving', target],
  ['in a failover', { copies: failover }, 'failingOver', copy],
  ['in a failover that overtook a move', { copies: { ...failover, ...move('Verifying') } }, 'failingOver', copy],
  [
    'in a failover without a copy',
    { copies: standby({ isFailingOver: true, complete: undefined }) },
    'failingOver',
    undefined,
  ],
  ['in a conflict', { history: { conflict } }, 'outdated', undefined],
  ['in a conflict during a failover', { history: { conflict }, copies: failover }, 'outdated', undefined],
  ['during an adoption', { history: { adoption } }, 'outdated', adoption],
])('a volume %s', (_when, given, state, successor) => {
  const access = volumeAccess(volume(given));
  expect([access.state, successorCopy(access), access.restore]).toEqual([state, successor, undefined]);
  expect(switchReason(access) === undefined).toBe(state === 'open');

  const restored = volumeAccess(volume({ ...given, restore: 'source' }));
  expect([restored.state, restored.restore]).toEqual([state === 'open' ? 'restoring' : state, 'source']);
  expect([switchReason(restored), successorCopy(restored)]).toEqual([access.reason, successor]);
});

test('an outdated volume reports its conflict and the directory that was adopted', () => {
  const access = volumeAccess(volume({ history: { adoption, conflict } }));
  expect([conflictOf(access), adoptionOf(access)]).toEqual([conflict, adoption]);
  expect(access.reason).toBe('is switching to the directory found on node d');
  expect(volumeAccess(volume({ history: { conflict } })).reason).toContain('may not have its latest data');
});
