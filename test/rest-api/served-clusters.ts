import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { defaultClusterRoleBindings } from '@berth/api';
import { loadForks, serverPlanner } from '@berth/fork';
import { untilResult } from '@berth/testing';
import { createCertificateRequest, generateKeyPair } from '../../packages/control-plane/src/pki/x509.ts';
import {
  adminIdentity,
  freePorts,
  startTestServer,
  temporaryDirectory,
} from '../support/control-plane/running-server.ts';
import type { AgentIdentity } from '../support/control-plane/scripted-agent.ts';

export interface Call {
  readonly method?: string;
  readonly path: string;
  readonly body?: unknown;
  /** The default is the administrator. `{}` is anonymous. */
  readonly as?: Partial<AgentIdentity> & { readonly token?: string };
}

export interface Answer {
  readonly status: number;
  readonly mediaType: string | undefined;
  /** Empty unless the response is JSON. */
  readonly body: Readonly<Record<string, unknown>>;
}

export interface ServedCluster extends AsyncDisposable {
  readonly url: string;
  readonly kubeconfigPath: string;
  /** Every route that the server has registered, such as `GET /api/:version`. */
  readonly routes: readonly string[];
  send(call: Call): Promise<Answer>;
}

type Started = Pick<ServedCluster, 'url' | 'kubeconfigPath'>;

/** A server with the embedded store and no nodes, once it has its default roles and service account. */
export async function realCluster(): Promise<ServedCluster> {
  return await served(async (dataDir, parts) => {
    const server = parts.use(await startTestServer({ name: 's1', dataDir, ports: await freePorts(3) }));
    await server.ready();
    return server;
  });
}

/** The cluster of `berth dev up --simulated` with or without its demo shop. */
export async function simulatedCluster({ demo }: { readonly demo: boolean }): Promise<ServedCluster> {
  return await served(async (directory, parts) => {
    const { openSimulatedCluster, serveFork } = await loadForks();
    const fork = await openSimulatedCluster({ dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo }, Date.now());
    const options = { kind: 'simulated', name: 'test', port: 0, planner: serverPlanner, onStop() {} } as const;
    const { kubeconfig, url } = parts.use(await serveFork(fork, options));
    const kubeconfigPath = join(directory, 'kubeconfig');
    await writeFile(kubeconfigPath, kubeconfig);
    return { url, kubeconfigPath };
  });
}

interface Initialization {
  readonly fastify: {
    addHook(name: 'onRoute', hook: (route: { method: string | string[]; url: string }) => void): void;
  };
}

async function served(start: (path: string, parts: AsyncDisposableStack) => Promise<Started>): Promise<ServedCluster> {
  await using parts = new AsyncDisposableStack();
  const routes: string[] = [];
  const record = (message: unknown): void =>
    (message as Initialization).fastify.addHook('onRoute', ({ method, url }) => {
      for (const each of [method].flat()) routes.push(`${each} ${url}`);
    });
  subscribe('fastify.initialization', record);
  const directory = parts.use(await temporaryDirectory());
  const { kubeconfigPath, url } = await start(directory.path, parts).finally(() =>
    unsubscribe('fastify.initialization', record),
  );
  const admin = await adminIdentity(kubeconfigPath);
  const agent = parts.adopt(new Agent({ ca: admin.caCertificate, keepAlive: true }), (each) => each.destroy());
  const send = (call: Call): Promise<Answer> => exchange(url, agent, { as: admin, ...call });
  const rbac = '/apis/rbac.authorization.k8s.io/v1';
  await untilResult(
    async () => [
      JSON.stringify((await send({ path: `${rbac}/clusterroles/edit` })).body).includes('"deployments"'),
      JSON.stringify((await send({ path: `${rbac}/clusterrolebindings` })).body).split('"roleRef"').length >
        defaultClusterRoleBindings.length,
      (await send({ path: '/api/v1/namespaces/default/serviceaccounts/default' })).status === 200,
    ],
    (conditions) => conditions.every(Boolean),
  );
  const open = parts.move();
  return { url, kubeconfigPath, routes, send, [Symbol.asyncDispose]: () => open.disposeAsync() };
}

async function exchange(url: string, agent: Agent, { as = {}, body, method = 'GET', path }: Call): Promise<Answer> {
  const headers = {
    // Only the dashboard's page may open a session.
    origin: url,
    ...(body !== undefined && { 'content-type': 'application/json' }),
    ...(as.token !== undefined && { authorization: `Bearer ${as.token}` }),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request(url + path, { agent, cert: as.certificate, key: as.privateKey, headers, method }, resolve)
      .on('error', reject)
      .end(body === undefined ? undefined : JSON.stringify(body)),
  );
  const [mediaType] = response.headers['content-type']?.split(';') ?? [];
  const received = await text(response);
  return {
    status: response.statusCode ?? 0,
    mediaType,
    body: mediaType === 'application/json' ? JSON.parse(received) : {},
  };
}

export async function newKey(): Promise<{ readonly privateKey: string; readonly certificateRequest: string }> {
  const keys = await generateKeyPair();
  return { privateKey: keys.privateKey, certificateRequest: await createCertificateRequest(keys, 'any') };
}

/** A token of the account `default`, which has no role. */
export async function accountToken(cluster: ServedCluster): Promise<string> {
  const path = '/api/v1/namespaces/default/serviceaccounts/default/token';
  const { body } = await cluster.send({ method: 'POST', path, body: { spec: {} } });
  return (body['status'] as { readonly token: string }).token;
}
