import { newClusterNetworkSettings as network } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../../test/support/registry/registry-fixture.ts';
import { settingsAdmission } from '../../src/settings/config-maps.ts';

async function openSettings() {
  const engine = await openTestRegistry({ admission: () => [settingsAdmission('cluster.local')] });
  const { registry } = engine;
  const warnings: string[] = [];
  const context = { ...admin, warn: (text: string) => void warnings.push(text) };
  await registry.create('namespaces', undefined, { metadata: { name: 'kube-system' } }, admin);
  return Object.assign(engine, {
    warnings,
    create: (name: string, data: object, more = {}) =>
      registry.create('configmaps', 'kube-system', { metadata: { name }, data, ...more }, context),
    remove: (name: string) => registry.delete({ resource: 'configmaps', namespace: 'kube-system', name }, {}, admin),
  });
}

test.each<[string, object, string]>([
  ['berth-network', { ...network, policies: 'on' }, 'must be one of enforce, audit'],
  ['berth-network', { ...network, policy: 'audit' }, '"policy": is not a setting'],
  ['berth-network', { ...network, dnsZone: '' }, 'data[dnsZone]'],
  ['berth-network', { overlay: 'on', ingress: 'on' }, 'data[policies]'],
  ['berth-acme', { emial: 'ada@example.test' }, '"emial": is not a setting'],
  ['berth-acme', { acceptTerms: 'yes' }, 'must be true or false'],
  ['berth-acme', { directory: 'letsencrypt' }, 'must be an https URL'],
  ['berth-address-pools', { lan: 'addresses: []' }, 'expected 1 to 65536 addresses'],
  ['berth-drills', { nodes: 'many', duration: '1m' }, 'is invalid: data.nodes'],
])('%s with %j is rejected', async (name, data, message) => {
  await using settings = await openSettings();
  await expect(settings.create(name, data)).rejects.toThrow(message);
});

test('only the network settings cannot be deleted or made immutable', async () => {
  await using settings = await openSettings();
  await expect(settings.create('berth-network', network, { immutable: true })).rejects.toThrow('must stay editable');
  await settings.create('berth-network', { overlay: 'on', policies: 'audit', ingress: 'on' });
  await expect(settings.remove('berth-network')).rejects.toThrow('cannot be deleted');
  await settings.create('berth-acme', { email: '' }, { immutable: true });
  await settings.remove('berth-acme');
});

test('a misspelled name is accepted with a warning', async () => {
  await using settings = await openSettings();
  await settings.create('berth-addresspool', { lan: '?' });
  expect(settings.warnings).toEqual([expect.stringContaining('reads only kube-system/berth-address-pools')]);
});
