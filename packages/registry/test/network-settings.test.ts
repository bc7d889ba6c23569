import { newClusterNetworkSettings } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, openTestRegistry } from './registry-fixture.ts';

test('the network settings accept only known names and values, and cannot be deleted', async () => {
  await using engine = await openTestRegistry();
  const { registry } = engine;
  await registry.create('namespaces', undefined, { metadata: { name: 'kube-system' } }, admin);
  const create = (data: object) =>
    registry.create(
      'configmaps',
      'kube-system',
      { metadata: { name: 'berth-network' }, data: { ...newClusterNetworkSettings, ...data } },
      admin,
    );
  await expect(create({ policies: 'on' })).rejects.toThrow('must be one of enforce, audit');
  await expect(create({ policy: 'audit' })).rejects.toThrow('is not a network setting');
  await create({});
  await expect(
    registry.delete({ resource: 'configmaps', namespace: 'kube-system', name: 'berth-network' }, {}, admin),
  ).rejects.toThrow('cannot be deleted');
});

test.each([
  [{ emial: 'ada@example.test' }, 'is not an ACME setting'],
  [{ acceptTerms: 'yes' }, 'must be true or false'],
  [{ directory: 'letsencrypt' }, 'must be an https URL'],
])('the ACME settings %j are rejected', async (data, message) => {
  await using engine = await openTestRegistry();
  const { registry } = engine;
  await registry.create('namespaces', undefined, { metadata: { name: 'kube-system' } }, admin);
  await expect(
    registry.create('configmaps', 'kube-system', { metadata: { name: 'berth-acme' }, data }, admin),
  ).rejects.toThrow(message);
});
