import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, at, type Fixture, openTestRegistry, service } from '../../../test/support/registry/registry-fixture.ts';

const local = { type: 'LoadBalancer', externalTrafficPolicy: 'Local' };
const ref = { resource: 'services', namespace: 'default', name: 'web' };
const patch = ({ registry }: Fixture, spec: object) =>
  registry.typed.patch(resources.services, ref, 'object', { type: 'merge', value: { spec } }, admin);
const takePort = ({ registry }: Fixture, nodePort: unknown) =>
  registry.create(
    'services',
    'default',
    service('other', { type: 'NodePort', ports: [{ port: 80, nodePort }] }),
    admin,
  );

test.each<[string, (engine: Fixture) => Promise<unknown>]>([
  ['the policy becomes Cluster', (engine) => patch(engine, { externalTrafficPolicy: 'Cluster' })],
  ['the type becomes NodePort', (engine) => patch(engine, { type: 'NodePort' })],
  ['the Service is deleted', ({ registry }) => registry.delete(ref, {}, admin)],
])('a healthCheckNodePort is held until %s', async (_when, release) => {
  await using engine = await openTestRegistry();
  const port = at(
    await engine.registry.create('services', 'default', service('web', local), admin),
    'spec',
    'healthCheckNodePort',
  );
  expect(at(await engine.registry.update(ref, service('web', local), admin), 'spec', 'healthCheckNodePort')).toBe(port);
  await expect(takePort(engine, port)).rejects.toThrow('already allocated');
  await release(engine);
  await takePort(engine, port);
});

test('a load balancer that stops allocating node ports still holds those that it has', async () => {
  await using engine = await openTestRegistry();
  const ports = [{ port: 80, nodePort: 30_080 }];
  await engine.registry.create('services', 'default', service('web', { ...local, ports }), admin);
  const { written } = await patch(engine, { allocateLoadBalancerNodePorts: false });
  expect(written.object().spec).toMatchObject({ ...local, ports });
  await expect(takePort(engine, 30_080)).rejects.toThrow('already allocated');
});
