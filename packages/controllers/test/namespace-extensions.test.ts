import { beforeEach, expect, test } from 'vitest';
import type { ExtensionContent } from '../src/controller.ts';
import { namespaceController } from '../src/namespace/namespace-controller.ts';
import { FakeCluster } from './fake-cluster.ts';
import { condition, namespace } from './fixtures.ts';
import { runTwice } from './loops.ts';

const nothing: ExtensionContent = { remaining: [], unavailable: [], failures: [] };
let cluster: FakeCluster;

beforeEach(() => {
  cluster = new FakeCluster();
  cluster.create('namespaces', namespace('team'));
  cluster.delete('namespaces', 'team');
});

function look(content: ExtensionContent | undefined) {
  cluster.elsewhere = content;
  return runTwice(cluster, namespaceController, 'team');
}

function told(type: string) {
  return condition(cluster.at('namespaces', 'team'), type);
}

test('a namespace is kept until extension API servers are known to have none of its objects', () => {
  expect(look(undefined).requeueAfterMs).toBeDefined();
  expect(cluster.at('namespaces', 'team').status?.phase).toBe('Terminating');
  look(nothing);
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
});

test('its conditions report their remaining objects and finalizers', () => {
  look({ ...nothing, remaining: [{ resource: 'flunders.example.com', count: 2, finalizers: ['a/hold', 'a/hold'] }] });
  expect(told('NamespaceContentRemaining')?.message).toContain('flunders.example.com has 2 resource instances');
  expect(told('NamespaceFinalizersRemaining')?.message).toContain('a/hold in 2 resource instances');
});

test('its conditions name an unavailable API until it recovers', () => {
  look({ ...nothing, unavailable: ['example.com/v1: MissingEndpoints'] });
  expect(told('NamespaceDeletionDiscoveryFailure')).toMatchObject({
    status: 'True',
    reason: 'DiscoveryFailed',
    message: expect.stringContaining('example.com/v1: MissingEndpoints'),
  });
  look({ ...nothing, failures: ['flunders.example.com: it answered 500'] });
  expect(told('NamespaceDeletionDiscoveryFailure')?.status).toBe('False');
  expect(told('NamespaceDeletionContentFailure')).toMatchObject({ status: 'True', reason: 'ContentDeletionFailed' });
});
