import { type Pod, selectsNode } from '@berth/api';
import { expect, test } from 'vitest';
import { schedulingView } from '../src/pod/scheduling-view.ts';

const nodes = { a: { zone: 'a' }, ssd: { zone: 'a', disk: 'ssd' }, b: { zone: 'b', disk: 'ssd' }, unlabelled: {} };
const nodeSelectorTerms = [{}, { matchExpressions: [{ key: 'disk', operator: 'Exists' }] }];
const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };

test.each([
  ['restricts a new pod', 'zone=a', {}, 'a ssd'],
  ["adds to the pod's own affinity", 'zone=a', { affinity }, 'ssd'],
  ['can be the nodes without the label', 'zone=', {}, 'unlabelled'],
  ['does not keep the rebalancer from moving a bound pod', 'zone=a', { nodeName: 'a' }, 'a ssd b unlabelled'],
])('the domain of a zone step %s', (_title, domain, spec, expected) => {
  const metadata = { annotations: { 'berth.dev/start-domain': domain } };
  const pod: Pod = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [], ...spec } };
  const required = schedulingView(pod).placing.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const allowed = Object.entries(nodes).filter(
    ([name, labels]) => !required || selectsNode(required, { name, labels }),
  );
  expect(allowed.map(([name]) => name).join(' ')).toBe(expected);
});
