import { expect, test } from 'vitest';
import { node, pod } from '../objects.ts';
import { verdict } from '../verdict.ts';

const nodes = [node('n1', { labels: { disk: 'hdd', size: '3' } }), node('n2', { labels: { disk: 'ssd', size: '12' } })];
const rejected = "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector.";
const required = (...nodeSelectorTerms: object[]): object => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
});
const expression = (key: string, operator: string, ...values: string[]): object => ({
  matchExpressions: [{ key, operator, ...(values.length === 0 ? {} : { values }) }],
});

test.each([
  { title: 'nodeSelector', spec: { nodeSelector: { disk: 'ssd' } }, expected: 'n2' },
  { title: 'a nodeSelector that matches no node', spec: { nodeSelector: { disk: 'tape' } }, expected: rejected },
  { title: 'In', spec: required(expression('disk', 'In', 'tape', 'ssd')), expected: 'n2' },
  { title: 'NotIn', spec: required(expression('disk', 'NotIn', 'hdd')), expected: 'n2' },
  { title: 'NotIn of a label that is absent', spec: required(expression('none', 'NotIn', 'x')), expected: 'n1' },
  { title: 'Exists', spec: required(expression('none', 'Exists')), expected: rejected },
  { title: 'DoesNotExist', spec: required(expression('disk', 'DoesNotExist')), expected: rejected },
  { title: 'Gt compares numbers', spec: required(expression('size', 'Gt', '4')), expected: 'n2' },
  { title: 'Lt compares numbers', spec: required(expression('size', 'Lt', '12')), expected: 'n1' },
  {
    title: 'terms are ORed',
    spec: required(expression('none', 'Exists'), expression('disk', 'In', 'ssd')),
    expected: 'n2',
  },
  { title: 'an empty term selects nothing', spec: required({}), expected: rejected },
  {
    title: 'a label named like an inherited property',
    spec: required(expression('constructor', 'Exists')),
    expected: rejected,
  },
  {
    title: 'nodeSelector and affinity must both hold',
    spec: { nodeSelector: { disk: 'hdd' }, ...required(expression('size', 'Gt', '4')) },
    expected: rejected,
  },
])('$title', ({ spec, expected }) => {
  expect(verdict(nodes, [], pod('p', { spec }))).toBe(expected);
});

test('a pod that names its node goes there or nowhere', () => {
  const pinned = required({ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['n2'] }] });
  const full = pod('full', { cpu: '4', node: 'n2' });
  expect(verdict(nodes, [], pod('p', { spec: pinned }))).toBe('n2');
  expect(verdict(nodes, [full], pod('p', { spec: pinned }))).toBe(
    "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) didn't match Pod's node affinity/selector.",
  );
});
