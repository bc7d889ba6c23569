import { isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { SectionEntries } from '@berth/api';
import type { PublicDnsEntry, PublicDnsReport, PublicZone } from '@berth/api/ingress';
import type { agentV1 } from '@berth/wire';
import { messageOf, onSharedTick, type World } from '@berth/world';
import { Counter, Gauge } from 'prom-client';
import type { Log } from '../logging/log.ts';
import { type Reach, reachableEndpoints } from '../network/endpoint-choice.ts';
import { offersOf } from '../network/service-targets.ts';
import { type ListenerState, ListenerThread } from './listener-thread.ts';
import { checkIntervalMs, ProxyChecks } from './proxy-checks.ts';
import type { SiteConditions } from './proxy-choice.ts';

/** How often the thread gets the node's conditions. A failed thread or socket is also replaced then. */
const updateIntervalMs = 500;

export interface NameServerInstruments {
  readonly publicDnsQueries: Counter<'result'>;
  readonly publicDnsProxies: Gauge<'state'>;
}

export function nameServerInstruments(): NameServerInstruments {
  return {
    publicDnsQueries: new Counter({
      name: 'berth_agent_public_dns_queries_total',
      help: 'Messages to the public name server, by result: a response code, limited (over the limit of its source) or ignored (not a query).',
      labelNames: ['result'],
      registers: [],
    }),
    publicDnsProxies: new Gauge({
      name: 'berth_agent_public_dns_proxies',
      help: 'Ingress proxies that the public name server checks, by state: up or down.',
      labelNames: ['state'],
      registers: [],
    }),
  };
}

export interface NameServerOptions {
  readonly nodeName: string;
  /** The node's own addresses. */
  readonly addresses: readonly string[];
  readonly port: number;
  hasContact(): boolean;
  reach(): Reach;
  services(): readonly agentV1.ServiceEntry[];
  /** Called after each change. */
  onReport(report: PublicDnsReport): void;
  readonly metrics: NameServerInstruments;
  readonly world: World;
  readonly log: Log;
}

/** Answers for the public zone while the section has one. Otherwise it has no thread and no timer. */
export class PublicNameServer implements AsyncDisposable {
  readonly #options: NameServerOptions;
  readonly #checks: ProxyChecks;
  #entries: SectionEntries<PublicDnsEntry> = new Map();
  #running: { readonly stop: AbortController; readonly stopped: Promise<void> } | undefined;
  #report: PublicDnsReport = {};

  constructor(options: NameServerOptions) {
    this.#options = options;
    this.#checks = new ProxyChecks(options.world);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#running?.stop.abort();
    await this.#running?.stopped;
    this.#running = undefined;
  }

  /** One call at a time. The report shows when the entries are served. */
  async apply(entries: SectionEntries<PublicDnsEntry>): Promise<void> {
    if (entries.get('zone')?.kind === 'zone') {
      const stop = new AbortController();
      this.#entries = entries;
      this.#running ??= { stop, stopped: this.#run(stop.signal) };
      return;
    }
    await this[Symbol.asyncDispose]();
    this.#entries = entries;
    this.#options.metrics.publicDnsProxies.reset();
    this.#setReport({});
  }

  /** Only while it runs. */
  get #zone(): PublicZone {
    return this.#entries.get('zone') as PublicZone;
  }

  get #publishedAddresses(): readonly string[] {
    return this.#zone.nameServers.find(({ node }) => node === this.#options.nodeName)?.addresses ?? [];
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { timers } = this.#options.world;
    // Before the first check, the answers would contain the sites that are down.
    await this.#check();
    using _checking = onSharedTick(timers, checkIntervalMs, () => void this.#check());
    while (!signal.aborted)
      await this.#serve(signal).catch(async (error: unknown) => {
        if (!signal.aborted)
          this.#setReport({ problem: `the name server failed, and is restarted: ${messageOf(error)}` });
        await timers.sleep(updateIntervalMs, signal).catch(() => undefined);
      });
  }

  async #check(): Promise<void> {
    const [zone, { publicDnsProxies }] = [this.#zone, this.#options.metrics];
    await this.#checks.run(zone, this.#publishedAddresses);
    if (this.#running === undefined) return;
    publicDnsProxies.set({ state: 'up' }, this.#checks.live.size);
    publicDnsProxies.set({ state: 'down' }, zone.proxies.length - this.#checks.live.size);
  }

  /** Rejects when the thread fails or the signal aborts. */
  async #serve(signal: AbortSignal): Promise<never> {
    const { metrics, port, world } = this.#options;
    await using thread = new ListenerThread(world);
    for (;;) {
      const addresses = [...new Set([...this.#options.addresses, ...this.#publishedAddresses])];
      const state = await thread.update(this.#entries, { addresses, port, conditions: this.#conditions() });
      for (const [result, count] of state.counts) metrics.publicDnsQueries.inc({ result }, count);
      const problem = this.#socketProblem(state) ?? this.#proxyProblem();
      // This opens the firewall, which must not expose another program.
      const listens = state.errors.size < addresses.length && ![...state.errors.values()].includes('EADDRINUSE');
      this.#setReport({ ...(listens && { challenges: state.challenges }), ...(problem && { problem }) });
      await world.timers.sleep(updateIntervalMs, signal);
    }
  }

  #conditions(): SiteConditions {
    const [hasContact, reach] = [this.#options.hasContact(), this.#options.reach()];
    // With contact, the servers replace lost endpoints sooner than an answer expires.
    const lost = (hasContact ? [] : this.#options.services()).filter((service) =>
      offersOf(service).every((offer) => reachableEndpoints(offer, reach).length === 0),
    );
    const lostServices = new Set(lost.map(({ name, namespace }) => `${namespace}/${name}`));
    return { ownNode: this.#options.nodeName, hasContact, reach, lostServices, liveProxies: this.#checks.live };
  }

  #socketProblem({ errors }: ListenerState): string | undefined {
    const { addresses, port } = this.#options;
    // Behind NAT, the public IPv4 address is not on this machine.
    const [address, code] =
      [...errors].find(([ip, error]) => addresses.includes(ip) || isIPv6(ip) || error !== 'EADDRNOTAVAIL') ?? [];
    const cause = code === 'EADDRINUSE' ? 'another program uses the port; bind that program to other addresses' : code;
    return address && `the name server cannot listen on port ${port} at ${address}: ${cause}`;
  }

  #proxyProblem(): string | undefined {
    const { ports, proxies } = this.#zone;
    const { failing } = this.#checks;
    const [first, ...others] = proxies.filter(({ isReady, node }) => isReady && failing.has(node));
    if (first === undefined || ports.length === 0) return undefined;
    const more = others.length > 0 ? `, nor from ${others.length} more` : '';
    return `the name server gets no response from the proxy of the ready node ${first.node} at ${failing.get(first.node)}, port ${ports.join(' or ')}${more}; check that proxy, the public addresses and the firewalls`;
  }

  #setReport(report: PublicDnsReport): void {
    const [before, { problem }] = [this.#report, report];
    if (isDeepStrictEqual(before, report)) return;
    this.#report = report;
    if (problem !== undefined && problem !== before.problem)
      this.#options.log.warn({ problem }, 'public DNS is degraded');
    this.#options.onReport(report);
  }
}
