import { expect, test } from 'vitest';
import { SimulatedNodes, webSelector, webTemplate } from '../support/simulated-nodes.ts';

const aheadMs = 400 * 86_400_000;

function setClock({ cluster, loops }: SimulatedNodes, byMs: number): void {
  cluster.now = { ...cluster.now, wallMs: cluster.now.wallMs + byMs };
  loops.restart();
}

test.each(['statefulSets', 'daemonSets', 'jobs'] as const)(
  'a pod of %s that was created while the clock was far ahead is replaced when it fails',
  (kind) => {
    const nodes = new SimulatedNodes(['a1']);
    setClock(nodes, aheadMs);
    nodes.create(kind, { selector: webSelector, template: webTemplate() });
    setClock(nodes, -aheadMs);
    nodes.cluster.editStatus('pods', `default/${nodes.pods[0]?.metadata.name}`, { phase: 'Failed', conditions: [] });
    nodes.pass(15);
    expect(nodes.readyPods).toHaveLength(1);
  },
);

test('a pod that became ready while the clock was far ahead is available', () => {
  const nodes = new SimulatedNodes(['a1']);
  setClock(nodes, aheadMs);
  nodes.create('replicaSets', { selector: webSelector, template: webTemplate(), minReadySeconds: 5 });
  setClock(nodes, -aheadMs);
  nodes.pass(1);
  expect(nodes.cluster.at('replicasets.apps', 'default/web').status).toMatchObject({ availableReplicas: 1 });
});
