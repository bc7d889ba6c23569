import { expect, test } from 'vitest';
import { node, pod } from '../objects.ts';
import { verdict } from '../verdict.ts';

const tainted = node('n1', { taints: [{ key: 'team', value: 'red', effect: 'NoSchedule' }] });
const rejected = '0/1 nodes are available: 1 node(s) had untolerated taint {team: red}.';

test.each([
  { tolerations: [], expected: rejected },
  { tolerations: [{ key: 'team', value: 'red' }], expected: 'n1' },
  { tolerations: [{ key: 'team', value: 'blue' }], expected: rejected },
  { tolerations: [{ key: 'team', operator: 'Exists' }], expected: 'n1' },
  { tolerations: [{ operator: 'Exists' }], expected: 'n1' },
  { tolerations: [{ key: 'team', operator: 'Exists', effect: 'NoExecute' }], expected: rejected },
])('tolerations $tolerations against team=red:NoSchedule: $expected', ({ tolerations, expected }) => {
  expect(verdict([tainted], [], pod('p', { spec: { tolerations } }))).toBe(expected);
});

test('the first taint that is not tolerated is named, one without a value with nothing after the colon', () => {
  const lost = node('n1', {
    taints: [
      { key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' },
      { key: 'node.kubernetes.io/unreachable', effect: 'NoExecute' },
    ],
  });
  expect(verdict([lost], [], pod('p'))).toBe(
    '0/1 nodes are available: 1 node(s) had untolerated taint {node.kubernetes.io/unreachable: }.',
  );
});

test('PreferNoSchedule does not reject a node', () => {
  const node1 = node('n1', { taints: [{ key: 'team', value: 'red', effect: 'PreferNoSchedule' }] });
  expect(verdict([node1], [], pod('p'))).toBe('n1');
});
