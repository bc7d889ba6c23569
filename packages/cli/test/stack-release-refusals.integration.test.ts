// Requires: kubectl

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { requestRestore } from '@berth/client';
import { eventually } from '@berth/testing';
import { messageOf, realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { deploy } from '../src/stack/deploy.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { ClientWithImages } from './client-with-images.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { fakeNodes } from './fake-nodes.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const post = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });
const rbac = '/apis/rbac.authorization.k8s.io/v1';
const builtIn = [{ apiGroups: ['', 'apps', 'batch', 'networking.k8s.io'], resources: ['*'], verbs: ['*'] }];
const reading = [{ apiGroups: ['*'], resources: ['*'], verbs: ['get', 'list'] }];

/** The client of a service account that has these rules in all namespaces. */
async function userWith(name: string, rules: readonly object[]): Promise<ClientWithImages> {
  const metadata = { name };
  await post('/api/v1/namespaces/default/serviceaccounts', { metadata });
  await post(`${rbac}/clusterroles`, { metadata, rules });
  const subjects = [{ kind: 'ServiceAccount', name, namespace: 'default' }];
  await post(`${rbac}/clusterrolebindings`, { metadata, roleRef: { kind: 'ClusterRole', name }, subjects });
  const path = `/api/v1/namespaces/default/serviceaccounts/${name}/token`;
  const { status } = await eventually(() => post<{ status: { token: string } }>(path, { spec: {} }));
  return new ClientWithImages({ ...loadKubeconfig(cluster.kubeconfig), token: status.token });
}

/** The exit code, or the message of the error. */
async function deployAs(client: ClientWithImages, stack: string): Promise<number | string> {
  const terminal = recordingTerminal();
  const composeFile = [await cluster.file(`${stack}.yaml`, 'services: {web: {image: a, healthcheck: {test: "true"}}}')];
  const read = (await readStack(stack, { composeFile }, terminal, { hasLocalNodes: true })) ?? expect.unreachable();
  const context = { client, terminal, world: realWorld, stack, namespace: stack };
  return await deploy(context, read, { dryRun: false, push: false, wait: true, timeoutSeconds: 60 }).catch(messageOf);
}

async function followRemedy(message: unknown): Promise<void> {
  const [, command = 'false'] = /run "(.*)"$/.exec(String(message)) ?? [];
  const env = { ...process.env, KUBECONFIG: cluster.kubeconfig, KUBECACHEDIR: join(cluster.dataDir, 'kubectl') };
  await promisify(execFile)('sh', ['-c', command], { env });
}

async function objectsIn(namespace: string): Promise<readonly object[]> {
  const paths = [`/api/v1/namespaces/${namespace}/secrets`, `/apis/apps/v1/namespaces/${namespace}/deployments`];
  const lists = await Promise.all(paths.map((path) => cluster.client.json<{ items: object[] }>({ path })));
  return lists.flatMap(({ items }) => items);
}

test.each([
  ['deployer', builtIn, /^kubectl create namespace deployer && kubectl create role .*=stackreleases\.berth\.dev/],
  ['reader', reading, /^kubectl create namespace reader && kubectl create rolebinding \S+ --clusterrole=edit/],
])('a %s without StackReleases changes nothing, and deploys after the named command', async (stack, rules, command) => {
  using user = await userWith(stack, rules);
  const refusal = await deployAs(user, stack);
  expect(refusal).toMatch(/^nothing was changed: you lack permissions on stackreleases\.berth\.dev/);
  expect(String(refusal).split('"')[1]).toMatch(command);
  expect(await objectsIn(stack)).toEqual([]);
  await followRemedy(refusal);
  using _nodes = fakeNodes(cluster, stack, () => 'healthy');
  expect(await deployAs(user, stack)).toBe(0);
});

test('a role without Restores gets the command that grants them', async () => {
  using user = await userWith('restorer', builtIn);
  const request = () => requestRestore(user, 'default', []).catch(messageOf);
  const refusal = await request();
  expect(refusal).toMatch(/^you lack permissions on restores\.berth\.dev.* run "kubectl create role /);
  await followRemedy(refusal);
  // The server now gets as far as validating the object.
  expect(await request()).toContain('spec.claims');
});

test.each([
  ['releases', 'count/stackreleases.berth.dev'],
  ['plans', 'secrets'],
])('a quota without room for %s is named before any change', async (stack, resource) => {
  await post('/api/v1/namespaces', { metadata: { name: stack } });
  await post(`/api/v1/namespaces/${stack}/resourcequotas`, {
    metadata: { name: 'few' },
    spec: { hard: { [resource]: '0' } },
  });
  using admin = new ClientWithImages(loadKubeconfig(cluster.kubeconfig));
  const refusal = await deployAs(admin, stack);
  expect(refusal).toContain(`nothing was changed: the quota few allows no more than 0 of ${resource}`);
  expect(await objectsIn(stack)).toEqual([]);
});
