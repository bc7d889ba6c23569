import { existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { messageOf, RetryLoop, type World } from '@berth/world';
import type { HostCommands } from '../host/host-commands.ts';
import type { Log } from '../logging/log.ts';
import { joinFirewalld, leaveFirewalld } from '../network/firewalld.ts';
import { allowIpv6Forwarding, withdrawIpv6Forwarding } from '../network/forward-rules.ts';
import { nodeTableName } from '../network/interface-names.ts';
import { listeningPorts } from '../network/listening-ports.ts';
import type { NetworkChanges } from '../network/network-checks.ts';
import type { CheckedTable } from '../network/network-table-check.ts';
import type { NftTool } from '../network/nft-tool.ts';
import { type Ruleset, rulesetReplacement } from '../network/ruleset.ts';
import { ServiceIndex } from '../network/service-index.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { Ipv6Forwarding, ipv6Problem } from './host-ipv6.ts';
import { ipv6Ruleset, type ProxyPort, proxyPorts } from './ipv6-ruleset.ts';
import { connectProxyLink, proxyLink } from './proxy-link.ts';

interface Ipv6Host {
  readonly commands: HostCommands;
  readonly nft: NftTool;
  readonly scope: NodeScope;
  readonly runtimeDir: string;
}

export interface Ipv6IngressOptions extends Ipv6Host {
  /** Without an address, what an earlier agent has set up is removed. */
  readonly address: string | undefined;
  readonly world: World;
  readonly log: Log;
}

/** Passes connections to the node's IPv6 address on to its ingress proxy. A failure here leaves IPv4 in service. */
export class Ipv6Ingress implements AsyncDisposable {
  readonly #options: Ipv6IngressOptions;
  readonly #loop: RetryLoop;
  readonly #problems = { link: [] as readonly string[], host: [] as readonly string[] };
  /** Undefined until the first table arrives. The rules of the previous agent stay until then. */
  #ports: readonly ProxyPort[] | undefined;
  readonly #services = new ServiceIndex(({ namespace }) => (namespace === 'kube-system' ? [namespace] : []));
  #routes: CheckedTable['routes'] | undefined;
  #applied: Ruleset | undefined;
  #isInFirewalld = false;
  /** Whether another program may have removed the table or the exceptions in ip6tables. */
  #isInDoubt = true;

  constructor(options: Ipv6IngressOptions) {
    this.#options = options;
    const { address, world, log } = options;
    const reconcile = () => (address === undefined ? removeIpv6Ingress(options) : this.#reconcile(address));
    this.#loop = new RetryLoop('ipv6', reconcile, { world, log, defers: true });
    this.#loop.request();
  }

  /** Leaves the kernel's state in place. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#loop[Symbol.asyncDispose]();
  }

  get isEnabled(): boolean {
    return this.#options.address !== undefined;
  }

  get problems(): readonly string[] {
    return [...Object.values(this.#problems), this.#loop.status.problem ?? []].flat();
  }

  update(checked: CheckedTable): void {
    if (!this.isEnabled) return;
    if (this.#services.update(checked).length === 0 && checked.routes === this.#routes) return;
    this.#routes = checked.routes;
    const ports = proxyPorts(checked, this.#services.get('kube-system'), this.#options.scope.nodeName);
    if (isDeepStrictEqual(ports, this.#ports)) return;
    this.#ports = ports;
    this.#loop.request();
  }

  /** Restores what other programs have removed. */
  verify(changes: NetworkChanges): void {
    this.#isInDoubt ||= changes.has('tables') || changes.has('firewall');
    if (this.isEnabled) this.#loop.request();
  }

  /** Call when firewalld may have started. */
  restoreFirewall(): void {
    this.#isInFirewalld = false;
    this.verify(new Set(['firewall']));
  }

  /** Connects the proxy's process, unless it is connected. Never rejects. */
  async connect(pid: number): Promise<void> {
    if (!this.isEnabled) return;
    const { commands, scope } = this.#options;
    try {
      await mkdir(stateDirectory(this.#options), { recursive: true });
      await connectProxyLink(commands, proxyLink(scope), pid);
      this.#report('link', []);
    } catch (error) {
      this.#report('link', [`cannot connect the ingress proxy to IPv6: ${messageOf(error)}`]);
    }
  }

  async #reconcile(address: string): Promise<void> {
    const { commands, nft, scope } = this.#options;
    const directory = stateDirectory(this.#options);
    const wanted = this.#ports;
    // A node that has never served a port stays as it is.
    if (wanted === undefined || (wanted.length === 0 && !existsSync(directory))) return;
    await mkdir(directory, { recursive: true });
    const [link, table, forwarding] = [proxyLink(scope), nodeTableName(scope), new Ipv6Forwarding(directory)];
    const owner = await forwarding.owner();
    const ruleset = ipv6Ruleset({
      address,
      link,
      ports: await this.#freePorts(address, wanted),
      isRouter: owner === 'host',
    });
    const isInDoubt = this.#isInDoubt || owner === 'none';
    this.#isInDoubt = false;
    try {
      if (!isDeepStrictEqual(ruleset, this.#applied) || (isInDoubt && !(await nft.hasChain(table, 'forward', 'ip6'))))
        await nft.apply(rulesetReplacement(table, ruleset, 'ip6'));
      this.#applied = ruleset;
      // Only now, because the table keeps the host from routing for others.
      if (owner === 'none') await forwarding.enable();
      if (!this.#isInFirewalld) await joinFirewalld(commands, link.device);
      this.#isInFirewalld = true;
      if (isInDoubt) await allowIpv6Forwarding(commands, link.device);
    } catch (error) {
      this.#isInDoubt = true;
      throw error;
    }
  }

  /** As with IPv4, a process of the host keeps its port. */
  async #freePorts(address: string, wanted: readonly ProxyPort[]): Promise<readonly ProxyPort[]> {
    const [isListening, problem] = await Promise.all([listeningPorts(new Set(['tcp'])), ipv6Problem(address)]);
    const taken = wanted.filter(({ port }) => isListening('tcp', address, port));
    this.#report('host', [
      ...(problem === undefined ? [] : [`${problem.detail}: ${problem.remedy}`]),
      ...taken.map(
        ({ port }) => `the ingress proxy cannot use [${address}]:${port}: it belongs to a process on this host`,
      ),
    ]);
    return wanted.filter((port) => !taken.includes(port));
  }

  #report(part: 'link' | 'host', problems: readonly string[]): void {
    for (const problem of problems) if (!this.#problems[part].includes(problem)) this.#options.log.warn({}, problem);
    this.#problems[part] = problems;
  }
}

/** It exists while the kernel may have IPv6 state of this node. */
function stateDirectory({ runtimeDir }: Ipv6Host): string {
  return `${runtimeDir}/ipv6`;
}

/** Idempotent. Runs no program on a node that has not used IPv6. */
export async function removeIpv6Ingress(host: Ipv6Host): Promise<void> {
  const { commands, nft, scope } = host;
  const directory = stateDirectory(host);
  if (!existsSync(directory)) return;
  const { device } = proxyLink(scope);
  await new Ipv6Forwarding(directory).release();
  await commands.run('ip', ['link', 'delete', 'dev', device]).catch(() => undefined);
  await nft.deleteTable(nodeTableName(scope), 'ip6');
  await withdrawIpv6Forwarding(commands, device);
  await leaveFirewalld(commands, device);
  await rm(directory, { recursive: true, force: true });
}
