import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, namespace } from '../../../../test/support/controllers/fixtures.ts';
import { runTwice } from '../../../../test/support/controllers/loops.ts';
import type { ExtensionContent } from '../../src/controller.ts';
import { namespaceController } from '../../src/namespace/namespace-controller.ts';

const nothing: ExtensionContent = { remaining: [], unavailable: [], failures: [] };
let cluster: FakeCluster;

beforeEach(() => {
  cluster = new FakeCluster();
  cluster.create('namespaces', namespace('team'));
  cluster.delete('namespaces', 'team');
});

function reconcile(content: ExtensionContent | undefined) {
  cluster.elsewhere = content;
  return runTwice(cluster, namespaceController, 'team');
}

function conditionOf(type: string) {
  return condition(cluster.at('namespaces', 'team'), type);
}

test('a namespace is kept until extension API servers are known to have none of its objects', () => {
  expect(reconcile(undefined).requeueAfterMs).toBeDefined();
  expect(cluster.at('namespaces', 'team').status?.phase).toBe('Terminating');
  reconcile(nothing);
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
});

test('its conditions report their remaining objects and finalizers', () => {
  reconcile({
    ...nothing,
    remaining: [{ resource: 'flunders.example.com', count: 2, finalizers: ['a/hold', 'a/hold'] }],
  });
  expect(conditionOf('NamespaceContentRemaining')?.message).toContain('flunders.example.com has 2 resource instances');
  expect(conditionOf('NamespaceFinalizersRemaining')?.message).toContain('a/hold in 2 resource instances');
});

test('its conditions name an unavailable API until it recovers', () => {
  reconcile({ ...nothing, unavailable: ['example.com/v1: MissingEndpoints'] });
  expect(conditionOf('NamespaceDeletionDiscoveryFailure')).toMatchObject({
    status: 'True',
    reason: 'DiscoveryFailed',
    message: expect.stringContaining('example.com/v1: MissingEndpoints'),
  });
  reconcile({ ...nothing, failures: ['flunders.example.com: it answered 500'] });
  expect(conditionOf('NamespaceDeletionDiscoveryFailure')?.status).toBe('False');
  expect(conditionOf('NamespaceDeletionContentFailure')).toMatchObject({
    status: 'True',
    reason: 'ContentDeletionFailed',
  });
});
