import assert from 'node:assert';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { parseCidr } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import type { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ClusterNetwork } from '../../src/network/cluster-network.ts';
import type { NetworkUpdate } from '../../src/network/network-update.ts';
import type { NftTool } from '../../src/network/nft-tool.ts';
import { NodeReach } from '../../src/network/node-reach.ts';
import { EndpointDrain } from '../../src/session/endpoint-drain.ts';
import { ReturnGrace } from '../../src/session/return-grace.ts';

/** One table of nftables, which follows the commands of `rulesetChange`. */
export class ModelledTable {
  readonly sets: Map<string, { kind: 'map' | 'set'; declaration: string; elements: Map<string, string> }> = new Map();
  readonly chains: Map<string, { hook?: string; rules: string[] }> = new Map();

  apply(commands: readonly string[]): void {
    const { chains, sets } = this;
    for (const command of commands) {
      const [verb, kind, , , name = '', ...words] = command.split(' ');
      const body = words.slice(1, -1).join(' ');
      if (kind === 'table') for (const each of [sets, chains]) each.clear();
      else if (kind === 'element') this.#changeElements(verb === 'add', name, body);
      else if (verb === 'delete') assert((kind === 'chain' ? chains : sets).delete(name), command);
      else if (verb === 'flush') assert(chains.get(name)?.rules.splice(0), command);
      else if (kind === 'rule') assert(chains.get(name)?.rules.push(words.join(' ')), command);
      else if (kind === 'chain') chains.set(name, chains.get(name) ?? { ...(body && { hook: body }), rules: [] });
      else sets.set(name, sets.get(name) ?? { kind: kind as 'map', declaration: body, elements: new Map() });
    }
  }

  #changeElements(adds: boolean, name: string, body: string): void {
    const { elements } = this.sets.get(name) ?? assert.fail(`there is no set ${name}`);
    for (const [key = '', value = ''] of body.split(', ').map((element) => element.split(' : '))) {
      assert(elements.delete(key) !== adds, `${name} ${key}`);
      if (adds) elements.set(key, value);
    }
  }
}

/** The network of the agent of node `n0`, on a machine whose programs are replaced. */
export class ModelledHost implements Disposable {
  readonly world: FakeWorld = new FakeWorld();
  readonly kernel: ModelledTable = new ModelledTable();
  readonly reach: NodeReach = new NodeReach('n0');
  readonly zone: ClusterZone = new ClusterZone('cluster.local', { services: [] });
  readonly drain: EndpointDrain;
  readonly network: ClusterNetwork;
  /** Each started program, with its arguments and its input. */
  readonly started: string[] = [];
  ownAddresses: readonly string[] = ['192.0.2.1'];
  /** What `conntrack -L` prints. */
  flows = '';
  /** Runs before each transaction, and may reject it. */
  onNft: (commands: readonly string[]) => unknown = () => undefined;
  nftVersion = 'nftables v1.0.6 (Lester Gooch #5)';
  confirmed = 0;
  readonly #directory = mkdtempDisposableSync(join(tmpdir(), 'berth-host-'));
  readonly #grace: ReturnGrace;
  #onConfirmed = (): void => undefined;

  constructor() {
    const { reach, world } = this;
    const apply = async (commands: readonly string[]): Promise<void> => {
      if (commands.length === 0) return;
      this.started.push(`nft ${commands.join('\n')}`);
      await this.onNft(commands);
      this.kernel.apply(commands);
    };
    const run: HostCommands['run'] = async (program, args, input = '') => {
      if (program === 'nft') return this.nftVersion;
      const text = args[0] === '--load-file' ? readFileSync(args[1] ?? '', 'utf8') : input;
      this.started.push([program, ...args, text].join(' '));
      if (program === 'conntrack') return this.flows;
      const addr_info = this.ownAddresses.map((local) => ({ local, prefixlen: 24 }));
      return JSON.stringify(args.includes('address') ? [{ ifname: 'berth-test-none', addr_info }] : []);
    };
    this.drain = new EndpointDrain({ nodeName: 'n0', reports: { barrier: () => undefined }, world });
    this.network = new ClusterNetwork({
      ...{ reach, world, log: silentLog, scope: { clusterId: 'c', nodeName: 'n0' } },
      ...{ podCidr: parseCidr('10.244.0.0/16'), serviceCidr: parseCidr('10.96.0.0/16') },
      commands: { filePrefix: this.#directory.path, run } as HostCommands,
      nft: { apply } as NftTool,
      onTable: (table) => this.zone.update(table),
      onApplied: (table) => {
        this.drain.applied(table);
        this.confirmed = table.version;
        this.#onConfirmed();
      },
      onSharing: () => undefined,
    });
    this.#grace = new ReturnGrace({
      nodeName: 'n0',
      timers: world.timers,
      onTable: (each) => this.network.offer(each),
    });
  }

  [Symbol.dispose](): void {
    this.network[Symbol.dispose]();
    this.#directory.remove();
  }

  offer(update: NetworkUpdate): void {
    this.#grace.take(update);
  }

  /** Resolves when the update is confirmed. */
  async apply(update: NetworkUpdate): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onConfirmed = () => void (this.confirmed === update.version && resolve());
      this.offer(update);
    });
    await setImmediate();
  }
}
