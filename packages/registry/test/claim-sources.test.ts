import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../test/support/registry/registry-fixture.ts';

const source = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 'nightly' };
const sized = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const resource = 'persistentvolumeclaims';

test.each(['dataSource', 'dataSourceRef'])(
  'a claim with %s gets both fields, and accepts an update with its original spec',
  async (field) => {
    await using engine = await openTestRegistry();
    const spec = { ...sized, [field]: source };
    const both = { spec: { dataSource: source, dataSourceRef: source } };
    const made = await engine.registry.create(resource, 'default', { metadata: { name: 'data' }, spec }, admin);
    expect(made).toMatchObject(both);
    const again = (now: object) => ({ ...now, spec });
    const written = await engine.registry.modify(
      { resource, namespace: 'default', name: 'data' },
      'object',
      again,
      admin,
    );
    expect(written).toMatchObject(both);
  },
);

test.each([
  [{ dataSource: source, dataSourceRef: { ...source, name: 'weekly' } }, 'must match dataSourceRef'],
  [{ dataSource: source, dataSourceRef: { ...source, namespace: 'ops' } }, 'when dataSourceRef.namespace is specified'],
  [{ dataSourceRef: { kind: 'VolumeSnapshot', name: 'nightly' } }, "must be 'PersistentVolumeClaim'"],
])('a claim with %j is rejected', async (sources, error) => {
  await using engine = await openTestRegistry();
  const claim = { metadata: { name: 'data' }, spec: { ...sized, ...sources } };
  await expect(engine.registry.create(resource, 'default', claim, admin)).rejects.toThrow(error);
});

test('a dataSource that is neither a claim nor a snapshot is dropped, with a warning', async () => {
  await using engine = await openTestRegistry();
  const warnings: string[] = [];
  const claim = {
    metadata: { name: 'data' },
    spec: { ...sized, dataSource: { kind: 'VolumeSnapshot', name: 'nightly' } },
  };
  const made = await engine.registry.create(resource, 'default', claim, {
    ...admin,
    warn: (text) => warnings.push(text),
  });
  expect(made['spec']).toEqual({ ...sized, volumeMode: 'Filesystem' });
  expect(warnings).toEqual([expect.stringContaining('spec.dataSource: is ignored, and the volume will be empty')]);
});
