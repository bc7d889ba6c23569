import type { Socket } from 'node:dgram';
import { isIPv4 } from 'node:net';
import { commandNamePattern, interfaceNamePattern, type PoolAddress, type SectionEntries } from '@berth/api';
import type { AgentNetworkStatus } from '@berth/api/overlay';
import { onSharedTick, RetryLoop, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { FirewallOpenings } from '../network/firewall-openings.ts';
import { hostAddresses } from '../network/host-addresses.ts';
import { bridgeName } from '../network/interface-names.ts';
import type { NetworkChanges } from '../network/network-checks.ts';
import type { KernelTables, NftTool } from '../network/nft-tool.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from '../network/ruleset.ts';
import { bindUdp } from '../network/udp-socket.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { AddressAnnouncer, type Announcement, commandDirectory } from './address-announcer.ts';
import { AddressElection, type Claim, heartbeatMs } from './address-election.ts';
import { LinkCheck } from './link-check.ts';
import {
  addAddresses,
  type DeviceAddress,
  deleteAddresses,
  heartbeatPort,
  listPoolAddresses,
  poolOpenings,
  poolRuleset,
  poolTableName,
} from './pool-kernel.ts';

/** Addresses are renewed once a second. */
const renewalTicks = 1000 / heartbeatMs;
/** So many claims fit into one unfragmented datagram. */
const claimsPerDatagram = 32;

export interface PoolAddressesOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  readonly nodeIp: string;
  /** Replaces the directory of the pools' commands. */
  readonly commandDirectory?: string;
  /** Whether the entries come from the disk, and may be days old. */
  readonly isOffline?: () => boolean;
  readonly world: World;
  readonly log: Log;
}

/** An address for which this node is a candidate. */
type ServedAddress = DeviceAddress & Announcement & Pick<PoolAddress, 'candidates' | 'pool'>;

/** Holds and announces the load balancer addresses that this node wins among their candidates. */
export class PoolAddresses implements AsyncDisposable {
  readonly #options: PoolAddressesOptions;
  readonly #election: AddressElection;
  readonly #announcer: AddressAnnouncer;
  readonly #firewall: FirewallOpenings;
  readonly #link: LinkCheck;
  readonly #loop: RetryLoop;
  #entries: SectionEntries<PoolAddress> = new Map();
  #isConfigured = true;
  #served = new Map<string, ServedAddress>();
  #problems: readonly string[] = [];
  /** The addresses that this process has added. */
  #added = new Map<string, DeviceAddress>();
  readonly #unannounced = new Set<string>();
  readonly #outbox = new Map<string, Claim[]>();
  #ruleset: Ruleset | 'unknown' | 'none' = 'unknown';
  #socket: Socket | undefined;
  #timer: Disposable | undefined;
  #ticks = 0;

  constructor(options: PoolAddressesOptions) {
    const { commands, scope, world, log } = options;
    this.#options = options;
    this.#firewall = new FirewallOpenings(commands, poolOpenings(scope), { world, log });
    this.#link = new LinkCheck(commands);
    this.#announcer = new AddressAnnouncer({ commandDirectory, ...options, nodeName: scope.nodeName });
    this.#loop = new RetryLoop('poolAddresses', () => this.#reconcile(), { world, log, defers: true });
    this.#election = new AddressElection(scope.nodeName, {
      send: (to, claim) => this.#outbox.set(to, [...(this.#outbox.get(to) ?? []), claim]),
      announce: (address) => {
        this.#unannounced.add(address);
        this.#loop.request();
      },
      release: (address) => {
        this.#announcer.cancel(address);
        this.#loop.request();
      },
    });
  }

  /** The addresses stay until they expire, by which time another candidate has taken them. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    this.#stopHeartbeats();
    this.#announcer[Symbol.dispose]();
    await this.#firewall[Symbol.asyncDispose]();
  }

  configure(entries: SectionEntries<PoolAddress>): void {
    this.#entries = new Map([...entries].filter(([address, entry]) => isValid(address, entry)));
    this.#isConfigured = false;
    this.#loop.request();
  }

  /** Restores what other programs have removed, and picks up changes of the machine. Call every few seconds. */
  verify(tables: KernelTables, changes: NetworkChanges): void {
    if (this.#entries.size === 0) return;
    if (!tables.has(poolTableName(this.#options.scope))) this.#ruleset = 'unknown';
    // The other addresses are renewed every second.
    const mayLackAddress = changes.has('routing') && [...this.#added.values()].some(({ isPermanent }) => isPermanent);
    if (this.#ruleset === 'unknown' || this.#problems.length > 0 || mayLackAddress) this.configure(this.#entries);
  }

  restoreFirewall(): void {
    this.#firewall.restore();
  }

  status(): Pick<AgentNetworkStatus, 'addresses' | 'problems'> {
    return {
      addresses: [...this.#added.keys()].map((address) => ({ address, pool: this.#served.get(address)?.pool ?? '' })),
      problems: [
        ...this.#problems,
        ...this.#announcer.problems(),
        ...this.#link.problems(),
        this.#loop.status.problem ?? [],
      ].flat(),
    };
  }

  get #isOffline(): boolean {
    return this.#options.isOffline?.() === true;
  }

  async #reconcile(): Promise<void> {
    const { commands, scope, log } = this.#options;
    if (!this.#isConfigured) {
      this.#isConfigured = true;
      await this.#applyEntries(this.#entries).catch((error: unknown) => {
        this.#isConfigured = false;
        throw error;
      });
    }
    const won = this.#election.held().flatMap((address) => this.#served.get(address) ?? []);
    const unused = this.#link.unused(this.#isOffline ? won : []);
    const held = this.#isOffline ? unused : won;
    const before = this.#added;
    const lost = [...before.values()].filter(
      (old) => !held.some(({ address, device }) => address === old.address && device === old.device),
    );
    this.#added = new Map(held.map((served) => [served.address, served]));
    await deleteAddresses(commands, lost);
    await addAddresses(commands, scope.clusterId, held);
    for (const { address } of lost) log.info({ address }, 'released a load balancer address');
    for (const served of held) {
      const { address, device } = served;
      const isNew = before.get(address)?.device !== device;
      if (isNew) log.info({ address, device }, 'took a load balancer address');
      const isDue = this.#unannounced.delete(address) || isNew;
      if (isDue && this.#election.held().includes(address)) this.#announcer.announce(served);
    }
  }

  async #applyEntries(entries: SectionEntries<PoolAddress>): Promise<void> {
    const { commands, scope, nodeIp, world, log } = this.#options;
    const [machine, present] = await Promise.all([
      hostAddresses(commands),
      listPoolAddresses(commands, scope.clusterId),
    ]);
    const served = new Map<string, ServedAddress>();
    const problems: string[] = [];
    for (const [address, { candidates, command, pool, interface: named }] of entries) {
      if (!candidates.some(({ name }) => name === scope.nodeName)) continue;
      const device = named ?? machine.interfaceOf(address) ?? machine.deviceOf(nodeIp);
      const isForeign =
        machine.isOwn(address) && !present.some((each) => each.address === address) && !this.#added.has(address);
      if (isForeign)
        problems.push(`cannot hold ${address} of the pool ${pool}: the machine's own configuration has that address`);
      else if (device === undefined || (named !== undefined && !(await hasDevice(commands, named))))
        problems.push(`cannot hold ${address} of the pool ${pool}: the node has no device ${named ?? 'in its subnet'}`);
      else if (command !== undefined && this.#isOffline)
        problems.push(`cannot hold ${address} without a server: the pool's command would take it from any other node`);
      else {
        const isPermanent = candidates.length === 1 && !this.#isOffline;
        served.set(address, { address, device, command, candidates, pool, isPermanent });
      }
    }
    for (const problem of problems) if (!this.#problems.includes(problem)) log.warn({}, problem);
    this.#problems = problems;
    await this.#applyRuleset(entries, served.keys());
    // An earlier process may have left a permanent address. Another agent on this machine may be its only candidate.
    const isStale = ({ address, isPermanent }: DeviceAddress): boolean => {
      const [only, ...others] = entries.get(address)?.candidates ?? [];
      return (
        isPermanent &&
        !this.#added.has(address) &&
        (only === undefined || others.length > 0 || !machine.isOwn(only.address))
      );
    };
    await deleteAddresses(commands, present.filter(isStale));
    const isContested = [...served.values()].some(({ isPermanent }) => !isPermanent);
    if (isContested) await this.#startHeartbeats(machine.isOwn(nodeIp) ? nodeIp : '0.0.0.0');
    this.#served = served;
    this.#election.configure(served, world.clock.wallMs());
    this.#flush();
    this.#firewall.set(isContested ? 'open' : 'closed');
    if (!isContested) this.#stopHeartbeats();
  }

  async #applyRuleset(entries: SectionEntries<PoolAddress>, served: Iterable<string>): Promise<void> {
    const { nft, scope } = this.#options;
    const table = poolTableName(scope);
    const before = this.#ruleset;
    this.#ruleset = 'unknown';
    const candidates = [...entries.values()].flatMap((entry) => entry.candidates.map(({ address }) => address));
    const after = entries.size === 0 ? 'none' : poolRuleset(bridgeName(scope), served, candidates);
    if (after !== 'none')
      await nft.apply(
        typeof before === 'string' ? rulesetReplacement(table, after) : rulesetChange(table, before, after),
      );
    else if (before !== 'none') await nft.deleteTable(table);
    this.#ruleset = after;
  }

  async #startHeartbeats(listenIp: string): Promise<void> {
    const { world } = this.#options;
    this.#socket ??= await bindUdp(listenIp, heartbeatPort, (text, from) => {
      if (from.port !== heartbeatPort) return;
      for (const claim of decodeClaims(text)) this.#election.received(from.address, claim);
      this.#flush();
    });
    this.#timer ??= onSharedTick(world.timers, heartbeatMs, () => {
      this.#election.tick(world.clock.wallMs());
      this.#flush();
      this.#ticks += 1;
      if (this.#ticks % renewalTicks === 0 && this.#election.held().length > 0) this.#loop.request();
    });
  }

  #stopHeartbeats(): void {
    this.#timer?.[Symbol.dispose]();
    this.#socket?.close();
    this.#timer = undefined;
    this.#socket = undefined;
  }

  #flush(): void {
    for (const [to, claims] of this.#outbox)
      for (let start = 0; start < claims.length; start += claimsPerDatagram)
        this.#socket?.send(JSON.stringify(claims.slice(start, start + claimsPerDatagram)), heartbeatPort, to);
    this.#outbox.clear();
  }
}

function hasDevice(commands: HostCommands, name: string): Promise<boolean> {
  return commands.run('ip', ['link', 'show', 'dev', name]).then(
    () => true,
    () => false,
  );
}

/** Checks every value before it can reach a command. */
function isValid(address: string, { candidates, command, interface: device }: PoolAddress): boolean {
  return (
    [address, ...candidates.map((candidate) => candidate.address)].every(isIPv4) &&
    (command === undefined || commandNamePattern.test(command)) &&
    (device === undefined || interfaceNamePattern.test(device))
  );
}

function decodeClaims(text: string): readonly Claim[] {
  try {
    return (JSON.parse(text) as Claim[]).filter(
      ([address, sinceMs]) => typeof address === 'string' && typeof sinceMs === 'number',
    );
  } catch {
    return [];
  }
}
