import { resources } from '@berth/api';
import { createRegistry } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { ownBuild } from '@berth/upgrade';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { featureAdmission } from '../../src/upgrade/server-features.ts';

const context = { requester: { user: 'admin', groups: [] }, cause: 'user:admin' };
const earlier = '0.1.0+e44af5d';
const parameters = { apiGroup: 'berth.dev', kind: 'Entrance', name: 'lan' };

test('an Entrance and its class are rejected until the last member of an earlier release is upgraded', async () => {
  const addresses = { apiAddress: '', gatewayAddress: '', peerAddress: '' };
  const members = ['s1', 's2'].map((name) => ({ ...addresses, name, memberId: name, role: 'voter' as const }));
  await using store = memoryStore(realWorld, { members });
  const registry = createRegistry({ store, world: realWorld, admission: [featureAdmission(store, 's1', realWorld)] });
  const announce = (name: string, version: string) => {
    const value = Buffer.from(JSON.stringify({ name, build: { ...ownBuild(), version } }));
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
  for (const name of ['s2', 'removed']) await announce(name, earlier);
  await expect(addEntrance()).rejects.toThrow('a server of an earlier release (s2) ignores Entrances');
  await expect(addClass('internal', { parameters })).rejects.toThrow('spec.parameters');
  await addClass('public', {});
  await announce('s2', ownBuild().version);
  const setUpgrade = (changes: object) => {
    const upgrade = { phase: 'running', build: ownBuild(), active: [], waiting: [], ...changes };
    const value = Buffer.from(JSON.stringify({ upgrade }));
    return store.txn({ compare: [], success: [{ kind: 'put', key: '/berth/upgrade/state', value }], cause: 'test' });
  };
  const mayRollBack = { active: ['server/s2'], from: [earlier] };
  const downgrades = ['waiting', 'active'].map((list) => ({ [list]: ['server/s2'], build: { version: earlier } }));
  for (const upgrade of [mayRollBack, ...downgrades]) {
    await setUpgrade(upgrade);
    await expect(addEntrance()).rejects.toThrow('(s2)');
  }
  await setUpgrade({ ...downgrades[0], phase: 'cancelled' });
  await addEntrance();
  await addClass('internal', { parameters });
});
