import { once } from 'node:events';
import { createServer, type Server as HttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ApiObject, ConfigKind, ConfigMap, Node, Pod, PodStatus, Secret } from '@berth/api';
import { agentV1, ChannelSocket, channel, epochHeader, networkSection } from '@berth/wire';
import { Metadata, Server, ServerCredentials, type ServerDuplexStream, type StatusObject } from '@grpc/grpc-js';
import { tableMessages } from '../../../../test/support/node-agent/section-messages.ts';
import type { ClusterSettings, KnownServer, NodeIdentity } from '../../src/identity/node-identity.ts';
import { type Issued, keyOf, type TestCa } from './test-authority.ts';

type Session = ServerDuplexStream<agentV1.AgentMessage, agentV1.ServerMessage>;
type Payload = NonNullable<agentV1.ServerMessage['message']>;

export interface SeenStatus {
  readonly status: PodStatus;
  readonly gone: boolean;
}

/** A server that a test controls, over real gRPC with mutual TLS. */
export class ScriptedServer implements AsyncDisposable {
  readonly name: string;
  readonly sessions: Session[] = [];
  readonly hellos: agentV1.Hello[] = [];
  /** The last status of each pod, by name. */
  readonly seen: Map<string, SeenStatus> = new Map();
  /** Every status of every pod, in order. */
  readonly history: { readonly name: string; readonly status: PodStatus }[] = [];
  readonly events: agentV1.AgentEvent[] = [];
  readonly nodeStatuses: unknown[] = [];
  /** Without one, it states none. */
  epoch: agentV1.Epoch | undefined;
  heartbeats = 0;
  heartbeatIntervalMs = 100;
  /** Added to each acknowledgement of a heartbeat. */
  heartbeatAck: Partial<agentV1.HeartbeatAck> = {};
  /** The number of tokens issued so far. */
  tokens = 0;
  /** Requests for certificates of pods; the first is called `req-1`. */
  readonly proofs: agentV1.PodKeyProof[] = [];
  /** Receives heartbeats but no longer acknowledges them. */
  mute = false;
  /** New agents are welcomed only after this resolves. */
  welcoming: Promise<void> | undefined;
  networkApplied = 0;
  readonly sectionsApplied: Set<string> = new Set();
  /** The number of rejected messages. */
  rejectedCount = 0;
  #rejection: Partial<StatusObject> | undefined;
  /** Sent to every session right after welcome. */
  opening: Payload[] = [];
  /** The server list that is sent after the welcome. Defaults to this server alone. */
  cluster: readonly ScriptedServer[] = [];
  readonly #server = new Server();
  readonly #watchers = new Set<() => void>();
  readonly #tunnels = new Map<string, (agent: ChannelSocket) => void>();
  readonly #sockets = new Set<Duplex>();
  readonly #api: HttpsServer;
  #port = 0;

  private constructor(name: string, { certificate: cert, privateKey: key }: Issued) {
    this.name = name;
    this.#api = createServer({ cert, key }).on('upgrade', ({ url = '' }, socket) => this.#accept(url, socket));
  }

  static async open(
    ca: TestCa,
    name = 's1',
    issued: Issued = ca.issue('system:servers', `system:server:${name}`),
  ): Promise<ScriptedServer> {
    const server = new ScriptedServer(name, issued);
    await once(server.#api.listen(0, '127.0.0.1').unref(), 'listening');
    const service: agentV1.AgentGatewayServer = {
      session: (call) => server.#serve(call),
      requestPodCertificate: ({ request }, answer) => {
        server.proofs.push(request);
        answer(null, { name: `req-${server.proofs.length}` });
        for (const check of server.#watchers) check();
      },
      issueServingCertificate: ({ request }, answer) =>
        answer(null, { certificate: ca.certify('system:nodes', 'kubelet', keyOf(request.request), 1) }),
      // Every client has the permission of a scraper, and no other.
      reviewKubeletRequest: ({ request }, answer) =>
        answer(null, { user: 'prometheus', allowed: request.subresources.includes('metrics') }),
      issuePodToken: ({ request }, answer) => {
        server.tokens += 1;
        answer(null, { token: `token ${server.tokens} for ${request.audience || 'the API server'}` });
      },
    };
    server.#server.addService(agentV1.AgentGatewayService, service);
    const pair = { private_key: Buffer.from(issued.privateKey), cert_chain: Buffer.from(issued.certificate) };
    const credentials = ServerCredentials.createSsl(Buffer.from(ca.certificate), [pair], true);
    server.#port = await new Promise<number>((resolve, reject) => {
      server.#server.bindAsync('127.0.0.1:0', credentials, (error, port) =>
        error === null ? resolve(port) : reject(error),
      );
    });
    return server;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  /** Drops all connections, as if the server was killed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.forceShutdown();
    this.#api.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  send(payload: Payload): void {
    for (const session of this.sessions) session.write({ message: payload });
  }

  table(table: agentV1.NetworkTable): void {
    for (const message of tableMessages(table)) this.send(message);
  }

  assign(pod: Pod): void {
    this.send({ $case: 'pod', value: { pod: json(pod) } });
  }

  node(node: Node): void {
    this.send({ $case: 'node', value: { node: json(node) } });
  }

  config(kind: ConfigKind, object: ApiObject | ConfigMap | Secret): void {
    this.send({ $case: 'config', value: { kind, object: json(object) } });
  }

  /** Fails all current and future sessions with this status. Undefined stops that. */
  rejectAll(rejection: Partial<StatusObject> | undefined): void {
    this.#rejection = rejection;
    if (rejection === undefined) return;
    for (const session of this.sessions) session.emit('error', rejection);
  }

  /** Sends a new server list. */
  sendServers(servers: readonly ScriptedServer[]): void {
    this.cluster = servers;
    this.send({ $case: 'servers', value: { servers: serverAddresses(servers), authorities: '' } });
  }

  synced(): void {
    this.send({ $case: 'synced', value: { revision: 1 } });
  }

  /** Asks for logs and resolves with all of the output; rejects with the Status that came instead. */
  logs(
    request: Partial<agentV1.LogsRequest> & { readonly podUid: string; readonly container: string },
  ): Promise<string> {
    const logs = { follow: false, previous: false, timestamps: false, ...request };
    return this.ask({ $case: 'logs', value: logs });
  }

  /** Sends any request for a stream, like `logs`. */
  async ask(request: agentV1.OpenTunnel['request']): Promise<string> {
    const tunnelId = `t${this.#tunnels.size + 1}`;
    const { promise, resolve } = Promise.withResolvers<ChannelSocket>();
    this.#tunnels.set(tunnelId, resolve);
    const serverAddress = `127.0.0.1:${(this.#api.address() as AddressInfo).port}`;
    this.send({ $case: 'openTunnel', value: { tunnelId, request, serverAddress } });
    const agent = await promise;
    const chunks: Buffer[] = [];
    let statuses = 0;
    try {
      for await (const { bytes, channel: number } of agent.messages) {
        if (number !== channel.status) chunks.push(bytes);
        else if (JSON.parse(bytes.toString()).status !== 'Success') throw JSON.parse(bytes.toString());
        else if (++statuses === 2) return Buffer.concat(chunks).toString();
      }
      throw new Error('the agent closed the stream without a result');
    } finally {
      agent.destroy();
    }
  }

  /** Resolves as soon as `condition` holds. It is checked again after every message from an agent. */
  async until<T>(what: string, condition: () => T | undefined | false, timeoutMs = 120_000): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const check = () => {
      const found = condition();
      if (found !== undefined && found !== false) resolve(found);
    };
    const timer = setTimeout(
      () => reject(new Error(`timed out after ${timeoutMs} ms waiting until ${what}`)),
      timeoutMs,
    );
    this.#watchers.add(check);
    check();
    return promise.finally(() => {
      clearTimeout(timer);
      this.#watchers.delete(check);
    });
  }

  statusOf(name: string): PodStatus | undefined {
    return this.seen.get(name)?.status;
  }

  #serve(call: Session): void {
    if (this.epoch) call.sendMetadata(Metadata.fromHttp2Headers({ [epochHeader]: JSON.stringify(this.epoch) }));
    call.on('error', () => undefined);
    call.on('data', ({ message }: agentV1.AgentMessage) => {
      if (this.#rejection !== undefined) {
        this.rejectedCount += 1;
        call.emit('error', this.#rejection);
        for (const check of this.#watchers) check();
        return;
      }
      if (message !== undefined) this.#receive(call, message);
      for (const check of this.#watchers) check();
    });
    const leave = () => {
      const at = this.sessions.indexOf(call);
      if (at >= 0) this.sessions.splice(at, 1);
      for (const check of this.#watchers) check();
    };
    call.on('cancelled', leave);
    call.on('end', () => {
      leave();
      call.end();
    });
  }

  #receive(call: Session, message: NonNullable<agentV1.AgentMessage['message']>): void {
    switch (message.$case) {
      case 'hello':
        this.hellos.push(message.value);
        if (this.welcoming === undefined) this.#greet(call);
        else void this.welcoming.then(() => this.#greet(call));
        return;
      case 'heartbeat': {
        const { progress, sequence } = message.value;
        for (const { name, version } of progress?.applied ?? []) {
          if (name === networkSection.name) this.networkApplied = version;
          else this.sectionsApplied.add(name);
        }
        if (sequence === 0) return;
        this.heartbeats += 1;
        if (!this.mute) call.write({ message: { $case: 'heartbeatAck', value: { sequence, ...this.heartbeatAck } } });
        return;
      }
      case 'podStatus': {
        const { name, status: bytes, gone } = message.value;
        const status: PodStatus = bytes.length === 0 ? (this.statusOf(name) ?? {}) : JSON.parse(bytes.toString());
        this.seen.set(name, { status, gone });
        this.history.push({ name, status });
        return;
      }
      case 'event':
        this.events.push(message.value);
        return;
      case 'nodeStatus':
        this.nodeStatuses.push(JSON.parse(message.value.status.toString()));
    }
  }

  #greet(call: Session): void {
    call.write({ message: { $case: 'welcome', value: this.#welcome() } });
    call.write({ message: { $case: 'servers', value: { servers: serverAddresses(this.#members), authorities: '' } } });
    for (const payload of this.opening) call.write({ message: payload });
    this.sessions.push(call);
  }

  get #members(): readonly ScriptedServer[] {
    return this.cluster.length === 0 ? [this] : this.cluster;
  }

  #welcome(): agentV1.Welcome {
    return {
      clusterId: 'c1',
      serverName: this.name,
      heartbeatIntervalMs: this.heartbeatIntervalMs,
      clusterDomain: 'cluster.local',
      clusterDns: '',
      sendsParts: true,
    };
  }

  #accept(url: string, socket: Duplex): void {
    this.#sockets.add(socket);
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: berth-stream\r\n\r\n');
    this.#tunnels.get(url.split('/').at(-1) ?? '')?.(new ChannelSocket(socket));
  }
}

export function json(object: object): Buffer {
  return Buffer.from(JSON.stringify(object));
}

function serverAddresses(servers: readonly ScriptedServer[]): KnownServer[] {
  return servers.map(({ name, address }) => ({ name, apiAddress: '127.0.0.1:1', gatewayAddress: address }));
}

/** Identity of a node that has joined the cluster of these servers. */
export function identityFor(
  ca: TestCa,
  nodeName: string,
  clusterId: string,
  servers: readonly ScriptedServer[],
  cidrs: Pick<ClusterSettings, 'podCidr' | 'serviceCidr'> = { podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' },
): NodeIdentity {
  const issued = ca.issue('system:nodes', `system:node:${nodeName}`);
  return {
    nodeName,
    clusterId,
    ...issued,
    caCertificate: ca.certificate,
    servers: serverAddresses(servers),
    settings: { podCidr: cidrs.podCidr, serviceCidr: cidrs.serviceCidr, clusterDomain: 'cluster.local' },
  };
}

export function podReport(uid: string, phase: string, gone = false): agentV1.PodStatus {
  return { namespace: 'default', name: uid, uid, status: json({ phase }), gone };
}
