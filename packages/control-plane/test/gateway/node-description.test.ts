import type { Node, NodeStatus } from '@berth/api';
import { expect, test } from 'vitest';
import { mergedNodeStatus } from '../../src/gateway/node-description.ts';
import { isOwnLabel, withLabelsOfAgent } from '../../src/gateway/node-labels.ts';

const [earlier, now] = ['2026-05-02T10:00:00Z', '2026-05-02T11:00:00Z'];
const nodeWith = (status: NodeStatus): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'n1' },
  spec: {},
  status,
});

function merged(stored: NodeStatus, reported: NodeStatus): NodeStatus | undefined {
  return mergedNodeStatus(nodeWith(stored), { node: nodeWith({}), status: reported }, now)?.status;
}

test.each(['capacity', 'allocatable'] as const)(
  "the agent's values replace %s, but extended resources written by others are kept",
  (field) => {
    const stored = { cpu: '2', 'hugepages-2Mi': '2Mi', 'example.com/dongle': '4', 'example.com/gpu': '1' };
    const reported = { cpu: '8', 'example.com/gpu': '2' };
    expect(merged({ [field]: stored }, { [field]: reported })?.[field]).toEqual({
      ...reported,
      'example.com/dongle': '4',
    });
  },
);

test.each([
  [{}, earlier, earlier],
  [{ reason: 'Other' }, now, earlier],
  [{ message: 'other' }, now, earlier],
  [{ status: 'True' }, now, now],
])(
  'a condition that changes by %j has the heartbeat time %s and the transition time %s',
  (change, lastHeartbeatTime, lastTransitionTime) => {
    const reported = { type: 'DiskPressure', status: 'False', reason: 'Room', message: 'enough' };
    const ofOthers = { type: 'example.com/Fan', status: 'True' };
    const stored = [{ ...reported, lastHeartbeatTime: earlier, lastTransitionTime: earlier }, ofOthers];
    expect(merged({ conditions: stored }, { conditions: [{ ...reported, ...change }] })?.conditions).toEqual([
      { ...reported, ...change, lastHeartbeatTime, lastTransitionTime },
      expect.objectContaining({ type: 'Ready', status: 'True' }),
      ofOthers,
    ]);
  },
);

test.each([
  ['disk', true],
  ['example.com/disk', true],
  ['notkubernetes.io/disk', true],
  ['kubernetes.io/hostname', true],
  ['topology.kubernetes.io/zone', true],
  ['topology.kubernetes.io/region', true],
  ['node.kubernetes.io/disk', true],
  ['team.kubelet.kubernetes.io/disk', true],
  ['kubernetes.io/role', false],
  ['node-role.kubernetes.io/worker', false],
  ['node-restriction.kubernetes.io/trusted', false],
  ['mynode.kubernetes.io/disk', false],
  ['k8s.io/trusted', false],
  ['node.k8s.io/trusted', false],
])('a node may give itself the label %s: %s', (key, may) => {
  expect(isOwnLabel(key)).toBe(may);
});

test('a node has the annotations of its running agent, and loses those that earlier releases wrote', () => {
  const own = { 'berth.dev/version': '0.7.0' };
  const annotations = { 'berth.dev/capture-version': '1', 'berth.dev/version': '0.6.0', team: 'a' };
  const metadata = withLabelsOfAgent({ annotations }, { labels: {}, annotations: own });
  expect(metadata.annotations).toEqual({ ...own, team: 'a', 'berth.dev/labels-of-agent': '{}' });
});

test.each([
  ['AgentWorkFailing', ['Ready']],
  ['NoRouteCreated', ['NetworkUnavailable', 'Ready']],
])('after a downgrade of the agent, a condition with the reason %s leaves %j', (reason, types) => {
  const conditions = [{ type: 'NetworkUnavailable', status: 'True', reason }];
  expect(merged({ conditions }, {})?.conditions?.map(({ type }) => type)).toEqual(types);
});

test('NetworkUnavailable stays while a restarted agent omits it', () => {
  const stored = { type: 'NetworkUnavailable', status: 'True', reason: 'AgentWorkFailing' };
  const conditions = [{ type: 'AgentDegraded', status: 'False', reason: 'NoAgentWorkFailing' }];
  expect(merged({ conditions: [stored] }, { conditions })?.conditions).toContainEqual(stored);
});
