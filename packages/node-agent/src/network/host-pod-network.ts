import { type Cidr, formatCidr, type Pod } from '@berth/api';
import { hasDockerResolver, hasNoNetwork } from '@berth/api/stack';
import { RetryLoop, type World } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { raiseKernelLimits } from '../host/kernel-limits.ts';
import { belongsToContainer } from '../host/process-owner.ts';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { isMember, isRunningMember, isSandbox, type ObservedContainer } from '../pod-model/observed-container.ts';
import { type AddressReservation, type EventSink, type PodNetwork, PodStepError } from '../pod-model/pod-ports.ts';
import { AddressPool, type AddressPoolOptions, gatewayOf } from './address-pool.ts';
import { attachedVeths, reattachVeths } from './bridge-veths.ts';
import { dropPolicyChains } from './drop-policy-chains.ts';
import { firewallTimes } from './firewall-openings.ts';
import { joinFirewalld } from './firewalld.ts';
import { allowForwarding, isForwardingLost } from './forward-rules.ts';
import { hostMtu } from './host-mtu.ts';
import { hostPortsOf, parseHostPorts, takenHostPort } from './host-ports.ts';
import { bridgeName, vethName } from './interface-names.ts';
import type { NetworkChanges } from './network-checks.ts';
import { markUnmanagedInNetworkd } from './networkd.ts';
import type { KernelTables, NftTool } from './nft-tool.ts';
import { ensureBridge, setBridgeSysctls } from './node-bridge.ts';
import { NodeTable } from './node-table.ts';
import { createLoopback, createPodInterface } from './pod-interface.ts';
import { dnsRelaysOf, openPodResolver } from './pod-resolver.ts';
import type { StaticRoute } from './stack-addresses.ts';

/** How long a pod waits for the node to get its pod CIDR. */
const rangeLimitMs = 10_000;
/** How long a replica waits for the address of a stopped predecessor. After that it gets another one. */
const predecessorLimitMs = 5000;

export interface HostPodNetworkOptions extends Pick<AddressPoolOptions, 'previous'> {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly world: World;
  readonly log: Log;
  readonly scope: NodeScope;
  /** The pod range of the cluster. */
  readonly clusterCidr: string;
  /** Addresses at which host ports are open; empty = all of the machine. */
  readonly hostPortIps: () => readonly string[];
  readonly events: EventSink;
  /** Called when a firewall may have discarded the agent's rules. */
  readonly onFirewallReset?: () => void;
  /** Containers of this node that exist now. */
  readonly containers: () => readonly ObservedContainer[];
  readonly stacks?: {
    /** The addresses of the pod's service, in the order in which it should get them. */
    addressesFor(uid: string): readonly string[];
    isRecorded(address: string): boolean;
    isDeleted(uid: string): boolean;
    staticRoutes(): readonly StaticRoute[];
  };
  readonly policies?: {
    /** Resolves when the kernel has the rules of the sandbox's pod. */
    admit(sandboxId: string, pod: Pod): Promise<void>;
    /** Addresses that the rules of some node may still attribute to a former pod. */
    heldAddresses(): Iterable<string>;
  };
}

/** The pod network on a real host: the node's bridge, an address and a veth pair per sandbox, and host ports. */
export class HostPodNetwork implements PodNetwork, Disposable {
  readonly #options: HostPodNetworkOptions;
  readonly #bridge: string;
  readonly #nodeTable: NodeTable;
  readonly #ready = Promise.withResolvers<void>();
  #range: Cidr | undefined;
  #pool: AddressPool | undefined;
  #mtu = 1500;
  readonly #firewalld: RetryLoop;
  #whyClosed = 'the node has no pod CIDR (spec.podCIDR) yet';
  /** The names of the attached veths. Read from the kernel once, then tracked in memory. */
  #attached = new Set<string>();
  /** By address, the veth of the last sandbox that had it. */
  readonly #lastVeths = new Map<string, string>();
  #nextChange = Promise.withResolvers<undefined>();

  constructor(options: HostPodNetworkOptions) {
    this.#options = options;
    this.#bridge = bridgeName(options.scope);
    const { commands, nft, scope, hostPortIps: nodeIps, containers: sandboxes, world, log } = options;
    const staticRoutes = () => options.stacks?.staticRoutes() ?? [];
    this.#nodeTable = new NodeTable({ commands, nft, scope, nodeIps, sandboxes, staticRoutes, world, log });
    this.#firewalld = new RetryLoop('firewall', () => this.#joinFirewalld(), { world, log, ...firewallTimes });
  }

  [Symbol.dispose](): void {
    this.#firewalld[Symbol.dispose]();
    this.#nodeTable[Symbol.dispose]();
  }

  /** Address of the bridge; empty until the node has a range. */
  get gateway(): string {
    return this.#range === undefined ? '' : gatewayOf(this.#range);
  }

  /** Sets up the network for the node's pod CIDR, which never changes. If it rejects, call it again. */
  async open(range: Cidr): Promise<void> {
    const { clusterCidr, commands, containers, policies, previous, scope, stacks } = this.#options;
    this.#whyClosed = "the node's network is not set up: see the node's condition NetworkUnavailable";
    await raiseKernelLimits(this.#options.log);
    await this.#configureNetworkd();
    await ensureBridge(commands, this.#bridge, range);
    await this.#openFirewalls();
    await this.#warnOfDropPolicies();
    await this.#nodeTable.renew({ clusterId: scope.clusterId, clusterCidr, podCidr: range });
    this.#mtu = await hostMtu();
    this.#attached = await attachedVeths(commands, this.#bridge);
    this.#range = range;
    const inUse = () => containers().flatMap(({ identity }) => (identity.role === 'sandbox' ? [identity.podIp] : []));
    this.#pool = new AddressPool(range, inUse, {
      held: () => policies?.heldAddresses() ?? [],
      isRecorded: (address) => stacks?.isRecorded(address) === true,
      previous,
    });
    this.#ready.resolve();
  }

  async reserve(uid: string): Promise<AddressReservation> {
    await this.#opened();
    if (this.#awaitsPredecessor(uid)) await this.#predecessorRemoved(uid);
    const pool = this.#pool;
    const podIp = pool?.reserve(uid, this.#options.stacks?.addressesFor(uid));
    if (pool === undefined || podIp === undefined) {
      const range = this.#range === undefined ? '' : formatCidr(this.#range);
      throw new PodStepError('FailedCreatePodSandBox', `no IP address is available in this node's pod CIDR ${range}`);
    }
    return { podIp, [Symbol.dispose]: () => pool.release(podIp) };
  }

  /** A stop-first update creates the new pod as soon as the old one's containers have exited, before its sandbox is removed. */
  #awaitsPredecessor(uid: string): boolean {
    const { containers, stacks } = this.#options;
    const addresses = stacks?.addressesFor(uid) ?? [];
    if (addresses.length === 0) return false;
    const all = containers();
    const runs = (pod: string): boolean =>
      all.filter(isMember).some((each) => each.identity.uid === pod && isRunningMember(each));
    return all
      .filter(isSandbox)
      .some(
        ({ identity }) => addresses.includes(identity.podIp) && stacks?.isDeleted(identity.uid) && !runs(identity.uid),
      );
  }

  async #predecessorRemoved(uid: string): Promise<void> {
    const late = Promise.withResolvers<'late'>();
    using _limit = this.#options.world.timers.after(predecessorLimitMs, () => late.resolve('late'));
    while (this.#awaitsPredecessor(uid)) if (await Promise.race([this.#nextChange.promise, late.promise])) return;
  }

  /** Never rejects for a sandbox that an earlier agent attached, because that would kill a healthy pod. */
  async attach(
    pod: Pod,
    sandbox: { readonly id: string; readonly pid: number; readonly podIp: string },
  ): Promise<void> {
    await this.#ready.promise;
    const { commands, log, world } = this.#options;
    const name = vethName(sandbox.id);
    if (sandbox.podIp !== '') await this.#takeAddress(sandbox.podIp, name);
    if (hasNoNetwork(pod.metadata))
      return await createLoopback(commands, world, { ...sandbox, sandboxId: sandbox.id, sysctls: networkSysctls(pod) });
    // An agent of an earlier release has set up no resolver.
    if (this.#attached.has(name))
      return await this.#openResolver(pod, sandbox).catch((error: unknown) => {
        log.warn({ pod: pod.metadata.name, error: messageOf(error) }, 'cannot set up 127.0.0.11 in a running pod');
      });
    await this.#options.policies?.admit(sandbox.id, pod);
    if (this.#nodeTable.isStale) await this.#nodeTable.apply();
    this.#reportPortConflict(pod, sandbox.podIp);
    const { gateway } = this;
    const { id: sandboxId, pid, podIp } = sandbox;
    const veth = { sandboxId, pid, podIp, gateway, bridge: this.#bridge, mtu: this.#mtu, sysctls: networkSysctls(pod) };
    await createPodInterface(commands, world, veth);
    await this.#openResolver(pod, sandbox);
    this.#attached.add(name);
  }

  /**
   * A forwarded port or a dialer keeps the network namespace of an ended sandbox alive. Its veth has the same MAC address
   * as the successor's, and would get that pod's traffic.
   */
  async #takeAddress(podIp: string, veth: string): Promise<void> {
    const earlier = this.#lastVeths.get(podIp) ?? veth;
    this.#lastVeths.set(podIp, veth);
    // Usually the veth has gone with its namespace.
    if (earlier !== veth)
      await this.#options.commands.run('ip', ['link', 'delete', 'dev', earlier]).catch(() => undefined);
  }

  async #openResolver(pod: Pod, { id, pid, podIp }: Parameters<PodNetwork['attach']>[1]): Promise<void> {
    if (!hasDockerResolver(pod) || podIp === '') return;
    if (!(await belongsToContainer(pid, id))) throw new Error(`process ${pid} is not the sandbox`);
    await openPodResolver(this.#options.commands, {
      pid,
      podIp,
      gateway: this.gateway,
      relays: dnsRelaysOf(pod) ?? [],
    });
  }

  /** The scheduler prevents host port conflicts, but a pod that sets `nodeName` bypasses it. */
  #reportPortConflict(pod: Pod, podIp: string): void {
    const held = this.#options.containers().flatMap(({ identity, state }) => {
      const isOther = identity.role === 'sandbox' && state.kind === 'running' && identity.podIp !== podIp;
      return isOther ? parseHostPorts(identity.hostPorts) : [];
    });
    const taken = takenHostPort(hostPortsOf(pod), held);
    if (taken === undefined) return;
    const message = `host port ${taken.hostPort}/${taken.protocol} of this node is already in use by another pod`;
    this.#options.events.emit(pod, {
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
      late.reject(new PodStepError('FailedCreatePodSandBox', this.#whyClosed));
    });
    await Promise.race([this.#ready.promise, late.promise]);
  }

  /** Forgets the veths of sandboxes that have exited or were removed, and closes their host ports. */
  containersChanged(): void {
    this.#nextChange.resolve(undefined);
    this.#nextChange = Promise.withResolvers();
    const alive = new Set(
      this.#options.containers().flatMap(({ id, state }) => (state.kind === 'exited' ? [] : vethName(id))),
    );
    for (const name of this.#attached) if (!alive.has(name)) this.#attached.delete(name);
    this.updateRules();
  }

  /** Applies the changes of host ports and static addresses, if there are any. */
  updateRules(): void {
    if (this.#nodeTable.isStale) this.applyHostPorts();
  }

  /** The addresses at which host ports are open may have changed. */
  applyHostPorts(): void {
    if (this.#range === undefined) return;
    this.#nodeTable.apply().catch((error: unknown) => {
      this.#options.log.error({ error: messageOf(error) }, 'cannot update the host port rules');
    });
  }

  /** Restores rules that other programs removed. `tables` lists the kernel's current tables. */
  async verify(tables: KernelTables, changes: NetworkChanges): Promise<void> {
    if (this.#range === undefined) return;
    await this.#nodeTable.verify(tables);
    if (changes.has('firewall') && (await isForwardingLost(this.#options.commands, this.#bridge))) {
      await this.#openFirewalls();
      this.#options.onFirewallReset?.();
    }
  }

  /** Like `verify`, but for the bridge, its veths and the firewall exceptions. */
  async verifyAll(changes: NetworkChanges): Promise<void> {
    if (this.#range === undefined) return;
    const { commands, log } = this.#options;
    await this.#configureNetworkd();
    await (changes.has('routing') ? ensureBridge(commands, this.#bridge, this.#range) : setBridgeSysctls(this.#bridge));
    const mayBeDetached = this.#attached.size > 0 && (changes.has('veths') || changes.has('routing'));
    const lost = mayBeDetached ? await reattachVeths(commands, this.#bridge, this.#attached) : [];
    if (lost.length > 0)
      log.warn({ wires: lost }, 'reattached pod veths that another program had removed from the bridge');
    if (changes.has('firewall')) await this.#openFirewalls();
  }

  async #configureNetworkd(): Promise<void> {
    const { commands, log } = this.#options;
    await markUnmanagedInNetworkd(commands, this.#bridge).catch((error: unknown) => {
      const message = `cannot mark ${this.#bridge} and its veths as unmanaged in systemd-networkd`;
      log.warn({ error: messageOf(error) }, message);
    });
  }

  async #openFirewalls(): Promise<void> {
    await allowForwarding(this.#options.commands, this.#bridge);
    // The first call takes seconds, so pods do not wait for it.
    this.#firewalld.request();
  }

  async #joinFirewalld(): Promise<void> {
    const { commands, onFirewallReset } = this.#options;
    const isReloaded = await joinFirewalld(commands, this.#bridge).catch((cause: unknown) => {
      // firewalld before 0.9 has no policies.
      const remedy = `If firewalld blocks pod traffic, add ${this.#bridge} to its zone \`trusted\`, and add the pod CIDRs of other nodes as sources`;
      throw new Error(`${messageOf(cause)}. ${remedy}`, { cause });
    });
    if (!isReloaded) return;
    await allowForwarding(commands, this.#bridge);
    onFirewallReset?.();
  }

  async #warnOfDropPolicies(): Promise<void> {
    const { commands, log } = this.#options;
    const chains = await dropPolicyChains(commands);
    if (chains.length === 0) return;
    const message = `a firewall on this host may block pod traffic: accept traffic from and to ${this.#bridge} in these chains`;
    log.warn({ chains }, message);
  }
}

function networkSysctls(pod: Pod): Readonly<Record<string, string>> {
  const all = pod.spec.securityContext?.sysctls ?? [];
  return Object.fromEntries(all.filter(({ name }) => name.startsWith('net.')).map(({ name, value }) => [name, value]));
}
