import { connectRouteCompiler } from '@berth/controllers';
import { createRegistry, type ObjectCache, openObjectCache, type Requester } from '@berth/registry';
import { type MemoryStore, memoryStore } from '@berth/store';
import { readKeyPair, realWorld, type World } from '@berth/world';
import type { FastifyInstance, InjectOptions } from 'fastify';
import { pino } from 'pino';
import { Registry as MetricsRegistry } from 'prom-client';
import { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { admin } from '../../../../test/support/registry/registry-fixture.ts';
import { createApiServer } from '../../src/rest/api-server.ts';
import type { ApiServerOptions } from '../../src/rest/server-options.ts';
import { nodeCapacity } from '../../src/scheduling/binding-reservations.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';
import { newTokens, noTokens } from '../security/no-records.ts';

/** The fixed time of all timestamps in these tests. */
const startMs: number = Date.UTC(2026, 4, 2, 10, 0, 0);

const requesters: Readonly<Record<string, Requester>> = {
  'Bearer admin': { user: 'berth-admin', groups: ['system:masters'] },
  'Bearer guest': { user: 'guest', groups: [] },
};

export interface Reply {
  readonly code: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: tests inspect responses by path and check the types themselves.
  readonly json: any;
}

export interface ServerFixture extends AsyncDisposable {
  readonly app: FastifyInstance;
  readonly store: MemoryStore;
  readonly cache: ObjectCache;
  readonly registry: PlainObjects;
  readonly metrics: MetricsRegistry;
  readonly logged: readonly string[];
  /** Sends a request as `admin`; `body` goes as JSON unless it is a text or bytes. */
  call(method: string, path: string, body?: unknown, headers?: Readonly<Record<string, string>>): Promise<Reply>;
  listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }>;
}

type FixtureDependencies = Pick<ApiServerOptions, 'cache' | 'registry' | 'store' | 'world' | 'log'>;

/**
 * A server over an empty store with the namespace `default`. Requests are injected unless `listen` is called. `more`
 * creates options that depend on the fixture's store, cache or registry.
 */
export async function openServer(
  options: Partial<ApiServerOptions> = {},
  more: (dependencies: FixtureDependencies) => Partial<ApiServerOptions> = () => ({}),
): Promise<ServerFixture> {
  const world: World = options.world ?? {
    ...realWorld,
    clock: { monotonicMs: realWorld.clock.monotonicMs, wallMs: () => startMs },
  };
  const store = memoryStore(options.world ?? realWorld);
  const cache = openObjectCache({ store, world });
  connectRouteCompiler(cache, { readKeyPair });
  const registry = createRegistry({ store, world, admission: [nodeCapacity(cache)] });
  const objects = new PlainObjects(registry);
  const metrics = new MetricsRegistry();
  const logged: string[] = [];
  const log = pino({ level: 'debug' }, { write: (line: string) => void logged.push(line) });
  const { openStream = () => Promise.reject(new Error('this test has no nodes')) } = options;
  const server = await createApiServer({
    registry,
    store,
    cache,
    metrics,
    world,
    log,
    authenticate: async ({ authorization = '' }) => requesters[authorization],
    authorize: async ({ groups }) => ({ allowed: groups.includes('system:masters') }),
    rulesOf: async () => ({ rules: [], isComplete: true }),
    reviewToken: noTokens,
    tokens: await newTokens(),
    openTunnel: async () => {
      throw new Error('this test has no nodes');
    },
    openStream,
    outbound: networkOutbound(openStream),
    readiness: { live: () => [], ready: () => [] },
    clusterInfo: { serverName: 'server-1', advertisedAddress: '127.0.0.1:6443' },
    ...options,
    ...more({ cache, registry, store, world, log }),
  });
  const fixture: ServerFixture = {
    app: server.app,
    store,
    cache,
    registry: objects,
    metrics,
    logged,
    listen: server.listen,
    async call(method, path, body, headers = {}) {
      return inject(server.app, method, path, body, { authorization: 'Bearer admin', ...headers });
    },
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await cache[Symbol.asyncDispose]();
      await store[Symbol.asyncDispose]();
    },
  };
  await objects.create('namespaces', undefined, { metadata: { name: 'default' } }, admin);
  return fixture;
}

async function inject(
  app: FastifyInstance,
  method: string,
  url: string,
  body: unknown,
  headers: Readonly<Record<string, string>>,
): Promise<Reply> {
  const raw = typeof body === 'string' || Buffer.isBuffer(body) || body === undefined;
  const type = body === undefined || raw ? {} : { 'content-type': 'application/json' };
  const response = await app.inject({
    method: method as NonNullable<InjectOptions['method']>,
    url,
    headers: { ...type, ...headers },
    ...(body === undefined ? {} : { payload: raw ? (body as string) : JSON.stringify(body) }),
  });
  const text = response.body;
  return {
    code: response.statusCode,
    headers: response.headers,
    text,
    // The events of a watch are a line each.
    json: text.startsWith('{') && !text.includes('\n{') ? JSON.parse(text) : undefined,
  };
}
