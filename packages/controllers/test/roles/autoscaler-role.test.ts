import { type ClusterRole, type ClusterRoleBinding, ruleAllows } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import type { AnyObject } from '../../src/controller.ts';
import { defaultRolesController } from '../../src/roles/default-roles-controller.ts';

test('the account that queries metrics adapters may read their metrics by default, and nothing else', () => {
  const cluster = new FakeCluster();
  new Loops(cluster, [defaultRolesController]).settle();
  const rules = cluster
    .list<AnyObject & ClusterRoleBinding>('clusterrolebindings.rbac.authorization.k8s.io')
    .filter(({ subjects = [] }) =>
      subjects.some(({ name, namespace }) => name === 'horizontal-pod-autoscaler' && namespace === 'kube-system'),
    )
    .flatMap(
      ({ roleRef }) =>
        cluster.get<AnyObject & ClusterRole>('clusterroles.rbac.authorization.k8s.io', roleRef.name)?.rules ?? [],
    );
  const allows = (verb: string, group: string, plural: string): boolean =>
    rules.some((rule) => ruleAllows(rule, { verb, path: '', resource: { group, version: 'v1', plural } }));
  expect(allows('get', 'custom.metrics.k8s.io', 'pods')).toBe(true);
  expect(allows('list', 'external.metrics.k8s.io', 'queue')).toBe(true);
  expect(allows('get', '', 'secrets')).toBe(false);
});
