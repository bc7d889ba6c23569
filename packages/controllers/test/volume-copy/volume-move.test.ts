import { directoryCreatedAnnotation, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { claimedVolume } from '../../src/volume-copy/claimed-volume.ts';
import { commitWrites, moveStep } from '../../src/volume-copy/move-steps.ts';
import { deleted, GivenCluster, type GivenVolume, type Parts, unowned } from '../support/given-cluster.ts';

const results = { done: { endedMs: 1 }, running: {}, failed: { endedMs: 1, error: 'no space' } };
const old = { nodeName: 'b', directory: 'old' };

function at(phase: string, result: keyof typeof results = 'done'): GivenVolume {
  const move = { phase, target: { nodeName: 'b', directory: 'moved' }, attempt: { id: '1', ...results[result] } };
  return { annotations: { [directoryCreatedAnnotation]: '' }, copies: { move, obsolete: [old] } };
}

/** Volumes that move from node `a` to node `b`, and their pods. */
function moving(volumes: readonly GivenVolume[], pods: readonly Parts[] = []) {
  const cluster = new GivenCluster();
  for (const [index, volume] of volumes.entries()) cluster.addVolume(`v${index}`, volume);
  for (const [index, pod] of pods.entries()) cluster.addPod(`p${index}`, pod, ['v0']);
  const members = cluster
    .of(resources.persistentVolumeClaims)
    .list()
    .flatMap((claim) => {
      const own = claimedVolume(claim, cluster);
      return own?.copies.move === undefined ? [] : [{ ...own, move: own.copies.move }];
    });
  /** The new phases of the volumes that change, or what else happens. */
  const step = (): string => {
    const next = moveStep(members, 'b', cluster, cluster.now);
    if (next.kind !== 'write') return next.kind;
    cluster.apply(next);
    const phaseOf = (name: string) => cluster.copies(name).move?.phase ?? 'switched';
    return next.writes
      .map((write) => (write.kind === 'update' ? phaseOf(write.object.metadata.name) : write.kind))
      .join();
  };
  return { cluster, members, step };
}

const [stopping, verified] = [at('Stopping'), at('Verifying')];

test.each<[string, readonly GivenVolume[], readonly Parts[], string]>([
  ['locks nothing during the first copy', [at('Copying', 'running')], [], 'wait'],
  ['locks the remaining volumes after an interruption', [stopping, at('Copying')], [], 'Stopping'],
  ['unlocks if another volume is not copied yet', [stopping, at('Copying', 'running')], [], 'Copying'],
  ['unlocks if one volume cannot be read', [stopping, { ...stopping, nodeName: 'lost' }], [], 'Copying,Copying'],
  ['unlocks if a pod cannot be stopped', [stopping], [{ metadata: unowned }], 'Copying'],
  ['stops every pod', [stopping], [{ metadata: deleted }, {}], 'delete'],
  ['stops a pod on the node of any volume', [stopping, { ...stopping, nodeName: 'b' }], [{}], 'delete'],
  ['waits for a terminating pod', [stopping], [{ metadata: deleted }], 'wait'],
  ['makes the final copy while new pods wait', [stopping, verified], [{ spec: { nodeName: undefined } }], 'Verifying'],
  ['switches no volume before all are verified', [verified, at('Verifying', 'running')], [], 'wait'],
  ['unlocks all volumes if one verification fails', [verified, at('Verifying', 'failed')], [], 'Copying,Copying'],
  ['records its decision before it switches several volumes', [verified, verified], [], 'Committing,Committing'],
])('a move %s', (_rule, volumes, pods, expected) => {
  expect(moving(volumes, pods).step()).toBe(expected);
});

test('a single verified volume is switched at once, and its old directory becomes obsolete', () => {
  const { cluster, step } = moving([verified]);
  expect(step()).toBe('switched');
  expect(cluster.copies('v0')).toEqual({ obsolete: [old, { nodeName: 'a', directory: 'v0', wasValid: true }] });
});

test('no volume is switched to a node that was removed', () => {
  const { cluster, members, step } = moving([verified]);
  cluster.delete('nodes', 'b');
  expect([commitWrites(members, cluster, cluster.now), step()]).toEqual([[], 'Copying']);
});

test('a moved volume keeps its standby copy, but not the fence of its old node', () => {
  const standby = { nodeName: 'c', spare: 'spare' };
  const copies = { ...verified.copies, standby: { ...standby, fence: { isConfirmed: true } } };
  const { cluster, step } = moving([{ ...verified, copies }]);
  step();
  expect(cluster.copies('v0').standby).toEqual(standby);
});

test('a move that was verified in an earlier epoch leaves its old directory as an orphan', () => {
  const { move } = verified.copies as { move: object };
  const { cluster, step } = moving([{ ...verified, copies: { move: { ...move, keepsSource: true } } }]);
  expect([step(), cluster.copies('v0')]).toEqual(['switched', {}]);
});
