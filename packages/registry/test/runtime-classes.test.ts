import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  admin,
  at,
  type Fixture,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
  await engine.registry.create(
    'runtimeclasses.node.k8s.io',
    undefined,
    {
      apiVersion: 'node.k8s.io/v1',
      kind: 'RuntimeClass',
      metadata: { name: 'sealed' },
      handler: 'runsc',
      overhead: { podFixed: { cpu: '10m', memory: '1Mi' } },
      scheduling: { nodeSelector: { sealed: 'yes' }, tolerations: [{ key: 'sealed', operator: 'Exists' }] },
    },
    admin,
  );
});
afterEach(() => engine[Symbol.asyncDispose]());

test('a pod gets the overhead and scheduling constraints of its RuntimeClass', async () => {
  const asked = pod('web', { runtimeClassName: 'sealed', nodeSelector: { zone: 'a' } });
  const made = await engine.registry.create('pods', 'default', asked, admin);
  expect(at(made, 'spec')).toMatchObject({
    overhead: { cpu: '10m', memory: '1Mi' },
    nodeSelector: { zone: 'a', sealed: 'yes' },
    tolerations: [{ key: 'sealed', operator: 'Exists' }],
  });
});

test.each([
  {
    what: 'a RuntimeClass that does not exist',
    spec: { runtimeClassName: 'gone' },
    why: 'RuntimeClass "gone" not found',
  },
  { what: 'an overhead without a class', spec: { overhead: { cpu: '1' } }, why: 'without corresponding RuntimeClass' },
  {
    what: 'an overhead that differs from that of the RuntimeClass',
    spec: { runtimeClassName: 'sealed', overhead: { cpu: '1' } },
    why: "doesn't match RuntimeClass's defined Overhead",
  },
  {
    what: 'a nodeSelector that conflicts with the RuntimeClass',
    spec: { runtimeClassName: 'sealed', nodeSelector: { sealed: 'no' } },
    why: 'conflict: runtimeClass.scheduling.nodeSelector[sealed] = yes; pod.spec.nodeSelector[sealed] = no',
  },
])('$what is rejected', async ({ spec, why }) => {
  const rejection = await rejectionOf(engine.registry.create('pods', 'default', pod('web', spec), admin));
  expect(rejection.reason).toBe('Forbidden');
  expect(rejection.message).toContain(why);
});
