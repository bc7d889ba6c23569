import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { PoolAddress } from '@berth/api';
import type { OverlayNode, OverlaySettings, PeerStatus } from '@berth/api/overlay';
import { type TemporaryDirectory, temporaryDirectory } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { bridgeName } from '../../src/network/interface-names.ts';
import { type OverlayNames, overlayNames } from '../../src/overlay/overlay-names.ts';
import type { AgentCalls } from './lab-agent.ts';
import { type LabProcess, startInNamespace } from './lab-calls.ts';
import type { PodCalls } from './lab-pod.ts';

export interface LabNode {
  readonly name: string;
  /** Site N is the subnet 10.201.N.0/24 behind the router. */
  readonly site: number;
  readonly address: string;
  readonly podCidr: string;
  readonly gateway: string;
  readonly podIp: string;
  readonly names: OverlayNames;
  readonly dataDir: string;
  readonly pod: PodCalls;
  /** Undefined while the agent is stopped. */
  agent: LabProcess<AgentCalls> | undefined;
  /** The node as the servers describe it. */
  entry: OverlayNode;
}

let labCount = 0;

/**
 * Nodes in network namespaces, each with one pod and the network parts of an agent, and a router between their sites.
 * The router has no routes to pods. The lab publishes what the agents report, as servers do.
 */
export class NamespaceLab implements AsyncDisposable {
  readonly nodes: Map<string, LabNode> = new Map();
  settings: OverlaySettings = { overlay: 'on', relays: [], mayRotateKeys: true };
  readonly #id = `ovl${process.pid}x${labCount++}`;
  readonly #namespaces: string[] = [];
  readonly #processes: Pick<LabProcess<object>, 'kill'>[] = [];
  readonly #sites = new Set<number>();
  #directory: TemporaryDirectory | undefined;
  #published = new WeakMap<object, string>();
  #publishing: NodeJS.Timeout | undefined;

  /** `sites` gives the site of each node by name. */
  async open(sites: Readonly<Record<string, number>>): Promise<void> {
    this.#directory = await temporaryDirectory('overlay');
    await this.#addNamespace('router');
    await this.shell('router', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
    for (const [name, site] of Object.entries(sites)) await this.#addNode(name, site);
    this.#publishing = setInterval(() => void this.publish().catch(() => undefined), 200);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#publishing);
    await Promise.all(this.#processes.map((each) => each.kill()));
    // wireguard-go would keep its namespace alive. It exits when its device is deleted.
    for (const { name, names } of this.nodes.values())
      await this.shell(
        name,
        Object.values(names.devices)
          .map((device) => `ip link delete dev ${device} || true`)
          .join('\n'),
      );
    for (const namespace of this.#namespaces) await promisify(execFile)('ip', ['netns', 'delete', namespace]);
    await this.#directory?.[Symbol.asyncDispose]();
  }

  node(name: string): LabNode {
    const node = this.nodes.get(name);
    if (node === undefined) throw new Error(`the lab has no node ${name}`);
    return node;
  }

  /** Runs a script in the namespace of a node, a client or `router`. */
  async shell(place: string, script: string): Promise<string> {
    return (await promisify(execFile)('ip', ['netns', 'exec', `${this.#id}-${place}`, 'sh', '-ec', script])).stdout;
  }

  /** Replaces the router's rules. `bridge` rules also see traffic within a site. */
  async setRouterRules({
    forward = [],
    nat = [],
    bridge = [],
  }: Partial<Record<'forward' | 'nat' | 'bridge', readonly string[]>>): Promise<void> {
    const chain = (hook: string, rules: readonly string[]) =>
      `chain c-${hook.split(' ')[2]} {\ntype ${hook};\n${rules.join('\n')}\n}`;
    const file = join(this.#directory?.path ?? '', 'router.nft');
    const routed = [chain('filter hook forward priority 0', forward), chain('nat hook postrouting priority 100', nat)];
    const switched = chain('filter hook forward priority 0', bridge);
    await writeFile(
      file,
      `flush ruleset\ntable ip lab {\n${routed.join('\n')}\n}\ntable bridge lab {\n${switched}\n}\n`,
    );
    await this.shell('router', `nft -f ${file}`);
  }

  async startAgent(name: string, env: Readonly<Record<string, string>> = {}): Promise<void> {
    const node = this.node(name);
    const args = [this.#id, name, node.address, node.podCidr, node.dataDir];
    const program = new URL('lab-agent.ts', import.meta.url);
    node.agent = await startInNamespace<AgentCalls>(`${this.#id}-${name}`, program, args, { ...process.env, ...env });
    this.#processes.push(node.agent);
  }

  async killAgent(name: string): Promise<void> {
    const node = this.node(name);
    const { agent } = node;
    node.agent = undefined;
    await agent?.kill();
  }

  /** Stops publishing, as if all servers were down. */
  stopServers(): void {
    clearInterval(this.#publishing);
  }

  async publish(): Promise<void> {
    for (const node of this.nodes.values()) {
      const facts = await node.agent?.calls.facts();
      if (facts !== undefined) node.entry = { ...node.entry, facts };
    }
    const entries = new Map<string, OverlaySettings | OverlayNode>([['settings', this.settings]]);
    if (this.settings.overlay === 'on')
      for (const { name, entry } of this.nodes.values()) entries.set(`node/${name}`, entry);
    const text = JSON.stringify([...entries]);
    for (const { agent } of this.nodes.values()) {
      if (agent === undefined || this.#published.get(agent) === text) continue;
      this.#published.set(agent, text);
      await agent.calls.configure(entries);
    }
  }

  async serve(
    services: readonly agentV1.ServiceEntry[],
    pool: ReadonlyMap<string, PoolAddress> = new Map(),
  ): Promise<void> {
    await Promise.all([...this.nodes.values()].map(({ agent }) => agent?.calls.serve(services, pool)));
  }

  async peerStatus(from: string, to: string): Promise<PeerStatus | undefined> {
    return (await this.node(from).agent?.calls.status())?.peers.find(({ node }) => node === to);
  }

  /** The paths in both directions, such as `relay b1`. A path that does not answer has a question mark. */
  paths(a: string, b: string): Promise<readonly string[]> {
    const describe = async (from: string, to: string): Promise<string> => {
      const { path, relay, reachable } = (await this.peerStatus(from, to)) ?? {};
      return `${path}${relay === undefined ? '' : ` ${relay}`}${reachable === false ? '?' : ''}`;
    };
    return Promise.all([describe(a, b), describe(b, a)]);
  }

  /** A machine in a site that is not a node. It runs the pods' program. */
  async addClient(name: string, site: number, host: number): Promise<PodCalls> {
    await this.#connect(name, site, `10.201.${site}.${host}`);
    return await this.startProgram(name);
  }

  /** Runs the pods' program in the namespace of a node or client. */
  async startProgram(place: string): Promise<PodCalls> {
    const started = await startInNamespace<PodCalls>(`${this.#id}-${place}`, new URL('lab-pod.ts', import.meta.url));
    this.#processes.push(started);
    return started.calls;
  }

  async #addNamespace(place: string): Promise<void> {
    await promisify(execFile)('ip', ['netns', 'add', `${this.#id}-${place}`]);
    this.#namespaces.push(`${this.#id}-${place}`);
    await this.shell(place, 'ip link set lo up');
  }

  async #connect(name: string, site: number, address: string): Promise<void> {
    await this.#addNamespace(name);
    const newSite = `ip link add name site${site} up type bridge; ip address add 10.201.${site}.1/24 dev site${site}`;
    const wire = `ip link add name to-${name} master site${site} up type veth peer name eth0 netns ${this.#id}-${name}`;
    await this.shell('router', this.#sites.has(site) ? wire : `${newSite}; ${wire}`);
    this.#sites.add(site);
    await this.shell(
      name,
      `ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via 10.201.${site}.1`,
    );
  }

  async #addNode(name: string, site: number): Promise<void> {
    const number = this.nodes.size + 1;
    const [address, gateway, podIp] = [`10.201.${site}.${10 + number}`, `10.244.${number}.1`, `10.244.${number}.2`];
    const podCidr = `10.244.${number}.0/24`;
    const scope = { clusterId: this.#id, nodeName: name };
    const bridge = bridgeName(scope);
    await this.#connect(name, site, address);
    await this.#addNamespace(`${name}-pod`);
    await this.shell(
      name,
      `ip link add name ${bridge} type bridge
      ip link add name pod master ${bridge} up type veth peer name eth0 netns ${this.#id}-${name}-pod`,
    );
    await this.shell(
      `${name}-pod`,
      `ip address add ${podIp}/32 dev eth0; ip link set eth0 up
      ip route add default via ${gateway} dev eth0 onlink`,
    );
    // The plain routes of a cluster without the overlay.
    for (const other of [...this.nodes.values()].filter((node) => node.site === site)) {
      await this.shell(name, `ip route add ${other.podCidr} via ${other.address}`);
      await this.shell(other.name, `ip route add ${podCidr} via ${address}`);
    }
    const dataDir = join(this.#directory?.path ?? '', name);
    await mkdir(dataDir);
    const entry: OverlayNode = { name, zone: `site-${site}`, family: 'IPv4', address, podCidr };
    const pod = await this.startProgram(`${name}-pod`);
    const names = overlayNames(scope);
    this.nodes.set(name, {
      name,
      site,
      address,
      podCidr,
      gateway,
      podIp,
      names,
      dataDir,
      pod,
      agent: undefined,
      entry,
    });
  }
}
