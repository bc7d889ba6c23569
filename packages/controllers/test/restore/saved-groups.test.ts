import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { savedGroups } from '../../src/index.ts';

const names = ['a', 'b', 'c', 'd', 'e'];

const specOf = {
  pods: (spec: object) => spec,
  'deployments.apps': (spec: object) => ({ replicas: 0, template: { spec } }),
  'statefulsets.apps': (spec: object) => ({ replicas: 0, template: { spec } }),
  'cronjobs.batch': (spec: object) => ({ jobTemplate: { spec: { template: { spec } } } }),
};

test('in any order of binding, a restore joins the claims of each workload that could run, and none of two nodes', async () => {
  const user = fc.record({
    kind: fc.constantFrom(...Object.entries(specOf)),
    used: fc.subarray(names, { maxLength: 3 }),
  });
  const order = fc.shuffledSubarray(names, { minLength: names.length });
  await fc.assert(
    fc.property(fc.array(user, { maxLength: 4 }), fc.subarray(names), order, (users, onFirst, bound) => {
      const cluster = new FakeCluster();
      for (const [
        at,
        {
          kind: [resource, wrap],
          used,
        },
      ] of users.entries()) {
        const volumes = used.map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
        cluster.create(resource, {
          metadata: { name: `w${at}`, namespace: 'shop' },
          spec: wrap({ containers: [], volumes }),
        });
      }
      const before = (claim: string): string => (onFirst.includes(claim) ? 'n1' : 'n2');
      const saved = bound.map((claim) => ({ namespace: 'shop', claim, node: before(claim) }));
      const groupOf = savedGroups((kind) => cluster.of(kind).list(), saved);
      const placedWith = (claim: (typeof saved)[number]) => groupOf(claim).placedWith ?? [];
      const after = new Map<string, string>();
      for (const each of saved) {
        after.set(each.claim, placedWith(each).flatMap((other) => after.get(other) ?? [])[0] ?? each.claim);
        expect(placedWith(each).filter((other) => before(other) !== each.node)).toEqual([]);
        if (!users.some(({ used }) => used.includes(each.claim))) expect(placedWith(each)).toEqual([]);
      }
      for (const { used } of users.filter((each) => new Set(each.used.map(before)).size === 1))
        expect(new Set(used.map((name) => after.get(name))).size).toBe(1);
    }),
  );
});

test('the first claim of a group needs the capacity and labels of the pods that ran with the others', () => {
  const cluster = new FakeCluster();
  const add = (used: string, spec: object): void => {
    const volumes = [...used].map((name) => ({ name, persistentVolumeClaim: { claimName: name } }));
    const containers = [{ name: 'a', resources: { requests: { cpu: '0.2', memory: '1.5Ki' } } }];
    cluster.create('pods', { metadata: { name: used, namespace: 'shop' }, spec: { containers, volumes, ...spec } });
  };
  const zone = { key: 'zone', operator: 'NotIn', values: ['old'] };
  const nodeSelectorTerms = [{ matchExpressions: [zone, { key: 'gpu', operator: 'Exists' }] }];
  add('a', {
    nodeName: 'n1',
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
  });
  add('b', { nodeName: 'n1', nodeSelector: { disk: 'ssd' } });
  add('ab', { nodeSelector: { disk: 'none' } });
  add('cd', { nodeName: 'n1' });
  const saved = names.map((claim) => ({ namespace: 'shop', claim, node: 'n1' }));
  const needs = {
    requests: { cpu: '400m', memory: '3072' },
    requirements: [zone, { key: 'disk', operator: 'In', values: ['ssd'] }],
  };
  expect(saved.map(savedGroups((kind) => cluster.of(kind).list(), saved))).toEqual([
    { placedWith: ['b'], needs },
    { placedWith: ['a'], needs },
    { placedWith: ['d'] },
    { placedWith: ['c'] },
    {},
  ]);
});
