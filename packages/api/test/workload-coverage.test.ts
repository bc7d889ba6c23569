import { expect, test } from 'vitest';
import type { ApiObject } from '../src/index.ts';
import { isOmission, omissionText, omittedHostPaths, workloadMounts } from '../src/restore/backup-coverage.ts';
import { isDeclaredDisposable } from '../src/volume/disposable-data.ts';

const listing = (...paths: string[]) => ({ 'berth.dev/backup-host-directories': JSON.stringify(paths) });
const leavingOut = (source: string) => ({ 'berth.dev/exclude-mounts-from-backup': JSON.stringify([source]) });
const excluded = { 'berth.dev/exclude-from-backup': 'true' };
const ofStack = { labels: { 'berth.dev/stack': 'shop' } };

const objectOf = (kind: string, metadata: object, spec?: object) =>
  ({ apiVersion: 'v1', kind, metadata: { namespace: 'shop', name: 'web', ...metadata }, spec }) as ApiObject;
const claim = (name: string, annotations: object = {}) => objectOf('PersistentVolumeClaim', { name, annotations });
const pin = objectOf(
  'PersistentVolumeClaim',
  { name: 'web-node-4b', ...ofStack },
  { resources: { requests: { storage: '1Mi' } } },
);

/** Mounts each host path or claim at /0, /1 and so on. */
function specOf(...sources: string[]) {
  const volumeMounts = sources.map((_, at) => ({ name: `v${at}`, mountPath: `/${at}` }));
  const volumes = sources.map((source, at) => ({
    name: `v${at}`,
    ...(source.startsWith('/') ? { hostPath: { path: source } } : { persistentVolumeClaim: { claimName: source } }),
  }));
  return { containers: [{ name: 'app', volumeMounts }], volumes };
}

const pod = (sources: string[], metadata: object = {}) => objectOf('Pod', metadata, specOf(...sources));
const mountsOf = (...objects: ApiObject[]) =>
  workloadMounts(objects, { isLocal: ({ metadata }) => metadata.name !== 'remote' });
const verdictsOf = (...objects: ApiObject[]) =>
  mountsOf(...objects).map(({ reason = 'saved', source }) => `${source}: ${reason}`);

test.each<[string, ApiObject[], string]>([
  ['a claim of its pod lists it', [pod(['/srv/a', 'data']), claim('data', listing('/opt', '/srv'))], 'saved'],
  ['only a claim of another pod lists it', [pod(['/srv/a']), claim('data', listing('/srv'))], 'HostPath'],
  [
    'its pod has another claim than the one that lists it',
    [pod(['/srv/a', 'own']), claim('own'), claim('data', listing('/srv'))],
    'HostPath',
  ],
  ['only a remote claim lists it', [pod(['/srv/a', 'remote']), claim('remote', listing('/srv'))], 'HostPath'],
  [
    'an excluded and a remote claim list it',
    [
      pod(['/srv/a', 'data', 'remote']),
      claim('data', { ...listing('/srv'), ...excluded }),
      claim('remote', listing('/srv')),
    ],
    'HostPath',
  ],
  [
    'an excluded and a saved claim list it',
    [pod(['/srv/a', 'data', 'own']), claim('data', { ...listing('/srv'), ...excluded }), claim('own', listing('/srv'))],
    'saved',
  ],
  [
    'only an excluded claim lists it',
    [pod(['/srv/a', 'data', 'own']), claim('data', { ...listing('/opt', '/srv'), ...excluded }), claim('own')],
    'Excluded',
  ],
  [
    'an excluded claim lists another path',
    [pod(['/srv/a', 'data']), claim('data', { ...listing('/opt'), ...excluded })],
    'HostPath',
  ],
  ['its pod excludes it', [pod(['/srv/a', 'data'], { annotations: leavingOut('/srv/a') }), claim('data')], 'Excluded'],
  ['a claim of its pod excludes it', [pod(['/srv/a', 'data']), claim('data', leavingOut('/srv/a'))], 'Excluded'],
  ['its service is not pinned', [pod(['/srv/a', 'data'], ofStack), claim('data')], 'Unpinned'],
  [
    'its pinned service does not list it',
    [pod(['/srv/a', 'data', 'web-node-4b'], ofStack), claim('data'), pin],
    'BindMount',
  ],
])('the coverage of a host path if %s', (_title, objects, verdict) => {
  expect(verdictsOf(...objects)[0]).toBe(`/srv/a: ${verdict}`);
});

test('the root and the disks of a desktop are omissions, and the other paths of the system hold no data', () => {
  expect(verdictsOf(pod(['/', '/run/media/disk', '/run/lock', '/etc/localtime']))).toEqual([
    '/: SystemPath',
    '/run/media/disk: SystemPath',
  ]);
});

test('a remote claim can be excluded by itself or by its workload, and a local one only by itself', () => {
  const user = (name: string) => pod([name], { annotations: leavingOut(`claim ${name}`) });
  expect(verdictsOf(pod(['remote']), claim('remote', excluded))).toEqual(['claim remote: Excluded']);
  expect(verdictsOf(user('remote'), claim('remote'))).toEqual(['claim remote: Excluded']);
  expect(verdictsOf(user('data'), claim('data'))).toEqual(['claim data: saved']);
});

test('a workload with the name of a claim has no say about that claim', () => {
  const workload = objectOf('Deployment', { name: 'data' });
  expect(isDeclaredDisposable('claim data', [workload, claim('data', excluded)])).toBe(true);
});

test('each source is named once, with its first mount, and host paths precede claims', () => {
  const mounts = mountsOf(pod(['data', '/srv/a', 'own', '/srv/b', '/srv/a', 'missing']), claim('data'), claim('own'));
  expect(mounts.map(({ mountPath, source }) => `${source} at ${mountPath}`)).toEqual([
    '/srv/a at /1',
    '/srv/b at /3',
    'claim data at /0',
    'claim own at /2',
  ]);
});

test('the mounts of init containers and block devices count', () => {
  const { containers: initContainers, volumes } = specOf('/srv/a');
  const spec = {
    initContainers,
    containers: [{ name: 'db', volumeDevices: [{ name: 'disk', devicePath: '/dev/xvda' }] }],
    volumes: [...volumes, { name: 'disk', persistentVolumeClaim: { claimName: 'remote' } }],
  };
  expect(verdictsOf(objectOf('Pod', {}, spec), claim('remote'))).toEqual([
    '/srv/a: HostPath',
    'claim remote: NotLocal',
  ]);
});

const template = { template: { spec: specOf('/srv/a', 'data') } };

test.each(['Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'CronJob'])(
  'the mounts of a %s count without a pod',
  (kind) => {
    const workload = objectOf(kind, {}, kind === 'CronJob' ? { jobTemplate: { spec: template } } : template);
    expect(mountsOf(workload)).toMatchObject([{ source: '/srv/a', workload: `${kind.toLowerCase()}/web` }]);
  },
);

test('neither a one-off pod nor a workload without a template has mounts', () => {
  const oneOff = pod(['/srv/a'], { labels: { 'berth.dev/one-off': 'true' } });
  expect(mountsOf(oneOff, objectOf('Deployment', {}, {}))).toEqual([]);
});

test('the pod of a workload adds only the claims that its template lacks', () => {
  const ownerReferences = [{ apiVersion: 'v1' }, { apiVersion: 'apps/v1', controller: true }];
  const replica = pod(['/srv/earlier', 'data', 'data-0'], { ownerReferences });
  expect(verdictsOf(objectOf('StatefulSet', {}, template), replica, claim('data'), claim('data-0'))).toEqual([
    '/srv/a: HostPath',
    'claim data: saved',
    'claim data-0: saved',
  ]);
});

test.each([{ apiVersion: 'apps/v1' }, { apiVersion: 'example.com/v1', controller: true }])(
  'a pod with the owner %j has no template, so its own host paths count',
  (owner) => expect(verdictsOf(pod(['/srv/a'], { ownerReferences: [owner] }))).toEqual(['/srv/a: HostPath']),
);

test('only a mount that is neither saved nor excluded is an omission', () => {
  const objects = [pod(['/srv/a', 'data', 'own', 'remote']), claim('data'), claim('own', excluded), claim('remote')];
  const omissions = mountsOf(...objects).filter(isOmission);
  expect(omissions.map(({ source }) => source)).toEqual(['/srv/a', 'claim remote']);
  expect(omittedHostPaths(objects)).toEqual(['/srv/a']);
});

test.each([
  ['BindMount', 'deploy the stack again'],
  ['Unpinned', 'use a named volume'],
  ['HostPath', 'list it in the annotation'],
  ['SystemPath', 'mount it from another path'],
  ['NotLocal', 'the tools of its storage'],
  ['Excluded', 'its owner has excluded it'],
] as const)('a mount with the reason %s is explained with "%s"', (reason, advice) => {
  const [mount = expect.unreachable()] = mountsOf(pod(['/srv/a']));
  expect(omissionText({ ...mount, reason })).toContain(advice);
});

test.each([
  [undefined, '/data', `give pod/web the annotation berth.dev/exclude-mounts-from-backup: '["/srv/a"]'`],
  ['shop', '/data', 'add "x-berth-backup: {/data: false}" to the service app'],
  ['shop', '/a, b', 'add "x-berth-backup: {"/a, b": false}" to the service app'],
])('an omission in the stack %s at %s has the line that excludes it', (stack, mountPath, line) => {
  const [mount = expect.unreachable()] = mountsOf(pod(['/srv/a']));
  expect(omissionText({ ...mount, mountPath, stack })).toContain(line);
});
