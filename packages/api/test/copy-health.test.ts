import { expect, test } from 'vitest';
import { copyNamespaceObject } from '../../../test/support/copy-namespace.ts';
import { clusterHealth } from '../src/health/cluster-health.ts';
import type { ListObjects } from '../src/health/health-problem.ts';

test('the health model ignores everything in the namespace of a copy', () => {
  const inBoth = (object: object) =>
    ['copy-1', 'shop'].map((namespace) => ({ metadata: { namespace, name: 'db' }, ...object }));
  const objects: Readonly<Record<string, readonly object[]>> = {
    namespaces: [copyNamespaceObject(), { metadata: { name: 'shop' } }],
    persistentvolumeclaims: inBoth({ status: { phase: 'Lost' } }),
    pods: inBoth({ spec: { containers: [] }, status: { phase: 'Succeeded' } }),
  };
  const list = (({ resource }) => objects[resource] ?? []) as ListObjects;
  const { pods, problems } = clusterHealth(list, { servers: [], problems: [] }, 0);
  expect(problems.flatMap(({ subject }) => subject.namespace ?? [])).toEqual(['shop']);
  expect(pods).toEqual({ Succeeded: 1 });
});
