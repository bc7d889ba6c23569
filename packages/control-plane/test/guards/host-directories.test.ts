import { excludedMountsAnnotation, type Pod } from '@berth/api';
import { hostDirectoriesAnnotation, hostDirectoriesOf, hostMountsOf, restoreFromAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import type { SavedVolume } from '../../src/backup/backup-catalog.ts';
import type { BackupContext } from '../../src/backup/backup-context.ts';
import { admittedBackup, requireHostAccess } from '../../src/backup/host-directory-access.ts';
import {
  unfinishedGroup,
  withDirectoryClaims,
  withOwnHostDirectories,
  withoutKeptDirectories,
} from '../../src/backup/host-directory-copies.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const volume = { hostDirectories: [{ path: '/srv/data', snapshot: '0123abcd', bytes: 1 }] } as unknown as SavedVolume;
const claimWith = (path: string, others = {}) => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { annotations: { [hostDirectoriesAnnotation]: JSON.stringify([path]), ...others } },
});
const podWith = (path: string, readOnly = false, claimName = 'data'): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'shop', name: 'db' },
  spec: {
    containers: [{ name: 'db', volumeMounts: [{ name: 'v', mountPath: '/v', readOnly }] }],
    volumes: [
      { name: 'v', hostPath: { path } },
      { name: 'c', persistentVolumeClaim: { claimName } },
      { name: 'w', persistentVolumeClaim: { claimName: 'wal' } },
    ],
  },
});

test.each<[string, GivenObjects, string]>([
  ['a pod that writes it', { pods: [podWith('/srv/data')] }, 'db writes /srv/data'],
  ['a pod that reads it', { pods: [podWith('/srv/data', true)] }, 'db writes /srv/data'],
  ['a pod with another path', { pods: [podWith('/mnt')] }, 'db writes /mnt,/srv/data'],
  ['a pod of another claim', { pods: [podWith('/mnt', false, 'other')] }, 'directories writes /srv/data'],
  ['a finished pod', { pods: [{ ...podWith('/mnt'), status: { phase: 'Failed' } }] }, 'directories writes /srv/data'],
  [
    'a workload without pods',
    { deployments: [{ metadata: { namespace: 'shop', name: 'db' }, spec: { template: podWith('/srv/data') } }] },
    'db writes /srv/data',
  ],
])('admission decides on a writable mount of the directory, with %s', async (_title, objects, expected) => {
  const create = async (_kind: unknown, _namespace: string, { spec }: Pod, { dryRun }: { dryRun: boolean }) => {
    const written = hostMountsOf(spec).flatMap(({ isWritten, path }) => (isWritten ? path : []));
    throw new Error(`${spec.containers[0]?.name} writes ${written}; dry run: ${dryRun}`);
  };
  const context = { dependencies: { cache: givenCache(objects), registry: { create } } } as unknown as BackupContext;
  const claim = { namespace: 'shop', claim: 'data' };
  await requireHostAccess(context, claim, []);
  await expect(requireHostAccess(context, claim, ['/srv/data'])).rejects.toThrow(`${expected}; dry run: true`);
});

test('a backup keeps the host paths that its namespace may mount, and names the others as refused', async () => {
  const create = async (_kind: unknown, _namespace: string, { spec }: Pod) => {
    if (hostMountsOf(spec).some(({ path }) => !path.startsWith('/srv/'))) throw new Error('denied');
  };
  const context = { dependencies: { cache: givenCache({}), registry: { create } } } as unknown as BackupContext;
  const admitted = (...volumes: object[]) => admittedBackup(context, { namespace: 'shop', volumes } as never);
  const plain = { claim: 'wal' };
  const refused = ['/etc', '/root'].map((path) => ({ path, reason: expect.stringContaining(`${path}: denied`) }));
  expect(await admitted(plain)).toEqual({ namespace: 'shop', volumes: [plain] });
  expect((await admitted(plain, { claim: 'data', hostPaths: ['/etc', '/srv/data', '/root'] })).volumes).toEqual([
    plain,
    { claim: 'data', hostPaths: ['/srv/data'], refused },
  ]);
});

test.each([
  ['shop', 'data', '/srv/data'],
  ['trial', 'data', '/srv/data.copy-trial'],
  ['shop', 'old', '/srv/data.copy-shop.old'],
])('a restore into %s as %s uses %s', (into, to, path) => {
  const other = {
    ...podWith('/srv/database'),
    data: {
      hostPath: 'text',
      nfs: { path: '/srv/data' },
      [hostDirectoriesAnnotation]: 1,
      [excludedMountsAnnotation]: 1,
    },
  };
  const saved = {
    objects: [claimWith('/srv/data'), podWith('/srv/data/a'), other],
    volumes: [volume, {} as SavedVolume],
  };
  const { objects, volumes } = withOwnHostDirectories(saved, { namespace: 'shop', into, claim: { from: 'data', to } });
  const unsaved = { ...other, ...podWith('/srv/database', path !== '/srv/data') };
  expect([objects.flatMap(hostDirectoriesOf), ...objects.slice(1)]).toEqual([[path], podWith(`${path}/a`), unsaved]);
  expect(volumes).toMatchObject([{ hostDirectories: [{ path }] }, {}]);
});

test.each([
  ['/srv', {}],
  ['/srv/data/a', {}],
  ['/srv/database', volume],
])('beside an existing claim with %s, a new one gets %j', (path, expected) => {
  expect(withoutKeptDirectories(volume, [claimWith(path), claimWith('/mnt')])).toEqual(expected);
});

test('a repeated command restores a directory in the group of the claims that still wait for it', () => {
  const texts = {
    id: '',
    target: '',
    backup: '',
    namespace: '',
    snapshot: '',
    directory: '',
    replaces: '',
    signature: '',
  };
  const kept = [{ backupUid: 'a', groupId: 'other' }, { backupUid: 'b' }, { backupUid: 'b', groupId: 'own' }].map(
    (each) => claimWith('/srv/data', { [restoreFromAnnotation]: JSON.stringify({ ...texts, bytes: 1, ...each }) }),
  );
  expect([withoutKeptDirectories(volume, kept), unfinishedGroup(kept, 'b')]).toEqual([volume, 'own']);
});

test.each([
  ['its copy has failed', [claimWith('/srv/data')], []],
  ['the saved claim did not list it yet', [], [volume]],
])('the pods of a copy do not mount the directory of the source although %s', (_title, claims, volumes) => {
  const saved = { objects: [podWith('/srv/data'), ...claims], volumes };
  const { objects } = withOwnHostDirectories(saved, { namespace: 'shop', into: 'trial', claim: undefined });
  expect(objects[0]).toEqual(podWith('/srv/data.copy-trial'));
});

test('an exclusion inside a copied directory moves with it, and init containers only read the other paths', () => {
  const { containers, volumes } = podWith('/mnt').spec;
  const metadata = { annotations: { [excludedMountsAnnotation]: '["/srv/data/cache","/mnt"]' } };
  const pod = { ...podWith(''), metadata, spec: { containers: [{ name: 'c' }], initContainers: containers, volumes } };
  const plain = { ...podWith(''), spec: { containers } };
  const saved = { objects: [pod, plain], volumes: [volume] };
  expect(withOwnHostDirectories(saved, { namespace: 'shop', into: 'trial', claim: undefined }).objects).toEqual([
    {
      ...pod,
      metadata: { annotations: { [excludedMountsAnnotation]: '["/srv/data.copy-trial/cache","/mnt"]' } },
      spec: { ...pod.spec, initContainers: podWith('/mnt', true).spec.containers },
    },
    plain,
  ]);
});

test('a copy writes to its claims and to each of its own directories, and only reads the other host paths', () => {
  const sources = { data: '/srv/data', media: '/srv/media', other: '/mnt' };
  const volumes = [
    ...Object.entries(sources).map(([name, path]) => ({ name, hostPath: { path } })),
    { name: 'claim', persistentVolumeClaim: { claimName: 'data' } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const pod = { ...podWith(''), spec: { volumes, containers: [{ name: 'db', volumeMounts }, { name: 'idle' }] } };
  const custom = { apiVersion: 'example.com/v1', kind: 'Ship', metadata: {}, spec: { containers: ['tea'] } };
  const saved = { objects: [pod, custom, claimWith('/srv/media')], volumes: [volume] };
  const { objects } = withOwnHostDirectories(saved, { namespace: 'shop', into: 'trial', claim: undefined });
  expect((objects[0] as Pod).spec.containers).toStrictEqual([
    {
      name: 'db',
      volumeMounts: volumeMounts.map((each) => (each.name === 'other' ? { ...each, readOnly: true } : each)),
    },
    { name: 'idle' },
  ]);
  expect(objects[1]).toEqual(custom);
});

test('a copy keeps each claim, and gets one further claim for a directory that several share', () => {
  const hostDirectories = [{ path: '/srv/data', snapshot: 'directory', bytes: 7 }];
  const volumes = ['a', 'b'].map((claim) => ({ claim, snapshot: claim, hostDirectories }) as unknown as SavedVolume);
  expect(withDirectoryClaims({ objects: [], volumes }).volumes).toEqual([
    { claim: 'a', snapshot: 'a' },
    { claim: expect.stringMatching(/^directory-/), snapshot: 'directory', bytes: 7, directory: 'files' },
    { claim: 'b', snapshot: 'b' },
  ]);
});
