import { expect, test } from 'vitest';
import { agentLabelsAnnotation, agentLacks, buildVersionAnnotation, type Node, supports } from '../src/index.ts';

test.each([
  [undefined, false, false],
  ['v1.33.0+berth', false, false],
  ['0.1.0+e44af5d', true, false],
  ['0.2.0+bcc77c2', true, true],
  ['0.10.0', true, true],
  ['1.0.0', true, true],
])('the version %s supports the overlay: %s, and canaries: %s', (version, overlay, canaries) => {
  expect([supports(version, 'overlay'), supports(version, 'canaries')]).toEqual([overlay, canaries]);
});

test('a reported version that is not a string supports nothing', () => {
  expect(supports(['0.2.0'] as never, 'overlay')).toBe(false);
});

test.each([
  ['no agent yet', false, {}],
  ['an agent without a version', true, { [agentLabelsAnnotation]: '' }],
  ['an earlier agent', true, { [buildVersionAnnotation]: '0.1.0' }],
  ['an agent of 0.2.0', false, { [buildVersionAnnotation]: '0.2.0' }],
])('a node with %s lacks canaries: %s', (_what, lacks, annotations) => {
  expect(agentLacks({ metadata: { annotations } } as Node, 'canaries')).toBe(lacks);
});

test('an earlier agent lacks no feature that only servers provide', () => {
  const node: Node = {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { annotations: { [buildVersionAnnotation]: '0.2.0' } },
    spec: {},
  };
  expect([agentLacks(node, 'podGroups'), agentLacks(node, 'envFiles')]).toEqual([false, true]);
});
