import { resources } from '@berth/api';
import { createRegistry } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { ownBuild } from '@berth/upgrade';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { entranceAdmission } from '../../src/ingress/entrance-admission.ts';

const context = { requester: { user: 'admin', groups: [] }, cause: 'user:admin' };
const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' };

test('an Entrance and its class are rejected until the last member of an earlier release is upgraded', async () => {
  const addresses = { apiAddress: '', gatewayAddress: '', peerAddress: '' };
  const members = ['s1', 's2'].map((name) => ({ ...addresses, name, memberId: name, role: 'voter' as const }));
  await using store = memoryStore(realWorld, { members });
  const registry = createRegistry({ store, world: realWorld, admission: [entranceAdmission(store, 's1')] });
  const announce = (name: string, clusterVersionMax: number) => {
    const value = Buffer.from(JSON.stringify({ name, build: { ...ownBuild(), clusterVersionMax } }));
    return store.txn({ compare: [], success: [{ kind: 'put', key: `/berth/servers/${name}`, value }], cause: 'test' });
  };
  const addClass = (name: string, spec: object) =>
    registry.create(
      resources.ingressClasses,
      undefined,
      { metadata: { name }, spec: { controller: 'berth.dev/ingress', ...spec } },
      context,
    );
  const addEntrance = () => registry.create(resources.entrances, undefined, { metadata: { name: 'lan' } }, context);
  for (const name of ['s2', 'removed']) await announce(name, 2);
  await expect(addEntrance()).rejects.toThrow('a server of an earlier release (s2) ignores Entrances');
  await expect(addClass('internal', { parameters })).rejects.toThrow('spec.parameters');
  await addClass('public', {});
  await announce('s2', ownBuild().clusterVersionMax);
  await addEntrance();
  await addClass('internal', { parameters });
});
