import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { policySection } from '../../../packages/api/src/entry/network-policy.ts';
import { type OverlayNode, overlaySection } from '../../../packages/api/src/entry/overlay.ts';
import { parseCidr, type SectionEntries } from '../../../packages/api/src/index.ts';
import { framed, SectionEncoder } from '../../../packages/control-plane/src/sections/section-encoder.ts';
import { ClusterZone } from '../../../packages/node-agent/src/dns/cluster-zone.ts';
import { isClusterNameServer } from '../../../packages/node-agent/src/dns/upstream-servers.ts';
import type { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { ClusterNetwork } from '../../../packages/node-agent/src/network/cluster-network.ts';
import type { NetworkUpdate } from '../../../packages/node-agent/src/network/network-update.ts';
import type { NftTool } from '../../../packages/node-agent/src/network/nft-tool.ts';
import { NodeReach } from '../../../packages/node-agent/src/network/node-reach.ts';
import { offlineSaveIntervalMs, SavedState } from '../../../packages/node-agent/src/offline/saved-state.ts';
import { type KernelPlan, kernelPlan } from '../../../packages/node-agent/src/overlay/kernel-plan.ts';
import { overlayNames } from '../../../packages/node-agent/src/overlay/overlay-names.ts';
import { newOverlayState } from '../../../packages/node-agent/src/overlay/overlay-state.ts';
import { overlayTopology } from '../../../packages/node-agent/src/overlay/overlay-topology.ts';
import type { ObservedContainer } from '../../../packages/node-agent/src/pod-model/observed-container.ts';
import { PolicyEnforcer } from '../../../packages/node-agent/src/policy/policy-enforcer.ts';
import { Checkpoint } from '../../../packages/node-agent/src/session/checkpoint.ts';
import { EndpointDrain } from '../../../packages/node-agent/src/session/endpoint-drain.ts';
import {
  type AssignmentMessage,
  NodeAssignment,
  type NodeAssignmentOptions,
} from '../../../packages/node-agent/src/session/node-assignment.ts';
import { NodeSections } from '../../../packages/node-agent/src/session/node-sections.ts';
import { PartReceiver } from '../../../packages/node-agent/src/session/part-receiver.ts';
import { ReportQueue } from '../../../packages/node-agent/src/session/report-queue.ts';
import { ReturnGrace } from '../../../packages/node-agent/src/session/return-grace.ts';
import { podOf } from '../../../packages/node-agent/test/support/offline-state.ts';
import { FakeWorld } from '../../../packages/testing/src/fake-world.ts';
import { type agentV1, networkSection } from '../../../packages/wire/src/index.ts';

type Entries = Iterable<readonly [string, object]>;

/** The data of a server's parts for one section. */
export interface Message {
  readonly name: string;
  readonly frames: readonly Buffer[];
}

let version = 0;

/** Adds the entries, or replaces those of `before`. */
export function sectionMessage(name: string, entries: Entries, before?: Entries): Message {
  const texts = (all: Entries) => new Map([...all].map(([key, entry]) => [key, JSON.stringify(entry)]));
  const encoder = new SectionEncoder(name);
  const changes = before ? encoder.difference(texts(before), texts(entries)) : encoder.resume(texts(entries));
  const sections = [{ name, version: ++version, directsTraffic: false }];
  return { name, frames: [...changes, framed({ $case: 'stateComplete', value: { sections } })] };
}

const clusterCidr = '10.128.0.0/9';
const podCidr = parseCidr(clusterCidr);
const pod = podOf('ReplicaSet');
const log = silentLog;

/** A host on one link with all nodes. It runs no program, and its interface does not exist. */
function fakeCommands(filePrefix: string, nodeIp: string): HostCommands {
  const routes: string[] = [];
  const run = async (program: string, args: readonly string[], input = ''): Promise<string> => {
    if (program !== 'ip') return '';
    if (args.includes('address'))
      return JSON.stringify([{ ifname: 'berth-bench-none', addr_info: [{ local: nodeIp, prefixlen: 16 }] }]);
    for (const [, dst, gateway] of input.matchAll(/route replace (\S+) via (\S+)/g))
      routes.push(JSON.stringify({ dst, gateway }));
    return `[${routes.join()}]`;
  };
  return { filePrefix, run } as HostCommands;
}

/** The parts of an agent with `--offline-start` that work on the network table, the policies and the overlay. */
export class BenchedAgent implements AsyncDisposable {
  readonly #stack = new AsyncDisposableStack();
  readonly #world = new FakeWorld();
  readonly #node: agentV1.NodeRoute;
  readonly #podIp: string;
  readonly #reach: NodeReach;
  readonly #network: ClusterNetwork;
  readonly #policies: PolicyEnforcer;
  readonly #checkpoint: Checkpoint;
  readonly #assignment: NodeAssignment;
  readonly #zone = new ClusterZone('cluster.local', { services: [] });
  readonly #keys = newOverlayState(0, false).keys;
  #applied = Promise.withResolvers<void>();
  #plan: KernelPlan | undefined;

  private constructor(node: agentV1.NodeRoute, podIp: string) {
    const [stack, world, { nodeName, nodeIp }] = [this.#stack, this.#world, node];
    const runtimeDir = stack.use(mkdtempDisposableSync(join(tmpdir(), 'berth-agent-table-'))).path;
    const scope = { clusterId: 'bench', nodeName };
    const apply = async (lines: readonly string[]) => void Buffer.from(lines.join('\n'));
    const nft = { apply, tables: async () => new Set() } as unknown as NftTool;
    const host = { commands: fakeCommands(runtimeDir, nodeIp), nft, scope, world, log };
    const reports = new ReportQueue(() => undefined);
    const drain = new EndpointDrain({ nodeName, reports, world });
    const sections = new NodeSections({ reports, world, log });
    this.#node = node;
    this.#podIp = podIp;
    this.#reach = new NodeReach(nodeName);
    this.#network = stack.use(
      new ClusterNetwork({
        ...{ ...host, podCidr, serviceCidr: parseCidr('10.96.0.0/16'), reach: this.#reach },
        onApplied: (table) => {
          drain.applied(table);
          this.#applied.resolve();
        },
        onTable: (table) => this.#zone.update(table),
        onSharing: () => undefined,
      }),
    );
    const identity = { role: 'sandbox', uid: 'u1', namespace: 'default', podIp };
    const sandbox = { id: 'a'.repeat(64), identity, state: { kind: 'running' } } as ObservedContainer;
    this.#policies = stack.use(new PolicyEnforcer({ ...host, runtimeDir, containers: () => [sandbox] }));
    sections.subscribe(policySection, (entries) => this.#policies.update(entries));
    sections.subscribe(overlaySection, (entries) => this.#planOverlay(entries));
    this.#checkpoint = new Checkpoint(runtimeDir);
    const disk = { read: async () => undefined, write: async () => undefined, erase: async () => undefined };
    const offline = { disk, scope, durationMs: 3_600_000, hasContact: () => true, onSaved: () => undefined };
    const saved = stack.use(new SavedState({ ...offline, world, log }, undefined));
    const checkpoint = saved.following(this.#checkpoint);
    saved.replace();
    saved.update('u1', { address: podIp });
    checkpoint.put('node', 'self', Buffer.from('{}'));
    checkpoint.put('pods', 'u1', Buffer.from(JSON.stringify(pod)));
    const grace = new ReturnGrace({ nodeName, timers: world.timers, onTable: (table) => this.#network.offer(table) });
    const onNetwork = (table: NetworkUpdate): void => grace.take(table);
    const options: Partial<NodeAssignmentOptions> = { checkpoint, sections, log, onNetwork };
    this.#assignment = new NodeAssignment(options as NodeAssignmentOptions);
  }

  static async open(node: agentV1.NodeRoute, podIp: string): Promise<BenchedAgent> {
    const agent = new BenchedAgent(node, podIp);
    await agent.#policies.open(parseCidr(node.podCidr));
    return agent;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  /** Resolves when the rules, the DNS zone and the checkpoint have the change. */
  async receive(message: Message): Promise<void> {
    const receiver = new PartReceiver();
    this.#applied = Promise.withResolvers();
    for (const frame of message.frames)
      for (const each of receiver.take(frame)) this.#assignment.take(each as AssignmentMessage);
    if (message.name === networkSection.name) await this.#tableApplied();
    await setImmediate();
    await this.#checkpoint.idle();
  }

  /** As at the start of a session, the next checkpoint is written whole. */
  reconnect(): void {
    this.#assignment[Symbol.dispose]();
  }

  async podChanged(ready: 'True' | 'False'): Promise<void> {
    this.#applied = Promise.withResolvers();
    const conditions = [{ type: 'Ready', status: ready }];
    this.#reach.podChanged(pod, { phase: 'Pending', podIP: this.#podIp, conditions });
    await this.#tableApplied();
    await setImmediate();
  }

  saveOfflineState(): Promise<void> {
    return this.#world.advance(offlineSaveIntervalMs + 2000);
  }

  async #tableApplied(): Promise<void> {
    await this.#applied.promise;
    const zone = this.#zone;
    zone.reach = this.#reach.current;
    isClusterNameServer('192.0.2.53', this.#network.current?.routes ?? [], zone);
    if (zone.find('service-0.team-0.svc.cluster.local.') === undefined) throw new Error('the zone lacks a Service');
  }

  /** Only the computations of the overlay, because `Overlay` would send probes. */
  #planOverlay(entries: SectionEntries<unknown>): void {
    const { nodeName } = this.#node;
    const nodes = [...entries.values()] as OverlayNode[];
    const topology = overlayTopology({ nodeName, nodes, relays: [], clusterCidr: podCidr });
    if (topology === undefined) throw new Error('the overlay lacks the node');
    const plan = kernelPlan({
      ...{ names: overlayNames({ clusterId: 'bench', nodeName }), bridge: 'bridge', clusterCidr, topology },
      ...{ underlayMtu: 1500, ownsAddress: true, keys: this.#keys, relaySlots: [], plainPeers: new Set() },
      choiceOf: () => ({ path: 'wireguard' }),
      publicEndpointOf: () => undefined,
    });
    if (!isDeepStrictEqual(plan, this.#plan)) this.#plan = plan;
  }
}
