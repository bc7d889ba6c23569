import { afterEach, beforeEach, expect, test } from 'vitest';
import { admin, type Fixture, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

const oldClass = { 'volume.beta.kubernetes.io/storage-class': 'gold' };

function storageClass(name: string, annotations: object): Promise<unknown> {
  const object = { metadata: { name, annotations }, provisioner: 'example.com/disk' };
  return engine.registry.create('storageclasses.storage.k8s.io', undefined, object, admin);
}

function claim(name: string, annotations: object = {}): Promise<unknown> {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
  return engine.registry.create('persistentvolumeclaims', 'default', { metadata: { name, annotations }, spec }, admin);
}

test.each(['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class'])(
  'a claim that names no class gets the one with %s',
  async (annotation) => {
    await storageClass('plain', { [annotation]: 'false' });
    await storageClass('usual', { [annotation]: 'true' });
    expect(await claim('data')).toMatchObject({ spec: { storageClassName: 'usual' } });
    expect(await claim('named', oldClass)).not.toHaveProperty('spec.storageClassName');
  },
);

test('the quota of a class also applies to a claim that uses the legacy annotation', async () => {
  const hard = { 'gold.storageclass.storage.k8s.io/requests.storage': '1Gi' };
  await engine.registry.create('resourcequotas', 'default', { metadata: { name: 'team' }, spec: { hard } }, admin);
  await expect(claim('data', oldClass)).rejects.toThrow('exceeded quota: team');
});
