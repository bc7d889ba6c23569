import { type Node, type Pod, type Stored, summarizerFor } from '@berth/api';
import { expect, test } from 'vitest';
import { fleetOf, fleetSummary, requestedShare } from '../src/page/model/fleet.ts';
import { known, unknown } from '../src/page/model/known.ts';
import { usageOf, usedShare } from '../src/page/model/usage.ts';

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
  const { sites } = fleetOf(nodes, known([]));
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
  const fleet = fleetOf([node('n1')], known(pods));
  const [n1] = fleet.nodes;
  if (n1 === undefined) throw new Error('the node is missing');
  expect([requestedShare(n1, 'cpu'), requestedShare(n1, 'memory')]).toEqual([known(0.375), known(0.25)]);
  expect(fleetSummary(fleet)).toBe('1 node ready, 2 pods running, 1 pending');
});

test('without the pods, the fleet counts none and no node is empty', () => {
  const failed = unknown('failed', 'no response');
  const fleet = fleetOf([node('n1')], failed);
  expect([fleetSummary(fleet), ...fleet.nodes.map((each) => requestedShare(each, 'cpu'))]).toEqual([
    '1 node ready',
    failed,
  ]);
});

test('the usage of a node that is unreachable or reports nothing is unknown', () => {
  const { nodes } = fleetOf([node('n1'), node('n2', {}, 'Unknown'), node('n3')], known([]));
  const usage = usageOf({ items: ['n1', 'n2'].map((name) => ({ metadata: { name }, usage: { cpu: '1' } })) });
  expect(nodes.map((each) => usedShare(known(usage), each, 'cpu'))).toMatchObject([
    known(0.25),
    { state: 'unknown' },
    { state: 'unknown' },
  ]);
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
  expect(fleetOf(summaries('Node', nodes), known(summaries('Pod', pods)))).toEqual(fleetOf(nodes, known(pods)));
});

test('a node without heartbeats is unknown, not failing', () => {
  const { nodes } = fleetOf([node('n1', {}, 'Unknown'), node('n2', {}, 'False')], known([]));
  expect(nodes.map(({ health, label }) => [health, label])).toEqual([
    ['unknown', 'Unknown'],
    ['bad', 'NotReady'],
  ]);
});
