import { type Node, type Pod, type Stored, summarizerFor } from '@berth/api';
import { expect, test } from 'vitest';
import { fleetOf, shareInUse } from '../src/page/model/fleet.ts';

let count = 0;
const metadata = (name: string, labels: Readonly<Record<string, string>> = {}) => ({
  name,
  labels,
  uid: `uid-${++count}`,
  resourceVersion: '1',
  creationTimestamp: '2026-05-02T10:00:00Z',
});

function node(name: string, labels: Readonly<Record<string, string>> = {}, ready = 'True'): Stored<Node> {
  const status = {
    allocatable: { cpu: '4', memory: '8Gi', pods: '110' },
    conditions: [{ type: 'Ready', status: ready }],
  };
  return { apiVersion: 'v1', kind: 'Node', metadata: metadata(name, labels), spec: {}, status };
}

function pod(name: string, nodeName: string | undefined, cpu: string, phase = 'Running'): Stored<Pod> {
  const containers = [{ name: 'main', image: 'a', resources: { requests: { cpu, memory: '1Gi' } } }];
  const containerStatuses = [
    {
      name: 'main',
      image: 'a',
      imageID: '',
      ready: phase === 'Running',
      restartCount: 0,
      state: phase === 'Running' ? { running: {} } : {},
    },
  ];
  const spec = { containers, ...(nodeName === undefined ? {} : { nodeName }) };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata(name), namespace: 'shop' },
    spec,
    status: { phase, containerStatuses },
  } as Stored<Pod>;
}

test('nodes are grouped by their rack and zone labels, in natural order', () => {
  const place = (zone: string, rack: string) => ({ 'topology.kubernetes.io/zone': zone, 'berth.dev/rack': rack });
  const nodes = [node('n10', place('b', '1')), node('n9', place('b', '1')), node('n1', place('a', '2')), node('alone')];
  const { sites } = fleetOf(nodes, []);
  expect(
    sites.map(({ racks, zone }) => [zone, racks.map(({ name, nodes: all }) => [name, all.map((each) => each.name)])]),
  ).toEqual([
    ['', [['', ['alone']]]],
    ['a', [['2', ['n1']]]],
    ['b', [['1', ['n9', 'n10']]]],
  ]);
});

test("a node's utilization is the sum of its pods' requests, excluding terminated pods", () => {
  const pods = [
    pod('a', 'n1', '1'),
    pod('b', 'n1', '500m'),
    pod('c', 'n1', '2', 'Succeeded'),
    pod('d', undefined, '2', 'Pending'),
  ];
  const { nodes, podHealth } = fleetOf([node('n1')], pods);
  const [n1] = nodes;
  if (n1 === undefined) throw new Error('the node is missing');
  expect([shareInUse(n1, 'cpu'), shareInUse(n1, 'memory')]).toEqual([0.375, 0.25]);
  expect(podHealth).toEqual({ good: 2, ended: 1, waiting: 1, bad: 0, unknown: 0 });
});

test('summaries produce the same fleet as whole objects', () => {
  const labels = {
    'topology.kubernetes.io/region': 'north',
    'topology.kubernetes.io/zone': 'a',
    'berth.dev/rack': '1',
  };
  const nodes = [node('n1', labels), node('n2', { rack: '2' }, 'False'), node('n3', {}, 'Unknown')];
  const waiting = pod('e', 'n2', '1', 'Pending');
  const pods = [pod('a', 'n1', '1'), pod('b', 'n1', '500m', 'Succeeded'), pod('c', undefined, '2', 'Pending'), waiting];
  const summaries = <T extends object>(kind: string, objects: readonly T[]): readonly T[] =>
    objects.map((object) => (summarizerFor(kind)?.(object) ?? object) as T);
  expect(fleetOf(summaries('Node', nodes), summaries('Pod', pods))).toEqual(fleetOf(nodes, pods));
});

test('a node without heartbeats is unknown, not failing', () => {
  const { nodes } = fleetOf([node('n1', {}, 'Unknown'), node('n2', {}, 'False')], []);
  expect(nodes.map(({ health, label }) => [health, label])).toEqual([
    ['unknown', 'Unknown'],
    ['bad', 'NotReady'],
  ]);
});
