import { buildVersionAnnotation, type Node, type SectionContent } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import { poll, until } from '@berth/testing';
import { agentV1, channel, channelOptions, networkSection, tableOfEntries, withBalancerIps } from '@berth/wire';
import { realWorld } from '@berth/world';
import { type ClientDuplexStream, credentials, type ServiceError } from '@grpc/grpc-js';
import { serverIdentityError } from '../../../packages/control-plane/src/authn/grpc-credentials.ts';
import type { NodeIdentity } from '../../../packages/node-agent/src/identity/node-identity.ts';
import { PartReceiver } from '../../../packages/node-agent/src/session/part-receiver.ts';
import { ReceivedState } from '../../../packages/node-agent/src/session/received-state.ts';
import { upgradeConnection } from '../../../packages/node-agent/src/tunnel/server-stream.ts';
import { type SectionUpdate, sectionUpdate } from './section-updates.ts';

type Payload = NonNullable<agentV1.ServerMessage['message']>;
/** The messages in parts appear one by one, and each complete version of a section as `network` or `section`. */
export type FromServer =
  | Payload
  | { readonly $case: 'network'; readonly value: agentV1.NetworkTable }
  | { readonly $case: 'section'; readonly value: SectionUpdate };
type Of<Case extends FromServer['$case']> = Extract<FromServer, { $case: Case }>['value'];
type ToServer = NonNullable<agentV1.AgentMessage['message']>;

export interface AgentIdentity {
  readonly caCertificate: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/** An agent that is driven by its test, over real gRPC and mutual TLS. */
export class ScriptedAgent implements Disposable {
  /** Everything received so far, in order. */
  readonly received: FromServer[] = [];
  readonly client: agentV1.AgentGatewayClient;
  readonly nodeName: string;
  readonly identity: AgentIdentity;
  readonly #waiters = new Set<() => void>();
  readonly #session: ClientDuplexStream<agentV1.AgentMessage, agentV1.ServerMessage>;
  readonly #parts = new PartReceiver();
  readonly #state = new ReceivedState();
  readonly #sections = new Map<string, SectionContent>();
  /** The heartbeat for whose acknowledgement `roundTrip` waits. */
  #awaited: number | undefined;
  #read = 0;
  #sequence = 1_000;
  #error: ServiceError | undefined;
  #isOver = false;
  #beating: Disposable | undefined;

  constructor(address: string, nodeName: string, identity: AgentIdentity) {
    this.nodeName = nodeName;
    this.identity = identity;
    this.client = new agentV1.AgentGatewayClient(
      address,
      credentials.createSsl(
        Buffer.from(identity.caCertificate),
        Buffer.from(identity.privateKey),
        Buffer.from(identity.certificate),
        { checkServerIdentity: (_host, certificate) => serverIdentityError(certificate) },
      ),
      channelOptions({ 'grpc.ssl_target_name_override': 'kubernetes.default.svc' }),
    );
    this.#session = this.client.session();
    this.#session.on('data', ({ message }: agentV1.ServerMessage) => {
      if (message !== undefined) this.#take(message);
      this.#wake();
    });
    this.#session.on('error', (error: ServiceError) => {
      this.#error = error;
      this.#wake();
    });
    this.#session.on('status', () => {
      this.#isOver = true;
      this.#wake();
    });
  }

  /** The agent has the version of this release, unless the node's annotations give another. */
  hello(overrides: Partial<agentV1.Hello> = {}, node: object = {}): void {
    const { metadata: given } = node as Partial<Node>;
    const metadata = { ...given, annotations: { [buildVersionAnnotation]: releaseVersion, ...given?.annotations } };
    this.send({
      $case: 'hello',
      value: {
        nodeName: this.nodeName,
        processId: 'p1',
        protocolVersion: 1,
        agentVersion: '0.1.0',
        state: { hashes: {} },
        node: Buffer.from(JSON.stringify({ spec: {}, status: {}, ...node, metadata })),
        ...overrides,
      },
    });
  }

  send(message: ToServer): void {
    if (message.$case !== 'sectionApplied') this.#session.write({ message });
    else {
      this.#parts.confirm(message.value);
      this.#sendProgress();
    }
  }

  podStatus(pod: { readonly namespace: string; readonly name: string; readonly uid: string }, status: object): void {
    this.send({ $case: 'podStatus', value: { ...pod, status: Buffer.from(JSON.stringify(status)), gone: false } });
  }

  /** Resolves when the server has processed all earlier messages. */
  async roundTrip(): Promise<void> {
    this.#ask();
    await until(
      () => this.received.some(({ $case, value }) => $case === 'heartbeatAck' && value.sequence === this.#awaited),
      () => this.#change(),
    );
    this.#awaited = undefined;
  }

  /** Sends heartbeats from now on, as a real agent does. */
  keepAlive(): void {
    this.#beating = realWorld.timers.every(250, () => {
      if (!this.#isOver) this.send({ $case: 'heartbeat', value: { sequence: ++this.#sequence } });
    });
  }

  /** Opens the stream that it is asked for next, sends `text` and ends it. */
  async answerLogs(text: string): Promise<void> {
    const { serverAddress = '', tunnelId } = await this.next('openTunnel');
    const client = await upgradeConnection(
      this.identity as NodeIdentity,
      serverAddress,
      `/berth/v1/streams/${tunnelId}`,
    );
    const success = Buffer.from('{"status":"Success"}');
    void client?.send(channel.status, success);
    void client?.send(channel.output, Buffer.from(text));
    void client?.send(channel.status, success);
    client?.end();
  }

  /** Stops reading, so that the server notices a slow agent. */
  pause(): void {
    this.#session.pause();
  }

  resume(): void {
    this.#session.resume();
  }

  /** The next unread message of a kind; other messages are skipped. */
  async next<Case extends FromServer['$case']>(
    kind: Case,
    matches: (value: Of<Case>) => boolean = () => true,
  ): Promise<Of<Case>> {
    const attempt = (): FromServer | undefined => {
      while (this.#read < this.received.length) {
        const message = this.received[this.#read++];
        if (message?.$case === kind && matches(message.value as Of<Case>)) return message;
      }
      if (this.#isOver) throw new Error(`the session ended before ${kind}: ${this.#error?.message}`);
      return undefined;
    };
    const what = `the agent receives ${kind}`;
    const found = await poll<FromServer | undefined>({
      what,
      attempt,
      condition: Boolean,
      pause: () => this.#change(),
    });
    return found?.value as Of<Case>;
  }

  /** How the session ended. */
  async end(): Promise<ServiceError | undefined> {
    await until(
      () => this.#isOver,
      () => this.#change(),
    );
    return this.#error;
  }

  onEnd(listener: () => void): void {
    this.#session.on('status', listener);
  }

  leave(): void {
    this.#session.end();
  }

  [Symbol.dispose](): void {
    this.#beating?.[Symbol.dispose]();
    this.#session.cancel();
    this.client.close();
  }

  #take(message: Payload): void {
    if (message.$case === 'sectionChange') this.#state.change(message.value);
    else if (message.$case === 'stateComplete') {
      this.#state.complete(message.value);
      for (const [name, content] of this.#state.takeComplete()) this.#takeSection(name, content);
    } else if (message.$case === 'part') {
      for (const each of this.#parts.take(message.value.data)) this.#take(each);
      this.#sendProgress();
      // A part may replace the acknowledgement, and more state may follow it.
      if (this.#awaited !== undefined) this.#ask();
    } else {
      this.received.push(message);
      if (message.$case === 'synced') this.#sendProgress();
    }
  }

  #takeSection(name: string, content: SectionContent): void {
    if (name === networkSection.name) {
      const table = tableOfEntries(content.version, content.entries);
      const services = table.services.map((service) => withBalancerIps(service, table.routes));
      this.received.push({ $case: 'network', value: { ...table, services } });
    } else this.received.push({ $case: 'section', value: sectionUpdate(name, this.#sections.get(name), content) });
    this.#sections.set(name, content);
  }

  #sendProgress(): void {
    if (this.#session.writable)
      this.send({ $case: 'heartbeat', value: { sequence: 0, progress: this.#parts.progress() } });
  }

  #ask(): void {
    this.#awaited = ++this.#sequence;
    this.send({ $case: 'heartbeat', value: { sequence: this.#awaited } });
  }

  #change(): Promise<void> {
    return new Promise((resolve) => this.#waiters.add(resolve));
  }

  #wake(): void {
    for (const waiter of this.#waiters) waiter();
    this.#waiters.clear();
  }
}

export function objectOf<T = Record<string, unknown>>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString()) as T;
}
