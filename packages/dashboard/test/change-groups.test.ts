import type { ChangeRecord } from '@berth/api';
import { expect, test } from 'vitest';
import { groupByCause } from '../src/page/model/change.ts';

function change(revision: number, name: string, follows?: number): ChangeRecord {
  return {
    revision,
    time: '2026-05-02T10:00:00Z',
    type: 'changed',
    object: { apiVersion: 'v1', kind: 'Pod', name },
    by: { kind: 'controller', name: 'x' },
    fields: [],
    moreFields: 0,
    ...(follows === undefined ? {} : { follows }),
  };
}

const namesOf = (changes: readonly ChangeRecord[]) => changes.map(({ object }) => object.name);

test("a group starts with a user's change and lists its effects in order", () => {
  const userChange = { ...change(2, 'deployment'), by: { kind: 'user', name: 'jane' } };
  const report = { ...change(6, 'pod-1'), by: { kind: 'node', name: 'n1' } };
  const changes = [report, change(5, 'pod-2', 3), change(4, 'pod-1', 3), change(3, 'set', 2), userChange];
  const groups = groupByCause(changes);
  expect(groups.map((group) => [group.change.object.name, namesOf(group.followed)])).toEqual([
    ['deployment', ['set', 'pod-1', 'pod-2', 'pod-1']],
  ]);
});

test('a much later change to the same object starts a new group', () => {
  const lost = {
    ...change(9, 'node'),
    time: '2026-05-02T11:00:00Z',
    by: { kind: 'controller', name: 'node-lifecycle' },
  };
  expect(groupByCause([lost, change(4, 'node')])).toHaveLength(2);
});

test('a change whose cause is not loaded yet forms its own group', () => {
  expect(namesOf(groupByCause([change(5, 'b', 1), change(4, 'a')]).map((group) => group.change))).toEqual(['b', 'a']);
});
