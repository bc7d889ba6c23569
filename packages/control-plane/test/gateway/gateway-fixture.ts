import { connectRouteCompiler } from '@berth/controllers';
import { type ObjectCache, openObjectCache, type Registry } from '@berth/registry';
import { type MemoryStore, memoryStore } from '@berth/store';
import type { agentV1 } from '@berth/wire';
import { readKeyPair, realWorld } from '@berth/world';
import { type Logger, pino } from 'pino';
import { Registry as MetricsRegistry } from 'prom-client';
import { type AgentIdentity, ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { grpcChannelCredentials, grpcServerCredentials } from '../../src/authn/grpc-credentials.ts';
import { StoredIdentities } from '../../src/authn/identity-cache.ts';
import { type IdentityRegistrar, identityRegistrar } from '../../src/authn/identity-registrar.ts';
import { feedPeer } from '../../src/cluster/feed-peer.ts';
import { peerQueries } from '../../src/cluster/peer-queries.ts';
import { RpcAuthenticator } from '../../src/cluster/rpc-authenticator.ts';
import { openRpcListener, type RpcListener } from '../../src/cluster/rpc-listener.ts';
import { ServerClients } from '../../src/cluster/server-clients.ts';
import { ServerService } from '../../src/cluster/server-service.ts';
import { SessionDirectory } from '../../src/cluster/session-directory.ts';
import { AgentGateway } from '../../src/gateway/agent-gateway.ts';
import type { GatewayLimits } from '../../src/gateway/gateway-limits.ts';
import { podCertificateHandler } from '../../src/gateway/pod-certificates.ts';
import { podTokens } from '../../src/gateway/pod-tokens.ts';
import type { EventReport } from '../../src/loops/event-recorder.ts';
import { type CertificateAuthority, createCertificateAuthority } from '../../src/pki/certificate-authority.ts';
import type { TlsSource } from '../../src/pki/server-certificate.ts';
import { generateKeyPair } from '../../src/pki/x509.ts';
import type { OpenSectionProvider } from '../../src/sections/section-provider.ts';
import { newTokens, trustAll } from '../security/no-records.ts';
import { type PlainRegistry, plainRegistry } from './plain-registry.ts';

export interface GatewayFixture extends AsyncDisposable {
  readonly store: MemoryStore;
  readonly cache: ObjectCache;
  readonly registry: PlainRegistry;
  readonly gateway: AgentGateway;
  readonly directory: SessionDirectory;
  readonly service: ServerService;
  readonly clients: ServerClients;
  readonly registrar: IdentityRegistrar;
  readonly ca: CertificateAuthority;
  readonly events: EventReport[];
  readonly address: string;
  agent(nodeName: string, identity?: AgentIdentity): Promise<ScriptedAgent>;
  identity(nodeName: string): Promise<AgentIdentity>;
  /** An object of the registry once it satisfies `holds`. */
  settled<T = Record<string, never>>(resource: string, key: string, holds: (object: T) => boolean): Promise<T>;
}

export interface GatewayFixtureOptions {
  readonly name?: string;
  readonly limits?: Partial<GatewayLimits>;
  /** Shared with another fixture to simulate two servers of one cluster. */
  readonly store?: MemoryStore;
  readonly ca?: CertificateAuthority;
  readonly tls?: TlsSource;
  /** The registry that the gateway writes through; default: one without validation or admission. */
  readonly registryOver?: (store: MemoryStore) => Registry;
  readonly log?: Logger;
  /** The server list that the gateway is given. */
  readonly servers?: () => readonly agentV1.ServerAddress[];
  /** Why this server was removed from its cluster. */
  readonly removal?: () => string | undefined;
  /** Gateway addresses of the other servers. */
  readonly others?: () => readonly string[];
  readonly sections?: readonly OpenSectionProvider[];
  readonly impairment?: () => string | undefined;
}

export function serverAddress(name: string, host: string): agentV1.ServerAddress {
  return { name, apiAddress: `${host}:6443`, gatewayAddress: `${host}:6444` };
}

/** A gateway with real gRPC, real TLS and a store in memory. */
export async function openGatewayFixture(options: GatewayFixtureOptions = {}): Promise<GatewayFixture> {
  const world = realWorld;
  const name = options.name ?? 's1';
  const store = options.store ?? memoryStore(world);
  const ca = options.ca ?? (await createCertificateAuthority(world));
  const cache = openObjectCache({ store, world });
  connectRouteCompiler(cache, { readKeyPair });
  await cache.waitFor(store.status().revision);
  const registry = plainRegistry(store);
  const registrar = identityRegistrar(store, world, () => ca.hash);
  const identityCache = new StoredIdentities({ store, world });
  const log = options.log ?? pino({ level: 'silent' });
  const authenticator = new RpcAuthenticator({ identityCache, trust: trustAll, log });
  const events: EventReport[] = [];
  const gateway = new AgentGateway({
    registry: options.registryOver?.(store) ?? registry,
    cache,
    store,
    world,
    log,
    metrics: new MetricsRegistry(),
    recordEvent: (event) => void events.push(event),
    authorities: () => ca.trusted,
    serverName: name,
    clusterDomain: 'cluster.local',
    servers: options.servers ?? (() => [serverAddress('s1', '10.0.0.1')]),
    // Scripted agents send heartbeats only on request.
    limits: { silenceMs: 3_600_000, ...options.limits },
    otherServers: () =>
      (options.others?.() ?? []).map(
        (gatewayAddress) => peerQueries(clients, world, { name: '', gatewayAddress }).findRivals,
      ),
    sections: options.sections ?? [],
    feedPeers: () => (options.others?.() ?? []).map((other) => feedPeer(clients, world, other)),
    impairment: () => options.impairment?.(),
    ...(options.removal === undefined ? {} : { removal: options.removal }),
  });
  const tls = options.tls ?? (await serverTls(ca, name));
  const directory = new SessionDirectory(world.clock);
  const service = new ServerService({ store, gateway, directory, usage: { put: () => undefined }, world });
  const credentials = grpcServerCredentials(tls);
  const listener: RpcListener = await openRpcListener({
    address: '127.0.0.1:0',
    credentials,
    authenticator,
    gateway,
    checkHealth: (_call, answer) => answer(null, { problemsJson: '[]' }),
    issuePodToken: podTokens({ cache, tokens: await newTokens() }),
    requestPodCertificate: podCertificateHandler({ cache, registry }),
    issueServingCertificate: (_call, answer) => answer(new Error('not part of this test')),
    reviewKubeletRequest: (_call, answer) => answer(new Error('not part of this test')),
    servers: service,
    world,
  });
  const clients: ServerClients = new ServerClients(grpcChannelCredentials(tls, identityCache));
  const address = `127.0.0.1:${listener.port}`;
  const agents: ScriptedAgent[] = [];
  const identity = (nodeName: string): Promise<AgentIdentity> => nodeIdentity(ca, nodeName);
  return {
    store,
    cache,
    registry,
    gateway,
    directory,
    service,
    clients,
    registrar,
    ca,
    events,
    address,
    identity,
    async agent(nodeName, given) {
      const agent = new ScriptedAgent(address, nodeName, given ?? (await identity(nodeName)));
      agents.push(agent);
      return agent;
    },
    settled: (resource, key, holds) => settled(cache, resource, key, holds),
    async [Symbol.asyncDispose]() {
      for (const agent of agents) agent[Symbol.dispose]();
      clients[Symbol.dispose]();
      await gateway[Symbol.asyncDispose]();
      service[Symbol.dispose]();
      await listener[Symbol.asyncDispose]();
      authenticator[Symbol.dispose]();
      await identityCache[Symbol.asyncDispose]();
      await cache[Symbol.asyncDispose]();
      if (options.store === undefined) await store[Symbol.asyncDispose]();
    },
  };
}

async function nodeIdentity(ca: CertificateAuthority, nodeName: string): Promise<AgentIdentity> {
  const keys = await generateKeyPair();
  const certificate = await ca.issue({ kind: 'node', name: nodeName }, keys.publicKey);
  return { caCertificate: ca.certificate, certificate, privateKey: keys.privateKey };
}

async function serverTls(ca: CertificateAuthority, name: string): Promise<TlsSource> {
  const keys = await generateKeyPair();
  const certificate = await ca.issue({ kind: 'server', name }, keys.publicKey, [name, '127.0.0.1']);
  return {
    current: { caCertificate: ca.certificate, certificate, privateKey: keys.privateKey },
    onChange: () => ({ [Symbol.dispose]: () => undefined }),
  };
}

function settled<T>(cache: ObjectCache, resource: string, key: string, holds: (object: T) => boolean): Promise<T> {
  const { promise, resolve } = Promise.withResolvers<T>();
  const look = (): void => {
    const object = cache.of(resource).get(key) as T | undefined;
    if (object !== undefined && holds(object)) resolve(object);
  };
  const listening = cache.onChange(look);
  look();
  return promise.finally(() => listening[Symbol.dispose]());
}
