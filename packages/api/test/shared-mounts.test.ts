import { expect, test } from 'vitest';
import { mountOf, sharedMounts } from '../src/databases/shared-mounts.ts';
import type { VolumeSource } from '../src/index.ts';

function placesOf(source: VolumeSource, mount: object = {}): readonly string[] {
  const volumeMounts = [{ name: 'data', mountPath: '/data', ...mount }];
  const volumes = [
    { name: 'other', hostPath: { path: '/other' } },
    { name: 'data', ...source },
  ];
  return sharedMounts({ volumeMounts }, { volumes }, 'shop').map(({ place }) => place);
}

const claim = { claimName: 'db' };
const nfs = { server: 'nas', path: '/db' };

test.each<[VolumeSource, string]>([
  [{ persistentVolumeClaim: claim }, '/claim/shop/db'],
  [{ hostPath: { path: '/srv//db/' } }, '/host/srv/db'],
  [{ nfs }, '/nfs/nas/db'],
])('other pods reach the files of %j at %s', (source, place) => {
  expect([placesOf(source), placesOf(source, { subPath: 'a' })]).toEqual([[place], [`${place}/a`]]);
});

test.each<[string, VolumeSource, object]>([
  ['a volume that ends with its pod', { emptyDir: {} }, {}],
  ['a read-only mount', { nfs }, { readOnly: true }],
  ['a read-only claim', { persistentVolumeClaim: { ...claim, readOnly: true } }, {}],
  ['a read-only export', { nfs: { ...nfs, readOnly: true } }, {}],
  ['a directory for each pod', { nfs }, { subPathExpr: '$(POD_NAME)' }],
])('no shared files are written through %s', (_title, source, mount) => {
  expect(placesOf(source, mount)).toEqual([]);
});

test('a directory belongs to the innermost mount that contains it', () => {
  const mounts = ['/var', '/var/lib/db', '/var/lib', '/var/lib/db/data/wal'].map((mountPath) => ({
    mountPath,
    place: mountPath,
    isRemote: false,
  }));
  expect([mountOf(mounts, '/var/lib/db/data')?.mountPath, mountOf(mounts, '/srv')]).toEqual(['/var/lib/db', undefined]);
});
