import { excludedMountsAnnotation, localVolumeDriver } from '@berth/api';
import { hostDirectoriesAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import type { Manifest } from '../../src/backup/backup-catalog.ts';
import {
  hostPathRules,
  omissionsOf,
  omissionsText,
  presentMounts,
  storedOmissions,
  withHostRules,
} from '../../src/backup/backup-omissions.ts';
import { givenCache } from './given-cache.ts';

const named = (name: string, annotations: object = {}) => ({ namespace: 'shop', name, annotations });
const manifest: Manifest = { version: 1, namespaces: {}, volumes: [], failed: [] };

/** A pod that writes to the claim `data` and to these paths, each at its own name in the container. */
function writer(paths: readonly string[], excluded: readonly string[] = []) {
  const volumeMounts = ['data', ...paths].map((name) => ({ name, mountPath: name }));
  const volumes = [
    { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
    ...paths.map((path) => ({ name: path, hostPath: { path } })),
  ];
  const metadata = named('db', { [excludedMountsAnnotation]: JSON.stringify(excluded) });
  return { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name: 'db', volumeMounts }], volumes } };
}

const claim = (annotations: object = {}) => ({
  ...{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', spec: { volumeName: 'pv' } },
  metadata: named('data', { [hostDirectoriesAnnotation]: '["/srv"]', ...annotations }),
});

test('a node skips an excluded path only if no other mount needs a part of it', () => {
  const written = ['/srv', '/srv/cache', '/srv/media', '/srv/media/originals'];
  const cache = givenCache({
    pods: [writer(written, ['/srv/cache', '/srv/media'])],
    persistentVolumeClaims: [claim()],
    backupTargets: ['/srv/backups/', 's3:host/bucket'].map((url) => ({ metadata: {}, spec: { url } })),
  });
  expect(hostPathRules(cache, 'shop')).toEqual({ written, excluded: ['/srv/cache'], targets: ['/srv/backups'] });
});

test.each([
  ['no volume yet', undefined, []],
  ['a local volume', { csi: { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node: 'n1' } } }, []],
  ['an NFS volume', { nfs: {} }, ['claim data']],
])('a claim with %s gives the omissions %j', (_title, spec, sources) => {
  const persistentVolumes = spec ? [{ metadata: { name: 'pv' }, spec }] : [];
  const cache = givenCache({ pods: [writer([])], persistentVolumeClaims: [claim()], persistentVolumes });
  expect(omissionsOf(presentMounts(cache, 'shop'), []).map(({ source }) => source)).toEqual(sources);
});

test.each([
  ['/srv/a', 'shop', /^\/srv\/a \(pod\/db in shop\) is not backed up: why\. .*\["\/srv\/a"\]/],
  ['/srv/a/disk', 'shop', /^\/srv\/a \(pod\/db in shop\) is not backed up: it lacks \/srv\/a\/disk, because why/],
  ['/srv/excluded', 'shop', /^\/srv\/excluded is not backed up: why$/],
  ['/srv/a', 'bank', /^\/srv\/a is not backed up: why$/],
])('the path %s of %s, which a node has omitted, is named once with its mount', (path, namespace, message) => {
  const pods = [writer(['/srv/a', '/srv/excluded'], ['/srv/excluded'])];
  const mounts = presentMounts(givenCache({ pods, persistentVolumeClaims: [claim()] }), 'shop');
  const volume = { namespace, omittedPaths: [{ path, reason: 'why' }] };
  expect(omissionsOf(mounts, [volume, volume])).toEqual([
    { namespace, source: path, message: expect.stringMatching(message) },
  ]);
});

test('the omissions of an earlier release follow from its objects, and later ones are read for one namespace', () => {
  const sources = (given: Manifest, annotations: object = {}) =>
    storedOmissions(given, 'shop', [writer(['/srv/a', '/orders.db']), claim(annotations)] as never).map(
      ({ source }) => source,
    );
  expect(sources(manifest)).toEqual(['/orders.db']);
  expect(sources(manifest, { 'volume.kubernetes.io/storage-provisioner': 'nfs' })).toContain('claim data');
  const omissions = ['shop', 'bank'].map((namespace) => ({ namespace, source: namespace, message: '' }));
  expect(sources({ ...manifest, omissions })).toEqual(['shop']);
});

test.each([
  [5, '; m; m; m; m; m'],
  [7, '; m; m; m; m; m; 2 more mounts are not backed up, which "berth backup verify" lists'],
])('the message of %i omissions is "%s"', (length, text) => {
  expect(omissionsText({ ...manifest, omissions: Array(length).fill({ message: 'm' }) })).toBe(text);
});

test.each(['deployments', 'statefulSets', 'daemonSets', 'cronJobs', 'jobs'])(
  'the omissions of %s without pods are found, with their stack',
  (resource) => {
    const spec = { template: writer(['/orders.db']) };
    const metadata = { ...named('db'), labels: { 'berth.dev/stack': 'store' } };
    const cache = givenCache({
      [resource]: [{ metadata, spec: resource === 'cronJobs' ? { jobTemplate: { spec } } : spec }],
    });
    expect(omissionsOf(presentMounts(cache, 'shop'), [])).toMatchObject([{ source: '/orders.db', stack: 'store' }]);
  },
);

test('an omission outside a stack names none', () => {
  const [omission] = omissionsOf(presentMounts(givenCache({ pods: [writer(['/orders.db'])] }), 'shop'), []);
  expect(omission).toStrictEqual({ namespace: 'shop', source: '/orders.db', message: expect.any(String) });
});

test('only a step of a restore with host paths gets their rules', () => {
  const cache = givenCache({ pods: [writer(['/srv'])] });
  expect([{}, { host: { id: 'a' } }].map((task) => withHostRules(cache, 'shop', task))).toEqual([
    {},
    { host: { id: 'a', rules: { written: ['/srv'], excluded: [], targets: [] } } },
  ]);
});
