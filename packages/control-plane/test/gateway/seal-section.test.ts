import { resources, sealAnnotation } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, newest, openTestRegistry, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { sealProvider } from '../../src/policy/seal-provider.ts';

test('a node gets the addresses of the sealed namespaces whose pods it runs, and follows their changes', async () => {
  await using fixture = await openTestRegistry();
  const { cache, registry, store } = fixture;
  const cached = async () => cache.waitFor((await store.range({ from: '/', consistency: newest })).revision);
  const server = { requester: { user: 'server', groups: ['system:servers'] }, cause: 'test' };
  const sealed = { metadata: { name: 'x', annotations: { [sealAnnotation]: 'true' } } };
  const { uid } = (await registry.create('namespaces', undefined, sealed, server)).metadata;
  for (const number of '123')
    await registry.create(
      'nodes',
      undefined,
      { metadata: { name: number }, spec: { podCIDR: `10.244.${number}.0/24` } },
      admin,
    );
  const start = async (namespace: string, nodeName: string, podIP: string) => {
    await registry.create('pods', namespace, pod(nodeName, { nodeName }), admin);
    const status = { podIP, podIPs: [{ ip: podIP }] };
    await registry.typed.modify(
      resources.pods,
      { namespace, name: nodeName },
      'status',
      (now) => ({ ...now, status: { ...now.status, ...status } }),
      admin,
    );
    await cached();
  };
  await start('x', '1', '10.244.1.2');
  let changes = 0;
  const provider = sealProvider({ cache, invalidate: () => void changes++ });
  expect([...provider.build()('1')]).toEqual([[uid, ['10.244.1.2']]]);
  await start('default', '3', '10.244.3.2');
  expect(changes).toBe(0);
  await start('x', '2', '10.244.2.2');
  expect(changes).toBe(2);
  const entriesOf = provider.build();
  for (const name of '12') expect([...entriesOf(name)]).toEqual([[uid, ['10.244.1.2', '10.244.2.2']]]);
  expect(entriesOf('3').size).toBe(0);
  provider[Symbol.dispose]?.();
});
