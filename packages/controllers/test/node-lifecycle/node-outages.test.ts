import { resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { condition, namesOf, pod } from '../../../../test/support/controllers/fixtures.ts';
import { SimulatedNodes, toleratesUnreachable, webSelector, webTemplate } from '../support/simulated-nodes.ts';

const threeZones = ['a1', 'b1', 'c1'];

function withReplicas(nodeNames: readonly string[], replicas: number, spec: object = {}): SimulatedNodes {
  const nodes = new SimulatedNodes(nodeNames);
  nodes.create('replicaSets', { replicas, selector: webSelector, template: webTemplate(), ...spec });
  nodes.create('services', { selector: webSelector.matchLabels, ports: [{ port: 80 }] });
  return nodes;
}

/** The nodes of the ready endpoints; Endpoints and EndpointSlices have to agree. */
function servingNodes({ cluster }: SimulatedNodes): readonly (string | undefined)[] {
  const slices = cluster.of(resources.endpointSlices).list();
  const ready = slices.flatMap(({ endpoints = [] }) => endpoints).filter(({ conditions }) => conditions?.ready);
  const { subsets = [] } = cluster.of(resources.endpoints).get('default/web') ?? {};
  const names = ready.map(({ nodeName }) => nodeName).sort();
  expect(subsets.flatMap(({ addresses = [] }) => addresses.map(({ nodeName }) => nodeName)).sort()).toEqual(names);
  return names;
}

describe('endpoints', () => {
  test('the only pod of a service stays its endpoint while its node is disconnected, until another one is ready', () => {
    const nodes = withReplicas(threeZones, 1);
    nodes.booting.add('b1');
    nodes.disconnect('a1');
    nodes.pass(10, () => expect(servingNodes(nodes)).toEqual(['a1']));
    expect(nodes.readyPods).toEqual([]);
    nodes.booting.clear();
    nodes.pass(1);
    expect(servingNodes(nodes)).toEqual(['b1']);
  });

  test('a pod that was not ready does not become an endpoint by losing its node', () => {
    const nodes = withReplicas(threeZones, 1);
    for (const name of threeZones) nodes.booting.add(name);
    nodes.pass(1);
    nodes.disconnect('a1');
    nodes.pass(10);
    expect(servingNodes(nodes)).toEqual([]);
  });
});

describe('an outage of all nodes', () => {
  test('changes no pod and no endpoint if they return one by one', () => {
    const nodes = withReplicas(threeZones, 3);
    const before = nodes.cluster.all('pods');
    nodes.disconnect(...threeZones);
    nodes.pass(360);
    expect(condition(nodes.cluster.at('nodes', 'a1'), 'Ready')?.status).toBe('Unknown');
    for (const name of threeZones) {
      nodes.connect(name);
      nodes.pass(14, () => expect(servingNodes(nodes)).toEqual(threeZones));
    }
    expect(nodes.cluster.all('pods')).toEqual(before);
  });

  test('ends 30 s after the first node has returned: the pods of those that stay away are replaced', () => {
    const nodes = withReplicas(threeZones, 3);
    nodes.disconnect(...threeZones);
    nodes.pass(60);
    nodes.connect('a1', 'b1');
    nodes.pass(29);
    expect(nodes.pods).toHaveLength(3);
    nodes.pass(4);
    expect(servingNodes(nodes)).toEqual(['a1', 'a1', 'b1']);
  });
});

test('the pods of the only node are marked when it is lost', () => {
  const nodes = withReplicas(['a1'], 1);
  nodes.disconnect('a1');
  nodes.pass(3);
  expect(nodes.pods.map(({ status }) => status?.reason)).toEqual(['NodeLost']);
});

test.each([
  ['a whole zone', ['a1', 'a2', 'a3']],
  ['most of a zone', ['a1', 'a2']],
  ['most of the cluster', ['a1', 'a2', 'a3', 'b1', 'b2']],
])('the replicas of %s are replaced within seconds', (_what, lost) => {
  const nodes = withReplicas(['a1', 'a2', 'a3', 'b1', 'b2', 'b3'], 6);
  nodes.disconnect(...lost);
  nodes.pass(4);
  expect(nodes.readyPods).toHaveLength(6);
});

describe('evictions', () => {
  /** One pod on each node, named after it. */
  function withPods(nodeNames: readonly string[], spec: object): SimulatedNodes {
    const nodes = new SimulatedNodes(nodeNames);
    for (const nodeName of nodeNames) nodes.cluster.create('pods', pod(nodeName, { spec: { nodeName, ...spec } }));
    nodes.pass(1);
    return nodes;
  }

  /** After how many seconds each pod is deleted. */
  function evictionTimes(nodes: SimulatedNodes, seconds: number): Readonly<Record<string, number>> {
    const times: Record<string, number> = {};
    const names = namesOf(nodes.pods);
    nodes.pass(seconds, (second) => {
      for (const name of names) if (!namesOf(nodes.pods).includes(name)) times[name] ??= second;
    });
    return times;
  }

  const nine = ['a', 'b', 'c'].flatMap((zone) => [1, 2, 3].map((number) => `${zone}${number}`));

  test.each([
    { what: 'one node in each of two zones', lost: ['a1', 'b1'], times: { a1: 32, b1: 32 } },
    { what: 'a whole zone', lost: ['a1', 'a2', 'a3'], times: { a1: 32, a2: 40, a3: 50 } },
    { what: 'most of a zone', lost: ['a1', 'a2'], times: { a1: 130, a2: 230 } },
    { what: 'most of the cluster', lost: nine.slice(0, 6), times: { a1: 130, a2: 230 } },
  ])('of $what with a toleration of 30 s happen at $times', ({ lost, times }) => {
    const nodes = withPods(nine, toleratesUnreachable(30));
    nodes.disconnect(...lost);
    expect(evictionTimes(nodes, 300)).toEqual(times);
  });

  test('of pods without a toleration begin after ten minutes, at the same rate', () => {
    const nodes = withPods(nine, {});
    nodes.disconnect('a1', 'a2', 'a3');
    expect(evictionTimes(nodes, 700)).toEqual({ a1: 602, a2: 610, a3: 620 });
  });

  test('wait for the whole toleration again after an outage of all nodes', () => {
    const nodes = withPods(threeZones, toleratesUnreachable(300));
    nodes.disconnect(...threeZones);
    expect(evictionTimes(nodes, 360)).toEqual({});
    nodes.connect('a1');
    expect(evictionTimes(nodes, 18)).toEqual({});
    nodes.connect('b1');
    expect(evictionTimes(nodes, 400)).toEqual({ c1: expect.toSatisfy((second) => second >= 300 && second < 400) });
  });

  test('wait for the whole toleration again when most nodes were away and some return', () => {
    const nodes = withPods(threeZones, toleratesUnreachable(300));
    nodes.disconnect('b1', 'c1');
    expect(evictionTimes(nodes, 360)).toEqual({});
    nodes.connect('b1');
    expect(evictionTimes(nodes, 400)).toEqual({ c1: 300 });
  });
});

test.each([0, 10])(
  'a rebooted node keeps its pods, and the replacements are deleted (minReadySeconds %i)',
  (minReadySeconds) => {
    const nodes = withReplicas(threeZones, 3, { minReadySeconds });
    const originals = namesOf(nodes.pods);
    nodes.disconnect('a1');
    nodes.pass(30);
    nodes.booting.add('a1');
    nodes.connect('a1');
    nodes.pass(20, () => expect(nodes.readyPods).toHaveLength(3));
    nodes.booting.clear();
    nodes.pass(15);
    expect(namesOf(nodes.pods)).toEqual(originals);
  },
);
