import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { ServiceError } from '@grpc/grpc-js';
import { type ApiException, CoreV1Api, KubeConfig, makeInformer, type V1ConfigMap } from '@kubernetes/client-node';
import { createLocalJWKSet, type JSONWebKeySet, jwtVerify } from 'jose';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Answer, ApiClient } from '../../../../test/support/control-plane/running-server.ts';
import { startServerWithNode } from './server-with-node.ts';

const core = '/api/v1/namespaces/default';
const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';

const running = await startServerWithNode();
const { admin, agent, dataDir, server } = running;
afterAll(() => running[Symbol.asyncDispose]());

function create(path: string, body: object): Promise<Answer> {
  return admin.send(path, { method: 'POST', body });
}

/** A token as `kubectl create token` gets it. */
async function tokenOf(account: string, spec: object = {}): Promise<string> {
  const { body, status } = await create(`${core}/serviceaccounts/${account}/token`, { spec });
  expect([status, body.message]).toEqual([201, undefined]);
  return (body.status as { readonly token?: string }).token ?? '';
}

/** Sends a request with only a bearer token. */
async function ask(token: string, path: string): Promise<Answer> {
  return new ApiClient(server.url, {}).send(path, { headers: { authorization: `Bearer ${token}` } });
}

const container = { name: 'c', image: 'x' };

async function podOnNode(name: string, more: object = {}): Promise<Pod> {
  const { body, status } = await create(`${core}/pods`, {
    metadata: { name },
    spec: { nodeName: 'n1', containers: [container], ...more },
  });
  expect(status).toBe(201);
  await agent.next('pod', ({ pod }) => String(pod).includes(`"${name}"`));
  return body as unknown as Pod;
}

function askAsNode(request: Partial<agentV1.PodTokenRequest>): Promise<string> {
  const whole = { podUid: '', audience: '', expirationSeconds: 3607, ...request };
  return new Promise((resolve, reject) =>
    agent.client.issuePodToken(whole, (error: ServiceError | null, answer) =>
      error === null ? resolve(answer.token) : reject(new Error(error.details)),
    ),
  );
}

describe('a token of a service account', () => {
  test('identifies the account, whose permissions come from RBAC', async () => {
    await create(`${core}/serviceaccounts`, { metadata: { name: 'app' } });
    const token = await tokenOf('app');
    expect(await ask(token, `${core}/pods`)).toMatchObject({
      status: 403,
      body: {
        message:
          'pods is forbidden: User "system:serviceaccount:default:app" cannot list resource "pods" in API group "" in the namespace "default"',
      },
    });
    await create(`${rbac}/roles`, {
      metadata: { name: 'pod-reader' },
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get', 'list', 'watch'] }],
    });
    await create(`${rbac}/rolebindings`, {
      metadata: { name: 'app-reads-pods' },
      roleRef: { kind: 'Role', name: 'pod-reader' },
      subjects: [{ kind: 'ServiceAccount', name: 'app', namespace: 'default' }],
    });
    expect((await ask(token, `${core}/pods`)).status).toBe(200);
    expect((await ask(token, `${core}/secrets`)).status).toBe(403);
  });

  test('is rejected if it has another audience, was modified, or has expired', async () => {
    const token = await tokenOf('app', { audiences: ['vault'] });
    expect(await ask(token, `${core}/pods`)).toMatchObject({
      status: 401,
      body: { message: 'the token is for the audience vault, not for https://kubernetes.default.svc.cluster.local' },
    });
    const good = await tokenOf('app');
    const [head, payload, signature] = good.split('.');
    const other = Buffer.from(payload ?? '', 'base64url')
      .toString()
      .replaceAll('app', 'default');
    const forged = [head, Buffer.from(other).toString('base64url'), signature].join('.');
    expect((await ask(forged, `${core}/pods`)).status).toBe(401);
    expect(
      (await create(`${core}/serviceaccounts/app/token`, { spec: { expirationSeconds: 5 } })).body.message,
    ).toContain('may not specify a duration less than 10 minutes');
  });

  test('is invalidated with its account, and is not valid for a new account with that name', async () => {
    await create(`${core}/serviceaccounts`, { metadata: { name: 'short' } });
    const token = await tokenOf('short');
    expect((await ask(token, '/api')).status).toBe(200);
    await admin.send(`${core}/serviceaccounts/short`, { method: 'DELETE' });
    expect(await ask(token, '/api')).toMatchObject({
      status: 401,
      body: { message: 'the service account default/short of this token no longer exists' },
    });
    await create(`${core}/serviceaccounts`, { metadata: { name: 'short' } });
    expect((await ask(token, '/api')).status).toBe(401);
  });

  test('can be verified by others with what the cluster publishes', async () => {
    const token = await tokenOf('app', { audiences: ['vault'] });
    const { body: discovery } = await admin.get('/.well-known/openid-configuration');
    const { body: keys } = await admin.get(new URL(String(discovery['jwks_uri'])).pathname);
    const { payload } = await jwtVerify(token, createLocalJWKSet(keys as unknown as JSONWebKeySet), {
      issuer: String(discovery['issuer']),
      audience: 'vault',
    });
    expect(payload).toMatchObject({
      sub: 'system:serviceaccount:default:app',
      'kubernetes.io': { namespace: 'default', serviceaccount: { name: 'app' } },
    });
  });
});

describe('a pod', () => {
  const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount';

  test('gets a volume with token, CA and namespace, unless it or its account does not want one', async () => {
    const { spec } = await podOnNode('plain', { initContainers: [{ ...container, name: 'i' }] });
    const [volume] = spec.volumes ?? [];
    expect(volume?.name).toMatch(/^kube-api-access-\w{5}$/);
    const mount = { name: volume?.name, readOnly: true, mountPath };
    for (const each of [...(spec.initContainers ?? []), ...spec.containers]) expect(each.volumeMounts).toEqual([mount]);
    expect(volume?.projected?.sources?.map((source) => Object.keys(source)[0])).toEqual([
      'serviceAccountToken',
      'configMap',
      'downwardAPI',
    ]);
    const without = await podOnNode('without', { automountServiceAccountToken: false });
    expect(without.spec.volumes).toBeUndefined();
    await create(`${core}/serviceaccounts`, { metadata: { name: 'shy' }, automountServiceAccountToken: false });
    expect((await podOnNode('shy', { serviceAccountName: 'shy' })).spec.volumes).toBeUndefined();
    const wants = await podOnNode('wants', { serviceAccountName: 'shy', automountServiceAccountToken: true });
    expect(wants.spec.volumes).toHaveLength(1);
  });

  test('has the tokens that the storage driver of its volume asks for', async () => {
    const spec = { tokenRequests: [{ audience: 'vault' }] };
    await create('/apis/storage.k8s.io/v1/csidrivers', { metadata: { name: 'secrets' }, spec });
    const driven = await podOnNode('driven', { volumes: [{ name: 'v', csi: { driver: 'secrets' } }] });
    const request = { podUid: driven.metadata.uid ?? '', audience: 'vault', expirationSeconds: 3600 };
    expect((await ask(await askAsNode(request), '/api')).body.message).toContain('the token is for the audience vault');
    const { uid: podUid = '' } = (await podOnNode('undriven')).metadata;
    for (const other of [{ podUid }, { audience: 'bank' }, { expirationSeconds: 86_400 }])
      await expect(askAsNode({ ...request, ...other })).rejects.toThrow('no volume of the pod requests a token');
  });

  test('gets a token through its node, which cannot get any other token', async () => {
    const pod = await podOnNode('own');
    const token = await askAsNode({ podUid: pod.metadata.uid ?? '' });
    expect((await ask(token, '/api')).status).toBe(200);
    await expect(askAsNode({ podUid: pod.metadata.uid ?? '', audience: 'vault' })).rejects.toThrow(
      'no volume of the pod requests a token for "vault"',
    );
    await expect(askAsNode({ podUid: pod.metadata.uid ?? '', expirationSeconds: 86_400 })).rejects.toThrow(
      'no volume of the pod requests a token',
    );
    const { body: elsewhere } = await create(`${core}/pods`, {
      metadata: { name: 'elsewhere' },
      spec: { containers: [container], schedulerName: 'nobody' },
    });
    await expect(askAsNode({ podUid: elsewhere.metadata.uid })).rejects.toThrow(/^node n1 has no pod/);
  });

  test('invalidates its token when it is deleted', async () => {
    const pod = await podOnNode('gone');
    const token = await askAsNode({ podUid: pod.metadata.uid ?? '' });
    expect((await ask(token, '/api')).status).toBe(200);
    await admin.send(`${core}/pods/gone?gracePeriodSeconds=0`, { method: 'DELETE' });
    expect(await ask(token, '/api')).toMatchObject({
      status: 401,
      body: { message: 'the pod default/gone that this token is bound to no longer exists' },
    });
  });
});

describe('a Secret for a service account', () => {
  const secret = (name: string, account: string) => ({
    metadata: { name, annotations: { 'kubernetes.io/service-account.name': account } },
    type: 'kubernetes.io/service-account-token',
  });
  const tokenIn = ({ body }: Answer): string =>
    Buffer.from((body['data'] as Record<string, string> | undefined)?.['token'] ?? '', 'base64').toString();

  test('holds a token that lasts as long as the Secret', async () => {
    await create(`${core}/secrets`, secret('app-token', 'app'));
    const token = tokenIn(await admin.get(`${core}/secrets/app-token`));
    expect((await ask(token, `${core}/pods`)).status).toBe(200);
    await admin.send(`${core}/secrets/app-token`, { method: 'DELETE' });
    expect((await ask(token, `${core}/pods`)).status).toBe(401);
  });

  test('gets its token when the account is created later, and is deleted with the account', async () => {
    expect(tokenIn(await create(`${core}/secrets`, secret('late-token', 'late')))).toBe('');
    await create(`${core}/serviceaccounts`, { metadata: { name: 'late' } });
    const filled = await admin.until(`${core}/secrets/late-token`, (answer) => tokenIn(answer) !== '');
    expect((await ask(tokenIn(filled), '/api')).status).toBe(200);
    await admin.send(`${core}/serviceaccounts/late`, { method: 'DELETE' });
    await admin.until(`${core}/secrets/late-token`, ({ status }) => status === 404);
  });
});

/** A typical user-written controller: for each ConfigMap with a label, it creates another one. */
describe('an operator with the official client', () => {
  let config: KubeConfig;
  beforeAll(async () => {
    await create(`${core}/serviceaccounts`, { metadata: { name: 'operator' } });
    const pod = await podOnNode('operator', { serviceAccountName: 'operator' });
    const token = await askAsNode({ podUid: pod.metadata.uid ?? '' });
    const caData = Buffer.from(await readFile(join(dataDir, 'pki', 'ca.crt'))).toString('base64');
    config = new KubeConfig();
    config.loadFromClusterAndUser(
      { name: 'in', server: server.url, caData, skipTLSVerify: false },
      { name: 'me', token },
    );
  });

  test('is denied without a role, with a message that names the verb, resource, namespace and user', async () => {
    const rejection = await config
      .makeApiClient(CoreV1Api)
      .listNamespacedConfigMap({ namespace: 'default' })
      .catch((error: ApiException<string>) => error);
    expect(JSON.stringify(rejection)).toContain(
      'User \\\\\\"system:serviceaccount:default:operator\\\\\\" cannot list resource \\\\\\"configmaps\\\\\\" in API group \\\\\\"\\\\\\" in the namespace \\\\\\"default\\\\\\"',
    );
  });

  test('works with a role', async () => {
    const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list', 'watch', 'create'] }];
    await create(`${rbac}/roles`, { metadata: { name: 'operator' }, rules });
    await create(`${rbac}/rolebindings`, {
      metadata: { name: 'operator' },
      roleRef: { kind: 'Role', name: 'operator' },
      subjects: [{ kind: 'ServiceAccount', name: 'operator', namespace: 'default' }],
    });
    const api = config.makeApiClient(CoreV1Api);
    const list = () => api.listNamespacedConfigMap({ namespace: 'default' });
    const informer = makeInformer<V1ConfigMap>(config, `${core}/configmaps`, list);
    informer.on('add', ({ data, metadata }) => {
      if (metadata?.labels?.['copy'] !== 'me') return;
      const body = { metadata: { name: `${metadata.name}-copy` }, data: data ?? {} };
      void api.createNamespacedConfigMap({ namespace: 'default', body });
    });
    await informer.start();
    await create(`${core}/configmaps`, { metadata: { name: 'first', labels: { copy: 'me' } }, data: { a: 'b' } });
    const copy = await admin.until(`${core}/configmaps/first-copy`, ({ status }) => status === 200);
    expect(copy.body['data']).toEqual({ a: 'b' });
    await informer.stop();
  });
});
