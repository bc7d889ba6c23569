import { type CustomResourceDefinition, policyTypeWarnings } from '@berth/api';
import { expect, test } from 'vitest';

const definition = {
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'boats', kind: 'Boat' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: {
            type: 'object',
            properties: {
              spec: { type: 'object', properties: { masts: { type: 'integer' }, name: { type: 'string' } } },
            },
          },
        },
      },
    ],
  },
} as unknown as CustomResourceDefinition;

function warnings(expression: string, resources: readonly string[], more: object = {}): readonly string[] {
  const [apiGroup, resource] = resources[0] === 'boats' ? ['example.com', 'boats'] : ['apps', undefined];
  const rule = {
    apiGroups: [apiGroup],
    apiVersions: ['v1'],
    operations: ['*'],
    resources: resource ? [resource] : resources,
  };
  const spec = { matchConstraints: { resourceRules: [rule] }, validations: [{ expression }], ...more };
  return policyTypeWarnings({ spec }, [definition]).map(({ fieldRef, warning }) => `${fieldRef}: ${warning}`);
}

test.each([
  ['object.spec.replicas > 1', ['deployments']],
  ['oldObject == null || object.metadata.namespace == oldObject.metadata.namespace', ['deployments']],
  ["object.metadata.labels['a'] == 'b' && object.metadata.creationTimestamp != ''", ['deployments']],
  ["object.spec.template.spec.containers.all(c, c.image.startsWith('a') && has(c.resources.limits))", ['deployments']],
  ['object.spec.masts > 1 && object.metadata.name != object.spec.name', ['boats']],
  ['object.spec.nothing', ['*']],
  ['object.spec.nothing', ['fleets']],
])('%s type-checks against %s', (expression, resources) => {
  expect(warnings(expression, resources)).toEqual([]);
});

test('an undefined field is reported for each kind that lacks it', () => {
  const expression = 'object.spec.replicas > 1 && object.spec.masts > 1';
  expect(warnings(expression, ['deployments', 'daemonsets'])).toEqual([
    "spec.validations[0].expression: apps/v1, Kind=Deployment: ERROR: <input>:1:40: undefined field 'masts'\n" +
      "apps/v1, Kind=DaemonSet: ERROR: <input>:1:12: undefined field 'replicas'",
  ]);
});

test('types propagate through variables', () => {
  const variables = [{ name: 'masts', expression: 'object.spec.masts' }];
  expect(warnings("variables.masts == 'two'", ['boats'], { variables })).toEqual([
    expect.stringContaining("example.com/v1, Kind=Boat: ERROR: <input>:1:17: found no matching overload for '_==_'"),
  ]);
});
