import type { Pod } from '@berth/api';
import type { World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod/container-identity.ts';
import type { ObservedContainer } from '../pod/observed-container.ts';
import { type AddressReservation, type EventSink, type PodNetwork, PodStepError } from '../pod/pod-ports.ts';
import { AddressPool, gatewayOf } from './address-pool.ts';
import { returnWires, wiresInPlace } from './bridge-wires.ts';
import { closedTables } from './closed-tables.ts';
import { joinFirewalld } from './firewalld.ts';
import { allowForwarding, isForwardingLost } from './forward-rules.ts';
import { hostPortsOf, parseHostPorts, takenHostPort } from './host-ports.ts';
import { bridgeName, wireName } from './interface-names.ts';
import { type Cidr, formatCidr } from './ipv4.ts';
import { machineMtu } from './machine-mtu.ts';
import { keepFromNetworkd } from './networkd.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import { ensureBridge } from './node-bridge.ts';
import { NodeTable } from './node-table.ts';
import { wirePod } from './pod-wiring.ts';

/** A node without a range cannot have pods; so long one waits for the other. */
const rangeLimitMs = 10_000;

export interface MachinePodNetworkOptions {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly world: World;
  readonly log: Log;
  readonly scope: NodeScope;
  /** Addresses at which host ports are open; empty = all of the machine. */
  readonly hostPortIps: () => readonly string[];
  readonly events: EventSink;
  /** Containers of this node that exist now. */
  readonly containers: () => readonly ObservedContainer[];
}

/** Pod network of a real machine: the node's bridge, an address and a wire for every sandbox, host ports. */
export class MachinePodNetwork implements PodNetwork {
  readonly #options: MachinePodNetworkOptions;
  readonly #bridge: string;
  readonly #nodeTable: NodeTable;
  readonly #ready = Promise.withResolvers<void>();
  #range: Cidr | undefined;
  #pool: AddressPool | undefined;
  #mtu = 1500;
  #joining: Promise<void> | undefined;
  /** Names of wires: those that were there before this process are asked for once, from then on we know what we have wired. */
  #wired = new Set<string>();

  constructor(options: MachinePodNetworkOptions) {
    this.#options = options;
    this.#bridge = bridgeName(options.scope);
    const { commands, nft, scope, hostPortIps: nodeIps, containers: sandboxes } = options;
    this.#nodeTable = new NodeTable({ commands, nft, scope, nodeIps, sandboxes });
  }

  /** Address of the bridge; empty until the node has a range. */
  get gateway(): string {
    return this.#range === undefined ? '' : gatewayOf(this.#range);
  }

  /** The node has got its range, which never changes while the node exists. Rejects when the kernel refuses; call again then. */
  async open(range: Cidr): Promise<void> {
    const { commands, containers } = this.#options;
    await this.#tellNetworkd();
    await ensureBridge(commands, this.#bridge, range);
    await this.#openFirewalls();
    await this.#tellClosedTables();
    await this.#nodeTable.renew();
    this.#mtu = await machineMtu();
    this.#wired = await wiresInPlace(commands, this.#bridge);
    this.#range = range;
    this.#pool = new AddressPool(range, () =>
      containers().flatMap(({ identity }) => (identity.role === 'sandbox' ? [identity.podIp] : [])),
    );
    this.#ready.resolve();
  }

  async reserve(_uid: string): Promise<AddressReservation> {
    await this.#opened();
    const pool = this.#pool;
    const podIp = pool?.reserve();
    if (pool === undefined || podIp === undefined) {
      const range = this.#range === undefined ? '' : formatCidr(this.#range);
      throw new PodStepError('FailedCreatePodSandBox', `no address is free in this node's range ${range}`);
    }
    return { podIp, [Symbol.dispose]: () => pool.release(podIp) };
  }

  /** Never rejects for a sandbox that an agent before has wired: that would end a pod with which nothing is wrong. */
  async attach(
    pod: Pod,
    sandbox: { readonly id: string; readonly pid: number; readonly podIp: string },
  ): Promise<void> {
    await this.#ready.promise;
    const { commands, world } = this.#options;
    const name = wireName(sandbox.id);
    if (this.#wired.has(name)) return;
    if (this.#nodeTable.isStale) await this.#nodeTable.apply();
    this.#tellTakenPort(pod, sandbox.podIp);
    const { gateway } = this;
    const { id: sandboxId, pid, podIp } = sandbox;
    const wire = { sandboxId, pid, podIp, gateway, bridge: this.#bridge, mtu: this.#mtu, sysctls: networkSysctls(pod) };
    await wirePod(commands, world, wire);
    this.#wired.add(name);
  }

  /** The scheduler places no two such pods on a node; one that names its node itself is not asked. */
  #tellTakenPort(pod: Pod, podIp: string): void {
    const held = this.#options.containers().flatMap(({ identity, state }) => {
      const isOther = identity.role === 'sandbox' && state.kind === 'running' && identity.podIp !== podIp;
      return isOther ? parseHostPorts(identity.hostPorts) : [];
    });
    const taken = takenHostPort(hostPortsOf(pod), held);
    if (taken === undefined) return;
    const message = `host port ${taken.hostPort}/${taken.protocol} of this node already leads to another pod, which keeps it`;
    this.#options.events.tell(pod, {
      type: 'Warning',
      container: '',
      role: 'container',
      reason: 'HostPortInUse',
      message,
    });
  }

  async #opened(): Promise<void> {
    const late = Promise.withResolvers<never>();
    using _limit = this.#options.world.timers.after(rangeLimitMs, () => {
      late.reject(
        new PodStepError('FailedCreatePodSandBox', 'the node has no range of pod addresses (spec.podCIDR) yet'),
      );
    });
    await Promise.race([this.#ready.promise, late.promise]);
  }

  /** A sandbox may have gone: its wire went with it, and its host ports are closed. */
  containersChanged(): void {
    const alive = new Set(this.#options.containers().map(({ id }) => wireName(id)));
    for (const name of this.#wired) if (!alive.has(name)) this.#wired.delete(name);
    if (this.#nodeTable.isStale) this.applyHostPorts();
  }

  /** The addresses at which host ports are open may have changed. */
  applyHostPorts(): void {
    if (this.#range === undefined) return;
    this.#nodeTable.apply().catch((error: unknown) => {
      this.#options.log.error({ error: messageOf(error) }, 'host ports could not be changed');
    });
  }

  /** Puts back what somebody else has thrown out of the kernel; `tables`: what stands there now. */
  async verify(tables: KernelTables): Promise<void> {
    if (this.#range === undefined) return;
    await this.#nodeTable.verify(tables);
    if (await isForwardingLost(this.#options.commands, this.#bridge)) await this.#openFirewalls();
  }

  /** As `verify`, for the bridge, its wires, and what lets its packets through. */
  async verifyWhole(): Promise<void> {
    if (this.#range === undefined) return;
    const { commands, log } = this.#options;
    await this.#tellNetworkd();
    await ensureBridge(commands, this.#bridge, this.#range);
    const lost = this.#wired.size === 0 ? [] : await returnWires(commands, this.#bridge, this.#wired);
    if (lost.length > 0)
      log.warn({ wires: lost }, 'somebody took wires of pods out of their bridge: they were put back');
    await this.#openFirewalls();
  }

  async #tellNetworkd(): Promise<void> {
    const { commands, log } = this.#options;
    await keepFromNetworkd(commands, this.#bridge).catch((error: unknown) => {
      const message = `systemd-networkd could not be told to leave ${this.#bridge} and its wires alone`;
      log.warn({ error: messageOf(error) }, message);
    });
  }

  async #openFirewalls(): Promise<void> {
    const { commands, log } = this.#options;
    await allowForwarding(commands, this.#bridge);
    // Its first time takes seconds, for which pods need not wait.
    this.#joining ??= joinFirewalld(commands, this.#bridge)
      .then((isReloaded) => (isReloaded ? allowForwarding(commands, this.#bridge) : undefined))
      .catch((error: unknown) => {
        // Before 0.9 it has no policies.
        const message = `firewalld keeps pods off: put ${this.#bridge} into its zone \`trusted\`, and pods of other nodes as sources`;
        log.warn({ error: messageOf(error) }, message);
      })
      .finally(() => {
        this.#joining = undefined;
      });
  }

  async #tellClosedTables(): Promise<void> {
    const { commands, log } = this.#options;
    const chains = await closedTables(commands);
    if (chains.length === 0) return;
    const message = `a packet filter of this machine may keep pods off: accept what comes from and goes to ${this.#bridge} there`;
    log.warn({ chains }, message);
  }
}

function networkSysctls(pod: Pod): Readonly<Record<string, string>> {
  const all = pod.spec.securityContext?.sysctls ?? [];
  return Object.fromEntries(all.filter(({ name }) => name.startsWith('net.')).map(({ name, value }) => [name, value]));
}
