import { EventEmitter } from 'node:events';
import type { SectionContent } from '@berth/api';
import { type ObjectCache, openObjectCache } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { agentV1, type RpcNetwork } from '@berth/wire';
import { VirtualWorld } from '@berth/world';
import { connectivityState } from '@grpc/grpc-js';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { type HollowNodeOptions, openHollowNode } from '../../../../test/support/node-agent/hollow-node.ts';
import { ReceivedState } from '../../../node-agent/src/session/received-state.ts';
import { AgentGateway } from '../../src/gateway/agent-gateway.ts';
import { assignCaller } from '../../src/gateway/rpc-caller.ts';
import type { OpenSectionProvider } from '../../src/sections/section-provider.ts';

const stepMs = 10;
const servers = [{ name: 's', apiAddress: 'model:1', gatewayAddress: 'model:2' }];

interface Connection {
  readonly nodeName: string;
  readonly client: EventEmitter;
  readonly queue: { readonly bytes: Uint8Array; left: number }[];
  close(): void;
}

type Counts = Record<'sessions' | 'bytes' | 'messages' | 'responses' | 'largestBytes' | 'queuedBytesMax', number>;

const noCounts = (): Counts => ({
  sessions: 0,
  bytes: 0,
  messages: 0,
  responses: 0,
  largestBytes: 0,
  queuedBytesMax: 0,
});

/** A real gateway and real session clients on virtual time. The encoded messages to the agents share one link equally. */
export class VirtualGateway {
  readonly world: VirtualWorld = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  readonly store: ReturnType<typeof memoryStore> = memoryStore(this.world);
  readonly cache: ObjectCache = openObjectCache({ store: this.store, world: this.world });
  readonly gateway: AgentGateway;
  readonly synced: Set<string> = new Set();
  /** The details of the errors with which the gateway has ended sessions. */
  readonly errors: string[] = [];
  readonly #connections = new Set<Connection>();
  readonly #busy = new Set<Connection>();
  #queuedBytes = 0;
  mbitPerSecond: number = Number.POSITIVE_INFINITY;
  /** The time until the gateway reads an agent's message. */
  readDelayMs: () => number = () => 1;
  counts: Counts = noCounts();
  /** Can change what an agent sends. */
  intercept: ((nodeName: string, message: NonNullable<agentV1.AgentMessage['message']>) => void) | undefined;

  constructor(sections: readonly OpenSectionProvider[] = []) {
    const { cache, store, world } = this;
    this.gateway = new AgentGateway({
      ...{ cache, store, world, sections, serverName: 's', clusterDomain: 'c' },
      log: pino({ level: 'silent' }),
      registry: { modify: async () => undefined } as never,
      metrics: new Registry(),
      recordEvent: () => undefined,
      servers: () => servers,
      authorities: () => '',
    });
    world.timers.every(stepMs, () => this.#transmit());
  }

  /** `path` is `RESOURCE/NAME` or `RESOURCE/NAMESPACE/NAME`. Without an object, it is deleted. */
  async put(path: string, object?: { readonly metadata?: object; readonly [field: string]: unknown }): Promise<void> {
    const [name, namespace] = path.split('/').slice(1).reverse();
    const key = `/registry/${path}`;
    const value = Buffer.from(
      JSON.stringify({ ...object, metadata: { name, namespace, uid: path, ...object?.metadata } }),
    );
    await this.store.txn({
      compare: [],
      success: [object ? { kind: 'put', key, value } : { kind: 'delete', from: key }],
    });
  }

  putNode(at: number): Promise<void> {
    const status = { addresses: [{ type: 'InternalIP', address: `10.0.${at >> 8}.${at & 255}` }] };
    return this.put(`nodes/n${at}`, { spec: { podCIDR: `10.${128 + (at >> 8)}.${at & 255}.0/24` }, status });
  }

  /** `step` changes the first endpoint. */
  async putService(
    at: number,
    { endpointCount = 30, step = 0 }: { endpointCount?: number; step?: number } = {},
  ): Promise<void> {
    const spec = { clusterIP: `10.96.${at >> 8}.${at & 255}`, ports: [{ port: 80 }] };
    if (step === 0) await this.put(`services/d/s${at}`, { spec });
    const endpoints = Array.from({ length: endpointCount }, (_, index) => {
      const node = at + index * 167;
      const address = `10.${(node >> 8) & 255}.${node & 255}.${(index || step) % 250}`;
      return { addresses: [address], nodeName: `n${node}`, zone: `dc-${node % 24}` };
    });
    const metadata = { labels: { 'kubernetes.io/service-name': `s${at}` } };
    const slice = { metadata, addressType: 'IPv4', ports: [{ port: 8080 }], endpoints };
    await this.put(`endpointslices.discovery.k8s.io/d/s${at}`, slice);
  }

  /** Adds as many nodes as Services. */
  async populate(count: number): Promise<this> {
    for (let at = 0; at < count; at++) await Promise.all([this.putNode(at), this.putService(at)]);
    await this.world.runFor(100);
    return this;
  }

  startAgent(nodeName: string, options: Partial<HollowNodeOptions> = {}, sections: readonly string[] = []): void {
    void openHollowNode({
      identity: { nodeName, servers } as never,
      capacity: {},
      network: { metadata: {}, address: '10.0.0.1', sections, reports: {} },
      rpc: this.rpcOf(nodeName),
      world: this.world,
      onRemoved: () => undefined,
      ...options,
      onMessage: (payload) => {
        if (payload.$case === 'synced') this.synced.add(nodeName);
        options.onMessage?.(payload);
      },
    });
  }

  /** Starts an agent that reads the entries, and returns every complete version that it gets of one section. */
  observe(nodeName: string, section = 'network'): readonly SectionContent[] {
    const [state, versions] = [new ReceivedState(), [] as SectionContent[]];
    const onMessage = (): void => void versions.push(...[state.takeComplete().get(section) ?? []].flat());
    this.startAgent(nodeName, { state, onMessage }, [section]);
    return versions;
  }

  untilSynced(count: number, limitMs = 120_000): Promise<boolean> {
    return this.world.runUntil(() => this.synced.size === count, limitMs);
  }

  resetCounts(): void {
    this.counts = noCounts();
  }

  cutAll(): void {
    for (const connection of [...this.#connections]) connection.close();
  }

  rpcOf(nodeName: string): RpcNetwork {
    const channel = { getConnectivityState: () => connectivityState.READY };
    const client = { session: () => this.#open(nodeName), close: () => undefined, getChannel: () => channel };
    return { connect: () => client } as never;
  }

  #open(nodeName: string): EventEmitter {
    const travelling: agentV1.AgentMessage[] = [];
    const unread: agentV1.AgentMessage[] = [];
    let isPaused = false;
    const read = (): void => {
      while (!isPaused && !call.cancelled && unread.length > 0) call.emit('data', unread.shift());
    };
    const close = (): void => {
      if (!this.#connections.delete(connection)) return;
      for (const { bytes } of connection.queue.splice(0)) this.#queuedBytes -= bytes.length;
      this.synced.delete(nodeName);
      call.cancelled = true;
      call.emit('close');
      client.emit('end');
    };
    const call = Object.assign(new EventEmitter(), {
      cancelled: false,
      getPeer: () => 'model:3',
      pause() {
        isPaused = true;
      },
      resume() {
        isPaused = false;
        read();
      },
      write: (message: agentV1.ServerMessage) => this.#enqueue(connection, message),
    });
    const write = ({ message }: agentV1.AgentMessage): boolean => {
      if (message !== undefined) this.intercept?.(nodeName, message);
      this.counts.responses += 1;
      travelling.push(agentV1.AgentMessage.decode(agentV1.AgentMessage.encode({ message }).finish()));
      this.world.timers.after(this.readDelayMs(), () => {
        unread.push(...travelling.splice(0, 1));
        read();
      });
      return true;
    };
    const client = Object.assign(new EventEmitter(), { writable: true, cancel: close, write });
    const connection: Connection = { nodeName, client, queue: [], close };
    this.#connections.add(connection);
    this.counts.sessions += 1;
    call.on('error', ({ details }) => this.errors.push(details)).on('error', close);
    assignCaller(call as never, { identity: { kind: 'node', name: nodeName } } as never);
    this.gateway.session(call as never);
    return client;
  }

  #enqueue(connection: Connection, message: agentV1.ServerMessage): boolean {
    const bytes = agentV1.ServerMessage.encode(message).finish();
    const { counts } = this;
    connection.queue.push({ bytes, left: bytes.length });
    this.#busy.add(connection);
    this.#queuedBytes += bytes.length;
    counts.messages += 1;
    counts.bytes += bytes.length;
    counts.largestBytes = Math.max(counts.largestBytes, bytes.length);
    counts.queuedBytesMax = Math.max(counts.queuedBytesMax, this.#queuedBytes);
    return true;
  }

  #transmit(): void {
    const shareBytes = (this.mbitPerSecond * 125 * stepMs) / this.#busy.size;
    for (const connection of [...this.#busy]) {
      const { client, queue } = connection;
      for (let share = shareBytes, head = queue[0]; head !== undefined; head = queue[0]) {
        [share, head.left] = [share - head.left, head.left - share];
        if (head.left > 0) break;
        queue.shift();
        this.#queuedBytes -= head.bytes.length;
        client.emit('data', agentV1.ServerMessage.decode(head.bytes));
      }
      if (queue.length === 0) this.#busy.delete(connection);
    }
  }
}
