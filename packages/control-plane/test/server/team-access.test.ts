import diagnostics from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { type Kind, kinds } from '@berth/api';
import { realWorld } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { generateKeyPair, issueCertificate } from '../../src/pki/x509.ts';
import type { Server } from '../../src/server.ts';

/** Every route of a complete server, as registered with Fastify. */
const routes: { readonly method: string; readonly url: string }[] = [];

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let server: Server;
let admin: ApiClient;
const connections = new Agent({ keepAlive: true, maxSockets: 8 });
/** Has the role `admin` in the namespace `team`. */
let jane: ApiClient;
/** Has no certificate. */
let anonymous: ApiClient;
/** Of a service account with the same role as Jane. */
let token: string;

function listen(message: unknown): void {
  const { fastify } = message as { readonly fastify: FastifyInstance };
  fastify.addHook('onRoute', ({ method, url }) => {
    for (const each of [method].flat()) routes.push({ method: each, url });
  });
}

beforeAll(async () => {
  diagnostics.subscribe('fastify.initialization', listen);
  directory = await temporaryDirectory();
  server = await startTestServer({
    name: 's1',
    dataDir: directory.path,
    ports: await freePorts(3),
    openStore: inMemory().openStore,
  });
  diagnostics.unsubscribe('fastify.initialization', listen);
  await server.ready();
  admin = await ApiClient.admin(server);
  jane = await member('jane', 'team-a');
  anonymous = new ApiClient(
    server.url,
    { caCertificate: await readFile(join(directory.path, 'pki', 'ca.crt'), 'utf8') },
    connections,
  );
  await create('/api/v1/namespaces', { metadata: { name: 'team' } });
  await create('/api/v1/namespaces', { metadata: { name: 'others' } });
  await bind('team', 'admin', 'jane');
  const accounts = '/api/v1/namespaces/team/serviceaccounts';
  await create(accounts, { metadata: { name: 'deployer' } });
  await bind('team', 'admin', 'system:serviceaccount:team:deployer');
  const issued = await admin.send(`${accounts}/deployer/token`, { method: 'POST', body: { spec: {} } });
  token = (issued.body.status as { readonly token?: string }).token ?? '';
  await admin.until('/apis/rbac.authorization.k8s.io/v1/clusterroles/admin', ({ body }) =>
    JSON.stringify(body).includes('"pods"'),
  );
});
afterAll(async () => {
  connections.destroy();
  await server[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

/** A user with a certificate from the cluster CA. */
async function member(commonName: string, organization: string): Promise<ApiClient> {
  const [certificate, privateKey] = await Promise.all(
    ['ca.crt', 'ca.key'].map((name) => readFile(join(directory.path, 'pki', name), 'utf8')),
  );
  const keys = await generateKeyPair();
  const issuer = { certificate: certificate ?? '', privateKey: privateKey ?? '' };
  const profile = {
    organizations: [organization],
    commonName,
    usages: ['clientAuth'],
    alternativeNames: [],
    lifetimeMs: 3_600_000,
  } as const;
  const own = await issueCertificate(realWorld, issuer, keys.publicKey, profile);
  return new ApiClient(
    server.url,
    {
      caCertificate: issuer.certificate,
      certificate: own,
      privateKey: keys.privateKey,
    },
    connections,
  );
}

async function create(path: string, body: object): Promise<void> {
  expect(await admin.send(path, { method: 'POST', body })).toMatchObject({ status: 201 });
}

function bind(namespace: string, role: string, user: string): Promise<void> {
  return create(`/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}/rolebindings`, {
    metadata: { name: `${user}-${role}` },
    roleRef: { kind: 'ClusterRole', name: role },
    subjects: [{ kind: 'User', name: user }],
  });
}

interface Asked {
  readonly method: string;
  readonly path: string;
}

const methods: Readonly<Record<string, string>> = {
  create: 'POST',
  delete: 'DELETE',
  deletecollection: 'DELETE',
  get: 'GET',
  list: 'GET',
  patch: 'PATCH',
  update: 'PUT',
  watch: 'GET',
};
const ofCollections: ReadonlySet<string> = new Set(['create', 'deletecollection', 'list', 'watch']);

function collectionOf({ apiVersion, group, plural }: Kind, place: string): string {
  return `/${group === '' ? 'api' : 'apis'}/${apiVersion}${place}/${plural}`;
}

/** Every possible request for a kind in a scope, including subresources. */
function requestsFor(kind: Kind, place: string): readonly Asked[] {
  const { subresources, verbs } = kind;
  const root = collectionOf(kind, place);
  const otherReads = [
    ...(verbs.includes('list') ? [`${root}?history=true`] : []),
    ...(verbs.includes('watch') ? [`${collectionOf(kind, `/watch${place}`)}?timeoutSeconds=1`] : []),
    ...(subresources.some(({ name }) => name === 'proxy') ? [`${root}/x/proxy/page`] : []),
  ];
  return [
    ...otherReads.map((path) => ({ method: 'GET', path })),
    ...verbs.map((verb) => ({
      method: methods[verb] ?? '',
      path: `${root}${ofCollections.has(verb) ? '' : '/x'}${verb === 'watch' ? '?watch=true&timeoutSeconds=1' : ''}`,
    })),
    ...subresources.flatMap(({ name, verbs: own }) =>
      own.map((verb) => ({ method: methods[verb] ?? '', path: `${root}/x/${name}` })),
    ),
  ];
}

/** Sends each request with the team's certificate and its token. Returns one line, or two if the responses differ. */
async function answers(asked: readonly Asked[]): Promise<readonly string[]> {
  const headers = { authorization: `Bearer ${token}` };
  const lines = asked.flatMap(({ method, path }) => {
    const request = method === 'GET' || method === 'DELETE' ? { method } : { method, body: {} };
    const both = [jane.send(path, request), anonymous.send(path, { ...request, headers })];
    return both.map(async (answer) => `${method} ${path} ${(await answer).status}`);
  });
  return [...new Set(await Promise.all(lines))];
}

describe('an open watch', () => {
  /** Resolves when the first event is there. */
  const watching = async (
    who: ApiClient,
    place: string,
    headers = {},
  ): Promise<{ readonly ended: Promise<string> }> => {
    const events = new PassThrough();
    const path = `/api/v1/namespaces/${place}/configmaps?watch=true&timeoutSeconds=3000`;
    const ended = who.download(path, events, headers).then(() => 'ended');
    await once(events, 'data');
    events.resume();
    return { ended };
  };

  test('is closed when its role is removed, while those of other users continue', async () => {
    await create('/api/v1/namespaces', { metadata: { name: 'short' } });
    await bind('short', 'view', 'jane');
    await admin.until('/api/v1/namespaces/short/configmaps/kube-root-ca.crt', ({ status }) => status === 200);
    const [lost, kept] = [await watching(jane, 'short'), await watching(jane, 'team')];
    const path = '/apis/rbac.authorization.k8s.io/v1/namespaces/short/rolebindings/jane-view';
    expect((await admin.send(path, { method: 'DELETE' })).status).toBe(200);
    expect(await lost.ended).toBe('ended');
    expect((await jane.get('/api/v1/namespaces/short/configmaps?watch=true')).status).toBe(403);
    expect(await Promise.race([kept.ended, 'open'])).toBe('open');
  });

  test('is closed when the service account whose token opened it is deleted', async () => {
    const accounts = '/api/v1/namespaces/team/serviceaccounts';
    await create(accounts, { metadata: { name: 'robot' } });
    await create('/apis/rbac.authorization.k8s.io/v1/namespaces/team/rolebindings', {
      metadata: { name: 'robot-view' },
      roleRef: { kind: 'ClusterRole', name: 'view' },
      subjects: [{ kind: 'ServiceAccount', name: 'robot', namespace: 'team' }],
    });
    const { body } = await admin.send(`${accounts}/robot/token`, { method: 'POST', body: { spec: {} } });
    const authorization = `Bearer ${(body.status as { readonly token?: string }).token}`;
    await admin.until('/api/v1/namespaces/team/configmaps/kube-root-ca.crt', ({ status }) => status === 200);
    const { ended } = await watching(anonymous, 'team', { authorization });
    expect((await admin.send(`${accounts}/robot`, { method: 'DELETE' })).status).toBe(200);
    expect(await ended).toBe('ended');
  });
});

describe('a team with the role admin in its namespace', () => {
  test('may do nothing in another namespace, with no kind and no sub-resource', async () => {
    const asked = kinds
      .filter(({ namespaced }) => namespaced)
      .flatMap((kind) => requestsFor(kind, '/namespaces/others'));
    expect(asked.length).toBeGreaterThan(250);
    expect((await answers(asked)).filter((answer) => !answer.endsWith(' 403'))).toEqual([]);
  });

  test('may do nothing with cluster-scoped resources or across all namespaces', async () => {
    const everywhere = kinds.flatMap((kind) =>
      requestsFor(kind, '').filter(({ path }) => !kind.namespaced || !path.includes('/x')),
    );
    // As in Kubernetes, every service account may read the bundles that its pods could mount.
    const open = (await answers(everywhere)).filter((answer) => !answer.endsWith(' 403'));
    expect(open.filter((answer) => !/^GET \S*\/clustertrustbundles\b/.test(answer))).toEqual([]);
  });

  test('may use no non-resource path except those for identity and discovery, and those that check access to each object', async () => {
    const own = routes.filter(({ url }) => !/^\/(api\/:version|apis\/:group\/:version)\/\*$|^\/api\/v1\//.test(url));
    const asked = own.map(({ method, url }) => ({ method, path: url.replaceAll(/:\w+|\*/g, 'x') }));
    expect(asked.length).toBeGreaterThan(30);
    const open = (await answers(asked)).filter((answer) => !answer.endsWith(' 403'));
    expect(open.toSorted()).toMatchInlineSnapshot(`
      [
        "DELETE /berth/v1/session 204",
        "GET /.well-known/openid-configuration 200",
        "GET /api 200",
        "GET /api/x 404",
        "GET /apis 200",
        "GET /apis/custom.metrics.k8s.io/v1beta1 200",
        "GET /apis/custom.metrics.k8s.io/v1beta2 200",
        "GET /apis/external.metrics.k8s.io/v1beta1 200",
        "GET /apis/x 404",
        "GET /apis/x/x 404",
        "GET /berth/v1/ca 200",
        "GET /berth/v1/export 200",
        "GET /berth/v1/health 200",
        "GET /berth/v1/history 200",
        "GET /berth/v1/network/can-reach 400",
        "GET /berth/v1/network/certificates 200",
        "GET /berth/v1/network/policies 200",
        "GET /berth/v1/node-tasks/x 401",
        "GET /berth/v1/openapi.json 200",
        "GET /berth/v1/search 400",
        "GET /berth/v1/session 200",
        "GET /berth/v1/streams/x 401",
        "GET /berth/v1/volume-copies/x/x 401",
        "GET /dashboard 200",
        "GET /dashboard/x 404",
        "GET /healthz 200",
        "GET /healthz/x 404",
        "GET /livez 200",
        "GET /livez/x 404",
        "GET /openapi/v2 200",
        "GET /openapi/v3 200",
        "GET /openapi/v3/x 404",
        "GET /openid/v1/jwks 200",
        "GET /readyz 200",
        "GET /readyz/x 404",
        "GET /version 200",
        "POST /berth/v1/certificates/renew 400",
        "POST /berth/v1/certificates/renew 401",
        "POST /berth/v1/join 400",
        "POST /berth/v1/network/can-reach 400",
        "POST /berth/v1/session/links 201",
      ]
    `);
  });

  test('reads and changes every kind in its own namespace, except those that the default roles omit', async () => {
    const rejected = async (method: string, query: string): Promise<readonly string[]> => {
      const asked = kinds
        .filter(({ namespaced }) => namespaced)
        .map((kind) => ({ method, path: `${collectionOf(kind, '/namespaces/team')}${query}` }));
      const found = await answers(asked);
      return found.filter((answer) => answer.endsWith(' 403')).map((answer) => answer.replace(/^.*\/(\w+).*/, '$1'));
    };
    expect({ read: await rejected('GET', ''), create: await rejected('POST', '?dryRun=All') }).toMatchInlineSnapshot(`
      {
        "create": [
          "endpoints",
          "limitranges",
          "podtemplates",
          "resourcequotas",
          "controllerrevisions",
          "loadedimages",
          "podcertificaterequests",
          "endpointslices",
          "csistoragecapacities",
        ],
        "read": [
          "podtemplates",
          "podcertificaterequests",
          "csistoragecapacities",
        ],
      }
    `);
  });

  test('works in its own namespace', async () => {
    expect((await jane.get('/api/v1/namespaces/team')).status).toBe(200);
    const path = '/api/v1/namespaces/team/pods';
    expect(
      await answers([
        { method: 'GET', path },
        { method: 'DELETE', path },
      ]),
    ).toEqual([`GET ${path} 200`, `DELETE ${path} 200`]);
    const body = { metadata: { name: 'a' }, stringData: { word: 'x' } };
    expect((await jane.send('/api/v1/namespaces/team/secrets', { method: 'POST', body })).status).toBe(201);
    expect((await jane.send('/api/v1/namespaces/team/secrets/a', { method: 'DELETE' })).status).toBe(200);
  });

  test('is denied with the standard Kubernetes message', async () => {
    const rejection = async (path: string) => (await jane.get(path)).body.message;
    expect(await rejection('/api/v1/namespaces/others/pods')).toBe(
      'pods is forbidden: User "jane" cannot list resource "pods" in API group "" in the namespace "others"',
    );
    expect(await rejection('/apis/apps/v1/namespaces/others/deployments/web/scale')).toBe(
      'deployments.apps "web" is forbidden: User "jane" cannot get resource "deployments/scale" in API group "apps" in the namespace "others"',
    );
    expect(await rejection('/api/v1/nodes')).toBe(
      'nodes is forbidden: User "jane" cannot list resource "nodes" in API group "" at the cluster scope',
    );
    expect(await rejection('/metrics')).toBe('forbidden: User "jane" cannot get path "/metrics"');
  });
});

describe('a user who grants roles', () => {
  const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/team';
  const role = (name: string, resource: string) => ({
    metadata: { name },
    rules: [{ apiGroups: [''], resources: [resource], verbs: ['get', 'list'] }],
  });
  const binding = (kind: string, name: string) => ({
    metadata: { generateName: 'b-' },
    roleRef: { kind, name },
    subjects: [{ kind: 'User', name: 'joe' }],
  });
  const post = (path: string, body: object) => jane.send(`${rbac}/${path}`, { method: 'POST', body });

  test('can write and bind roles with permissions that they hold', async () => {
    expect((await post('roles', role('reader', 'pods'))).status).toBe(201);
    expect((await post('rolebindings', binding('Role', 'reader'))).status).toBe(201);
    expect((await post('rolebindings', binding('ClusterRole', 'view'))).status).toBe(201);
  });

  test('cannot write a role with more permissions', async () => {
    const { body, status } = await post('roles', role('climber', 'nodes'));
    expect(status).toBe(403);
    expect(body.message).toBe(
      'roles.rbac.authorization.k8s.io "climber" is forbidden: user "jane" (groups=["team-a" "system:authenticated"]) is attempting to grant ' +
        'RBAC permissions not currently held:\n{APIGroups:[""], Resources:["nodes"], Verbs:["get" "list"]}',
    );
  });

  test('cannot add such a permission to a role later, or bind a role that has it', async () => {
    const path = `${rbac}/roles/reader`;
    const patch = { rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }] };
    const headers = { 'content-type': 'application/merge-patch+json' };
    expect((await jane.send(path, { method: 'PATCH', body: patch, headers })).status).toBe(403);
    expect((await post('rolebindings', binding('ClusterRole', 'cluster-admin'))).status).toBe(403);
    expect((await post('rolebindings', binding('Role', 'absent'))).status).toBe(404);
  });

  test('can bind a role that they lack if they have the bind permission', async () => {
    await create(rbac.replace('/namespaces/team', '/clusterroles'), {
      metadata: { name: 'binder' },
      rules: [
        {
          apiGroups: ['rbac.authorization.k8s.io'],
          resources: ['clusterroles'],
          verbs: ['bind'],
          resourceNames: ['cluster-admin'],
        },
      ],
    });
    await bind('team', 'binder', 'jane');
    expect((await post('rolebindings', binding('ClusterRole', 'cluster-admin'))).status).toBe(201);
  });
});
