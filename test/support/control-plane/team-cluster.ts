import diagnostics from 'node:diagnostics_channel';
import { readFile } from 'node:fs/promises';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { memoryStore, type Retention, type Store } from '@berth/store';
import { realWorld, type World } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import { generateKeyPair, issueCertificate } from '../../../packages/control-plane/src/pki/x509.ts';
import type { Server } from '../../../packages/control-plane/src/server.ts';
import {
  type Answer,
  ApiClient,
  adminIdentity,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from './running-server.ts';
import type { AgentIdentity } from './scripted-agent.ts';

export interface Route {
  readonly method: string;
  readonly url: string;
}

export interface TeamClusterOptions {
  readonly flags?: readonly string[];
  readonly retention?: Partial<Retention>;
}

/** A complete server over an in-memory store, for tests with several users. */
export interface TeamCluster extends AsyncDisposable {
  readonly server: Server;
  readonly store: Store;
  readonly ports: readonly number[];
  readonly admin: ApiClient;
  /** Every route, as it was registered with the HTTP framework. */
  readonly routes: readonly Route[];
  /** Moves the wall clock of the server and its store forwards. */
  advance(ms: number): void;
  /** A client certificate of the cluster's CA. */
  identity(name: string, group?: string): Promise<AgentIdentity>;
  user(name: string, group?: string): Promise<ApiClient>;
  /** Creates an object as the administrator, and returns its revision. */
  create(path: string, body: object): Promise<number>;
  /** Sends a merge patch as the administrator, and returns the new revision. */
  patch(path: string, body: object): Promise<number>;
  /** Resolves once pods can be created in it. */
  createNamespace(name: string): Promise<number>;
  deleteNamespace(name: string): Promise<void>;
  /** Binds a ClusterRole, or a new Role with these rules, in a namespace. */
  grant(namespace: string, user: string, role: string | readonly object[]): Promise<void>;
}

const rbac = '/apis/rbac.authorization.k8s.io/v1';
export const mergePatch = { 'content-type': 'application/merge-patch+json' } as const;

export async function openTeamCluster({ flags = [], retention = {} }: TeamClusterOptions = {}): Promise<TeamCluster> {
  await using starting = new AsyncDisposableStack();
  const { path: dataDir } = starting.use(await temporaryDirectory());
  const ports = await freePorts(3);
  let aheadMs = 0;
  const { wallMs } = realWorld.clock;
  const world: World = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => wallMs() + aheadMs } };
  const routes: Route[] = [];
  const addresses = {
    name: 's1',
    apiAddress: `127.0.0.1:${ports[0]}`,
    gatewayAddress: `127.0.0.1:${ports[1]}`,
    peerAddress: '',
  };
  const store = memoryStore(world, { member: { memberId: '1', ...addresses }, retention });
  using _recording = recordRoutes(routes);
  const server = starting.use(
    await startTestServer({
      name: 's1',
      dataDir,
      ports,
      flags,
      world,
      openStore: async () => ({
        store,
        memberId: '1',
        addMember: async () => undefined,
        abdicate: async () => undefined,
      }),
    }),
  );
  await server.ready();
  const connections = starting.adopt(new Agent({ keepAlive: true, maxSockets: 64 }), (agent) => agent.destroy());
  const connect = (identity: AgentIdentity): ApiClient => new ApiClient(server.url, identity, connections);
  const admin = connect(await adminIdentity(server.kubeconfigPath));
  await admin.until(`${rbac}/clusterroles/admin`, ({ body }) => JSON.stringify(body).includes('"pods/log"'));
  await admin.until(`${rbac}/clusterrolebindings/berth:timeline-viewer`, ({ status }) => status === 200);
  const started = starting.move();
  const identity = (name: string, group = 'people'): Promise<AgentIdentity> => issueIdentity(dataDir, name, group);
  return {
    server,
    store,
    ports,
    admin,
    routes,
    advance(ms) {
      aheadMs += ms;
    },
    identity,
    user: async (name, group) => connect(await identity(name, group)),
    ...administration(admin),
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}

function administration(
  admin: ApiClient,
): Pick<TeamCluster, 'create' | 'createNamespace' | 'deleteNamespace' | 'grant' | 'patch'> {
  const create = async (path: string, body: object) => revisionOf(await admin.send(path, { method: 'POST', body }));
  return {
    create,
    patch: async (path, body) => revisionOf(await admin.send(path, { method: 'PATCH', body, headers: mergePatch })),
    async createNamespace(name) {
      const created = await create('/api/v1/namespaces', { metadata: { name } });
      await admin.until(`/api/v1/namespaces/${name}/serviceaccounts/default`, ({ status }) => status === 200);
      return created;
    },
    async deleteNamespace(name) {
      await admin.send(`/api/v1/namespaces/${name}`, { method: 'DELETE' });
      await admin.until(`/api/v1/namespaces/${name}`, ({ status }) => status === 404);
    },
    async grant(namespace, user, role) {
      const place = `${rbac}/namespaces/${namespace}`;
      const metadata = { name: `${user}-${realWorld.random.integer(1e9)}` };
      if (typeof role !== 'string') await create(`${place}/roles`, { metadata, rules: role });
      const roleRef = typeof role === 'string' ? { kind: 'ClusterRole', name: role } : { kind: 'Role', ...metadata };
      await create(`${place}/rolebindings`, { metadata, roleRef, subjects: [{ kind: 'User', name: user }] });
    },
  };
}

function revisionOf({ body, status }: Answer): number {
  if (status >= 300) throw new Error(`${status}: ${body.message}`);
  return Number(body.metadata.resourceVersion);
}

/** A client certificate of the CA in a server's data directory. */
export async function issueIdentity(dataDir: string, commonName: string, group: string): Promise<AgentIdentity> {
  const [certificate = '', privateKey = ''] = await Promise.all(
    ['ca.crt', 'ca.key'].map((name) => readFile(join(dataDir, 'pki', name), 'utf8')),
  );
  const keys = await generateKeyPair();
  const own = await issueCertificate(realWorld, { certificate, privateKey }, keys.publicKey, {
    organizations: [group],
    commonName,
    usages: ['clientAuth'],
    alternativeNames: [],
    lifetimeMs: 48 * 3_600_000,
  });
  return { caCertificate: certificate, certificate: own, privateKey: keys.privateKey };
}

function recordRoutes(routes: Route[]): Disposable {
  const listen = (message: unknown): void => {
    (message as { readonly fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url }) => {
      for (const each of [method].flat()) routes.push({ method: each, url });
    });
  };
  diagnostics.subscribe('fastify.initialization', listen);
  return { [Symbol.dispose]: () => void diagnostics.unsubscribe('fastify.initialization', listen) };
}
