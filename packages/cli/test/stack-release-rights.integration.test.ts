import type { StackRelease } from '@berth/api/stack';
import { found } from '@berth/client';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { ApiClient, type ApiRequest } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { deploy } from '../src/stack/deploy.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { ClientWithImages } from './client-with-images.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { fakeNodes } from './fake-nodes.ts';

const cluster = await openCluster();
const clients = new DisposableStack();
afterAll(async () => {
  clients.dispose();
  await cluster[Symbol.asyncDispose]();
});

const post = <T>(path: string, body: object) => cluster.client.json<T>({ method: 'POST', path, body });
const releasesOf = (namespace: string) => `/apis/berth.dev/v1/namespaces/${namespace}/stackreleases`;
const bindingsOf = (namespace: string) => `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/rolebindings`;
const merge = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;

/** The access of a service account that has the name of its role. */
async function accessOf(namespace: string, role: 'edit' | 'view') {
  await post('/api/v1/namespaces', { metadata: { name: namespace } }).catch(() => undefined);
  await post(`/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name: role } });
  const subjects = [{ kind: 'ServiceAccount', name: role, namespace }];
  await post(bindingsOf(namespace), {
    metadata: { name: role },
    roleRef: { kind: 'ClusterRole', name: role },
    subjects,
  });
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${role}/token`;
  const { status } = await eventually(() => post<{ status: { token: string } }>(path, { spec: {} }));
  const access = { ...loadKubeconfig(cluster.kubeconfig), token: status.token };
  const client = clients.use(new ApiClient(access));
  await eventually(() => client.json({ path: releasesOf(namespace) }));
  return { access, client };
}

/** `beforeStart` gets the request that creates the StackRelease, and may change it. */
async function deployAs(
  stack: string,
  file: string,
  beforeStart: (request: ApiRequest) => Promise<ApiRequest>,
  wait = true,
) {
  const { access } = await accessOf(stack, 'edit');
  class Client extends ClientWithImages {
    override async text(request: ApiRequest): Promise<string> {
      const isStart = request.method === 'POST' && request.path === releasesOf(stack);
      return await super.text(isStart ? await beforeStart(request) : request);
    }
  }
  const [client, terminal] = [clients.use(new Client(access)), recordingTerminal()];
  const composeFile = [await cluster.file(`${stack}.yaml`, file)];
  const read = (await readStack(stack, { composeFile }, terminal, { hasLocalNodes: true })) ?? expect.unreachable();
  const context = { client, terminal, world: realWorld, stack, namespace: stack };
  return await deploy(context, read, { dryRun: false, push: false, wait, timeoutSeconds: 60 });
}

const web = 'services: {web: {image: a, healthcheck: {test: "true"}}}';
const deploymentsOf = async (namespace: string) =>
  (await cluster.client.json<{ items: object[] }>({ path: `/apis/apps/v1/namespaces/${namespace}/deployments` })).items;

test('a release has the permissions that its author has when it writes, whatever the author claims', async () => {
  const deploying = deployAs('rights', web, async (request) => {
    const rules = [
      { apiGroups: ['berth.dev'], resources: ['stackreleases'], verbs: ['*'] },
      { apiGroups: [''], resources: ['secrets'], verbs: ['*'] },
      { apiGroups: ['*'], resources: ['*'], verbs: ['get', 'list', 'watch'] },
    ];
    await post('/apis/rbac.authorization.k8s.io/v1/namespaces/rights/roles', { metadata: { name: 'less' }, rules });
    const subjects = [{ kind: 'ServiceAccount', name: 'edit', namespace: 'rights' }];
    await post(bindingsOf('rights'), { metadata: { name: 'less' }, roleRef: { kind: 'Role', name: 'less' }, subjects });
    await cluster.client.json({ method: 'DELETE', path: `${bindingsOf('rights')}/edit` });
    const body = request.body as StackRelease;
    return {
      ...request,
      body: { ...body, spec: { ...body.spec, author: { user: 'root', groups: ['system:masters'] } } },
    };
  });
  await expect(deploying).rejects.toThrow('User "system:serviceaccount:rights:edit" cannot');
  expect(await deploymentsOf('rights')).toEqual([]);
});

test('a plan that another user has changed is not carried out', async () => {
  const deploying = deployAs('swapped', web, async (request) => {
    const [name] = (request.body as StackRelease).spec.planSecrets;
    const path = `/api/v1/namespaces/swapped/secrets/${name}`;
    await cluster.client.json({ ...merge, path, body: { data: { plan: btoa('other') } } });
    return request;
  });
  await expect(deploying).rejects.toThrow('it has been changed since the release was created');
  expect(await deploymentsOf('swapped')).toEqual([]);
});

test('a viewer sees the progress and no secret, nobody forges it, and the plan is deleted at the end', async () => {
  await cluster.file('key', 'private-value');
  const file = 'services: {web: {image: a, healthcheck: {test: "true"}, secrets: [key]}}\nsecrets: {key: {file: key}}';
  expect(await deployAs('seen', file, async (request) => request, false)).toBe(0);
  const { client } = await accessOf('seen', 'view');
  const path = `${releasesOf('seen')}/seen.1`;
  const text = await client.text({ path });
  expect(text).toContain('RollingOut');
  expect(text).not.toMatch(new RegExp(`private-value|${btoa('private-value')}`));
  const secret = `/api/v1/namespaces/seen/secrets/${JSON.parse(text).spec.planSecrets[0]}`;
  await expect(client.json({ path: secret })).rejects.toMatchObject({ code: 403 });
  await expect(client.json({ ...merge, path, body: { spec: { cancel: true } } })).rejects.toMatchObject({ code: 403 });
  for (const [part, body] of [
    ['/status', { status: { phase: 'Succeeded' } }],
    ['', { spec: { author: { user: 'root' } } }],
  ] as const)
    await expect(cluster.client.json({ ...merge, path: path + part, body })).rejects.toThrow(
      /only servers|cannot be changed/,
    );
  using _nodes = fakeNodes(cluster, 'seen', () => 'healthy');
  await eventually(async () => expect(await found(cluster.client, secret)).toBeUndefined());
  expect(await client.json({ path })).toHaveProperty('status.phase', 'Succeeded');
});
