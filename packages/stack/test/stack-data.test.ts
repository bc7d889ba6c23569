import type { ApiObject } from '@berth/api';
import { expect, test } from 'vitest';
import { dataMounts, hasVolume } from '../src/releases/stack-data.ts';

const excluded = { 'berth.dev/exclude-from-backup': 'true' };
const claim = (name: string, annotations: object = {}) =>
  ({ kind: 'PersistentVolumeClaim', metadata: { name, annotations } }) as ApiObject;

/** A service that writes to these host paths and claims. */
function service(name: string, ...sources: string[]): ApiObject {
  const volumeMounts = sources.map((source) => ({ name: source, mountPath: `/mnt/${source}` }));
  const volumes = sources.map((source) => ({
    name: source,
    ...(source.startsWith('/') ? { hostPath: { path: source } } : { persistentVolumeClaim: { claimName: source } }),
  }));
  const template = { spec: { containers: [{ name, volumeMounts }], volumes } };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec: { template } } as ApiObject;
}

interface Release {
  readonly members?: readonly ApiObject[];
  readonly planned?: readonly ApiObject[];
  readonly shared?: readonly ApiObject[];
  readonly stored?: readonly ApiObject[];
}

function sourcesOf({ members = [], planned = [], shared = [], stored = [] }: Release): readonly string[] {
  const plan = { members, shared, services: planned.map((workload) => ({ workload })) };
  const mounts = dataMounts(plan as never, stored as never, ({ metadata }) => metadata.name !== 'remote');
  return [...new Set(mounts.map(({ source }) => source))];
}

const planned = [service('db', 'data')];
const [kept, disposable] = [[claim('data')], [claim('data', excluded)]];

test.each<[string, Release, boolean]>([
  ['is external', { stored: [claim('other')] }, true],
  ['is stored as disposable', { stored: [claim('other'), ...disposable] }, false],
  ['is a disposable member', { members: disposable }, false],
  ['is new and disposable', { shared: disposable }, false],
  ['becomes disposable with this release', { stored: kept, shared: disposable }, false],
  ['is no longer disposable', { stored: disposable, shared: kept }, true],
  ['is beside a disposable one', { stored: kept, shared: [claim('other', excluded)] }, true],
  ['has the name of a Service', { stored: disposable, shared: [{ ...claim('data'), kind: 'Service' }] }, false],
])('whether a release saves a volume that %s', (_title, release, isSaved) => {
  expect(sourcesOf({ planned, ...release })).toEqual(isSaved ? ['claim data'] : []);
});

test('a remote volume that is declared disposable does not stop a release', () => {
  expect(sourcesOf({ planned: [service('db', 'remote')], stored: [claim('remote', excluded)] })).toEqual([]);
});

test('of the mounts that a service loses, only local volumes are saved', () => {
  const members = [service('db', '/srv/listed', '/srv/other', 'data', 'remote')];
  const stored = [claim('data', { 'berth.dev/backup-host-directories': '["/srv/listed"]' })];
  expect(sourcesOf({ members, stored, planned: [service('db')] })).toEqual(['claim data']);
});

test('all mounts of a removed and of a new service are saved', () => {
  const release = { members: [service('old', '/srv/old')], planned: [service('new', '/srv/new', 'remote')] };
  expect(sourcesOf(release)).toEqual(['/srv/old', '/srv/new', 'claim remote']);
});

test('a claim has data only if it is bound to a volume that has been used', () => {
  const run = { ports: { isUnused: (name: string) => name === 'fresh' } };
  const verdicts = [undefined, 'fresh', 'used'].map((volumeName) =>
    hasVolume(run as never, { spec: { volumeName } } as never),
  );
  expect(verdicts).toEqual([false, false, true]);
});
