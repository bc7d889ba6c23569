import { isDeepStrictEqual } from 'node:util';
import { failureText } from '@berth/world';
import { type Commands, runBatch } from '../network/ip-batch.ts';
import type { NftTool } from '../network/nft-tool.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from '../network/ruleset.ts';
import type { KernelPlan, WireGuardDevice } from './kernel-plan.ts';
import type { OverlayNames, Tunnel } from './overlay-names.ts';
import { listRouting, routingChange } from './overlay-routes.ts';
import { setSysctls, syncDevices, syncVxlanEntries, type TunnelDevices, type VxlanEntries } from './tunnel-devices.ts';
import { type PeerObservation, WireGuardPeers } from './wireguard-peers.ts';

export interface OverlayKernelOptions {
  readonly commands: Commands;
  readonly nft: Pick<NftTool, 'apply' | 'deleteTable'>;
  readonly names: OverlayNames;
}

/** The routes and rules, the peers of WireGuard, or the devices together with both. */
export type Inspection = 'routing' | 'peers' | 'devices';

export interface ApplyOptions {
  readonly nowMs: number;
  /** The last working endpoints, by `TUNNEL/PEER`. */
  readonly endpoints: Readonly<Record<string, string>>;
  /** What to read from the kernel, even if the plan is unchanged. */
  readonly inspects: ReadonlySet<Inspection>;
}

const noDevices: TunnelDevices = { present: new Set(), reset: new Set(), wireGuard: undefined, problems: [] };

/** Brings the kernel to a plan, without disturbing what already matches it. Run one call at a time. */
export class OverlayKernel {
  readonly #options: OverlayKernelOptions;
  readonly #wireGuard = new Map<Tunnel, WireGuardPeers>();
  #devices = noDevices;
  #ruleset: Ruleset | undefined;
  #tunnelPlan: unknown;
  /** Undefined if the last `apply` has failed. */
  #applied: KernelPlan | undefined;
  #vxlanEntries: VxlanEntries = new Map();

  constructor(options: OverlayKernelOptions) {
    this.#options = options;
  }

  get devices(): TunnelDevices {
    return this.#devices;
  }

  observations(tunnel: Tunnel): ReadonlyMap<string, PeerObservation> {
    return this.#wireGuard.get(tunnel)?.observations ?? new Map();
  }

  /** Makes the next `apply` replace the nftables table. */
  forgetRuleset(): void {
    this.#ruleset = undefined;
  }

  /** A device that cannot be set up is reported in `devices`, and the other paths still work. */
  async apply(plan: KernelPlan, options: ApplyOptions): Promise<void> {
    const isUnchanged = this.#ruleset !== undefined && isDeepStrictEqual(plan, this.#applied);
    this.#applied = undefined;
    if (!isUnchanged || !(await this.#keep(plan, options))) await this.#change(plan, options);
    this.#applied = plan;
  }

  /** The work for an unchanged plan, which runs at most `wg`. Resolves with false if that is not enough. */
  async #keep(plan: KernelPlan, options: ApplyOptions): Promise<boolean> {
    const { inspects } = options;
    if (inspects.has('routing') || inspects.has('devices')) return false;
    if (!inspects.has('peers')) return true;
    if (this.#devices.problems.length > 0) return false;
    try {
      for (const device of plan.wireGuard) await this.#syncWireGuard(device, options);
      return true;
    } catch {
      return false;
    }
  }

  async #change(plan: KernelPlan, options: ApplyOptions): Promise<void> {
    const { commands, nft, names } = this.#options;
    const before = this.#ruleset;
    this.#ruleset = undefined;
    await nft.apply(
      before === undefined
        ? rulesetReplacement(names.nftTable, plan.ruleset)
        : rulesetChange(names.nftTable, before, plan.ruleset),
    );
    this.#ruleset = plan.ruleset;
    const tunnelPlan = [plan.underlayMtu, plan.vxlan, plan.wireGuard];
    const listing = await listRouting(commands, names);
    // udev applies the host's defaults to a new device, possibly after the agent has configured it.
    for (const device of listing.filteringDevices) await setSysctls(commands, device).catch(() => undefined);
    // A device takes its routes with it when it disappears or goes down.
    const hasRoutes = (tunnel: Tunnel) => listing.routes.some(({ dev }) => dev === names.devices[tunnel]);
    const isIntact = [...this.#devices.present].every(hasRoutes);
    const inspects = options.inspects.has('devices') || options.inspects.has('peers');
    if (isIntact && !inspects && isDeepStrictEqual(tunnelPlan, this.#tunnelPlan)) {
      await runBatch(commands, routingChange(names, listing, plan, this.#devices.present));
      return;
    }
    this.#tunnelPlan = undefined;
    await this.#syncTunnels(plan, options);
    this.#tunnelPlan = tunnelPlan;
    await runBatch(commands, routingChange(names, await listRouting(commands, names), plan, this.#devices.present));
  }

  /** Removes the routes first, so that plain routes take over at once. Idempotent. */
  async remove(): Promise<void> {
    const { commands, nft, names } = this.#options;
    this.#ruleset = undefined;
    this.#tunnelPlan = undefined;
    await nft.deleteTable(names.nftTable);
    const nothing = { routes: [], rules: [], gateway: '' };
    await runBatch(commands, routingChange(names, await listRouting(commands, names), nothing, new Set()));
    this.#devices = await syncDevices(commands, names, undefined);
    this.#wireGuard.clear();
  }

  async #syncTunnels(plan: KernelPlan, options: ApplyOptions): Promise<void> {
    const { commands, names } = this.#options;
    const devices = await syncDevices(commands, names, plan);
    const problems = [...devices.problems];
    const report = (tunnel: Tunnel) => (error: unknown) =>
      void problems.push(`cannot configure the device ${names.devices[tunnel]}: ${failureText(error)}`);
    for (const tunnel of this.#wireGuard.keys()) if (!devices.present.has(tunnel)) this.#wireGuard.delete(tunnel);
    for (const device of plan.wireGuard)
      if (devices.present.has(device.tunnel)) await this.#syncWireGuard(device, options).catch(report(device.tunnel));
    if (devices.present.has('vxlan')) await this.#syncVxlan(plan, devices).catch(report('vxlan'));
    this.#devices = { ...devices, problems };
  }

  async #syncWireGuard(device: WireGuardDevice, { endpoints, nowMs }: ApplyOptions): Promise<void> {
    const { commands, names } = this.#options;
    const { tunnel } = device;
    const peers = this.#wireGuard.get(tunnel) ?? new WireGuardPeers(commands, names.devices[tunnel]);
    this.#wireGuard.set(tunnel, peers);
    await peers.sync(device, (peer) => endpoints[`${tunnel}/${peer}`], nowMs);
  }

  async #syncVxlan(plan: KernelPlan, { reset }: TunnelDevices): Promise<void> {
    const { commands, names } = this.#options;
    const before = reset.has('vxlan') ? new Map() : this.#vxlanEntries;
    const after = new Map(plan.vxlan?.peers.map(({ gateway, address }) => [gateway, address]));
    this.#vxlanEntries = new Map();
    await syncVxlanEntries(commands, names.devices.vxlan, before, after);
    this.#vxlanEntries = after;
  }
}
