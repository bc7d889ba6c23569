// Requires: restic

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Deployment, JsonRequest, Pod } from '@berth/api';
import { type ComparedObject, forCreation } from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { servingRevisions, type WorkloadRevision } from '@berth/api/rollout';
import { planRestoration, revisionRestoration, writeRestoration } from '@berth/client';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { create } from '../src/backup/backups.ts';
import { restoreNamespace } from '../src/backup/namespace-restore.ts';
import { setTarget } from '../src/backup/targets.ts';
import type { ApiClient } from '../src/client/api-client.ts';
import { restore } from '../src/restore/restore.ts';
import { useCheapKeys } from './cheap-restic-keys.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// One ordered scenario. No pod starts, so the test writes the results of the rollouts.

const terminal = recordingTerminal();
const flags = { target: 'default', namespace: 'shop', wait: true, yes: true };
const workloads = ['deployments/failed', 'deployments/waiting', 'statefulsets/db', 'daemonsets/agent'];
const apps = (rest: string, namespace = 'shop') => `/apis/apps/v1/namespaces/${namespace}/${rest}`;
const revisionsOf = (workload: string) => (workload.startsWith('deployments') ? 'replicasets' : 'controllerrevisions');
let servers: EmbeddedServers;
let admin: ApiClient;
let at: string;

const patch = (path: string, body: object) =>
  admin.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
const list = async <T>(path: string) => (await admin.json<{ readonly items: readonly T[] }>({ path })).items;
const imageOf = (object: object | undefined) => /"image":"(\w+)"/.exec(JSON.stringify(object))?.[1];
const podSpec = (image: string) => ({ containers: [{ name: 'web', image }] });

async function rolesOf(workload: string, namespace?: string) {
  const object = await admin.json<Deployment>({ path: apps(workload, namespace) });
  return servingRevisions(object, await list<WorkloadRevision>(apps(revisionsOf(workload), namespace)));
}

async function release(workload: string, image: string, annotations: object): Promise<void> {
  await patch(apps(workload), { spec: { template: { spec: podSpec(image) } } });
  await eventually(async () =>
    patch(apps(`${revisionsOf(workload)}/${(await rolesOf(workload)).current?.metadata.name}`), {
      metadata: { annotations },
    }),
  );
}

async function expectSavedRoles(namespace = 'shop'): Promise<void> {
  await eventually(async () => {
    for (const workload of workloads) {
      const { hasOpenSteps, rejected, share, stable } = await rolesOf(workload, namespace);
      const expected = workload.endsWith('waiting') ? ['v1', undefined, true, 0] : ['v1', 'v2', false, undefined];
      expect([imageOf(stable), imageOf(rejected), hasOpenSteps, share], workload).toEqual(expected);
    }
    const pods = (await list<Pod>(`/api/v1/namespaces/${namespace}/pods`)).map(
      (pod) => `${pod.metadata.labels?.['app']} ${imageOf(pod)}`,
    );
    expect(pods.filter((pod) => !pod.endsWith('v3')).sort()).toEqual([
      'db v1',
      'failed v1',
      'waiting v1',
      'waiting v2',
    ]);
  });
}

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  await (await servers.start('s1')).ready();
  admin = servers.client('s1');
  await admin.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: 'shop' } } });
  for (const workload of workloads) {
    const [plural = '', name] = workload.split('/');
    const labels = { app: name };
    const annotations = name === 'waiting' ? { 'berth.dev/canary': '0%:manual' } : { 'berth.dev/auto-rollback': '5s' };
    const spec = {
      revisionHistoryLimit: 0,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: podSpec('v1') },
      ...(name === 'failed' && { strategy: { type: 'Recreate' } }),
    };
    await admin.json({ method: 'POST', path: apps(plural), body: { metadata: { name, annotations }, spec } });
    await release(workload, 'v1', { 'berth.dev/proven': 'true' });
    await release(workload, 'v2', name === 'waiting' ? {} : { 'berth.dev/undone': 'Crash: why' });
  }
  await expectSavedRoles();
  at = (await admin.json<Deployment>({ path: apps('deployments') })).metadata.resourceVersion ?? '';
  const [target, passwordFile] = [join(servers.directory, 'target'), join(servers.directory, 'password')];
  await mkdir(target);
  await writeFile(passwordFile, 'right\n');
  await setTarget(admin, terminal, target, { name: 'default', passwordFile });
  await useCheapKeys(join(target, 'cluster'), ['right']);
  await create(admin, terminal, realWorld, 'first', flags);
});

afterAll(async () => {
  admin?.[Symbol.dispose]();
  await servers[Symbol.asyncDispose]();
});

const fromBackup = (more: object) => restoreNamespace(admin, terminal, realWorld, 'first', { ...flags, ...more });
const sources = [
  ['the history', () => restore(admin, terminal, ['namespace/shop'], { at, content: true, yes: true })],
  ['a backup', () => fromBackup({ replace: true })],
] as const;

test('a copy runs the revisions that served', async () => {
  expect(await fromBackup({ into: 'copy', isolate: false })).toBe(0);
  await expectSavedRoles('copy');
});

test.each(sources)('%s brings them back after a later release, and after a deletion', async (_source, run) => {
  for (const workload of workloads) await release(workload, 'v3', { 'berth.dev/proven': 'true' });
  expect(await run()).toBe(0);
  await expectSavedRoles();
  for (const workload of workloads) await admin.json({ method: 'DELETE', path: apps(workload) });
  await eventually(async () => expect(await list('/api/v1/namespaces/shop/pods')).toEqual([]));
  expect(await run()).toBe(0);
  await expectSavedRoles();
});

test('a restore does not release a revision that was aborted since', async () => {
  await release('deployments/waiting', 'v2', { 'berth.dev/undone': 'Aborted: why' });
  expect(await restore(admin, terminal, ['deployment/waiting'], { ...flags, at })).toBe(0);
  expect(await rolesOf('deployments/waiting')).toMatchObject({ verdict: 'Aborted: why' });
});

test.each([
  ['a role', false, undefined],
  ['admission', true, expect.stringContaining('denied')],
])('if %s denies revisions, the workload gets the template that served', async (_cause, allowed, failure) => {
  const path = apps('statefulsets/db');
  const client = {
    asOf: (moment: string) => admin.asOf(moment),
    json: <T>(request: JsonRequest): Promise<T> =>
      request.method && request.path.includes('controllerrevisions')
        ? Promise.reject(new ApiFailure(403, 'Forbidden', 'denied'))
        : request.path.endsWith('reviews')
          ? Promise.resolve({ status: { allowed } } as T)
          : admin.json(request),
  };
  await admin.json({ method: 'DELETE', path });
  const past = await admin.asOf(at).json<ComparedObject>({ path });
  const plan = await planRestoration(client, { path, past, present: undefined }, { at });
  const { written } = await writeRestoration(client, plan, { restoreAt: at });
  expect(await plan.complete?.(written)).toEqual(failure);
  await eventually(async () => expect(imageOf((await rolesOf('statefulsets/db')).current)).toBe('v1'));
});

test('a restart for a restored ConfigMap does not count as a change since the plan', async () => {
  const path = apps('deployments/failed');
  const past = await admin.json<ComparedObject>({ path });
  const plan = await planRestoration(admin, { path, past, present: past });
  await patch(path, { spec: { template: { metadata: { annotations: { 'berth.dev/config-hash': 'new' } } } } });
  expect(await writeRestoration(admin, plan, { restoreAt: at })).toMatchObject({ outcome: 'restored' });
});

test('a restore outlasts the status writes of a rollout', async () => {
  const path = apps('deployments/failed');
  const past = await admin.json<ComparedObject>({ path });
  let collisionCount = 0;
  const client = {
    asOf: (moment: string) => admin.asOf(moment),
    async json<T>(request: JsonRequest): Promise<T> {
      if (request.method === 'PUT' && ++collisionCount <= 10)
        await patch(`${path}/status`, { status: { collisionCount } });
      return admin.json(request);
    },
  };
  const plan = await planRestoration(admin, { path, past, present: past });
  expect(await writeRestoration(client, plan, { restoreAt: at })).toMatchObject({ outcome: 'restored' });
  expect(collisionCount).toBeGreaterThan(10);
});

test('a stuck rollout without automatic rollback gets its old pods back', async () => {
  const labels = { app: 'stuck' };
  const spec = (image: string) => ({
    replicas: 1,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: podSpec(image) },
  });
  const past = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'stuck', uid: 'past' },
    spec: spec('v2'),
  };
  const metadata = { name: 'stuck-1', labels, ownerReferences: [{ uid: 'past' }] };
  const old = { ...past, kind: 'ReplicaSet', metadata, spec: spec('v1'), status: { availableReplicas: 1 } };
  const plan = await revisionRestoration(
    admin,
    { path: apps('deployments/stuck'), past, present: undefined, desired: forCreation(past) },
    [old],
  );
  await plan.complete?.((await writeRestoration(admin, plan, { restoreAt: at })).written);
  await eventually(async () =>
    expect((await rolesOf('deployments/stuck')).retained.map(imageOf)).toEqual(['v1', 'v2']),
  );
});

test('a user who may not create revisions learns that the pods will wait for their Job', async () => {
  const template = { metadata: { annotations: { 'berth.dev/depends-on': 'job/migrate' } }, spec: podSpec('v1') };
  const past = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', uid: 'past' },
    spec: { template },
  };
  const metadata = { name: 'web-1', annotations: { 'berth.dev/proven': 'true' }, ownerReferences: [{ uid: 'past' }] };
  const client = {
    asOf: (moment: string) => admin.asOf(moment),
    json: async <T>() => ({ status: { allowed: false } }) as T,
  };
  const plain = await planRestoration(admin, { path: apps('deployments/web'), past, present: undefined });
  const { note } = await revisionRestoration(client, plain, [{ ...past, kind: 'ReplicaSet', metadata }]);
  expect(note).toMatch(/^its pods wait until the Jobs .* may not create replicasets$/);
});
