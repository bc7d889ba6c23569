import { isDeepStrictEqual } from 'node:util';
import { type Cidr, cidrContains, completed, deepEqual, parseCidr, parseIpv4, type Resumable } from '@berth/api';
import { type agentV1, entryKey, withBalancerIps } from '@berth/wire';
import { addressOwners, type OwnedAddresses, type OwnersInput, type PortPredicate } from './address-owners.ts';
import { addTargetChains, type TargetChains } from './endpoint-chains.ts';
import { type Reach, unknownReach } from './endpoint-choice.ts';
import {
  type EndpointList,
  EndpointMaps,
  listLengthMax,
  type MapLayout,
  placeOf,
  randomAddress,
} from './endpoint-maps.ts';
import { fixedRules } from './fixed-rules.ts';
import { putEntry, type ServiceChanges } from './network-update.ts';
import { addForwardingChain, type ReplicaForwarding, replicaForwarding } from './replica-forwarding.ts';
import { type Chain, emptyRuleset, type NamedSet, type Ruleset } from './ruleset.ts';
import { type ServiceTarget, targetsOf } from './service-targets.ts';

export type { PortPredicate } from './address-owners.ts';

/** What the rules depend on besides the Services. */
export interface RulesHost extends Omit<OwnersInput, 'isTaken' | 'services'> {
  /** Addresses that Berth created for local nodes. No other cluster on this host may serve them. */
  readonly createdAddresses: readonly string[];
  /** The load balancer addresses that were allocated from pools. */
  readonly poolAddresses?: ReadonlySet<string>;
  /** The nodes of public DNS. */
  readonly nameServers?: readonly agentV1.NodeRoute[];
}

export interface ServiceRulesetInput extends RulesHost, Pick<OwnersInput, 'isTaken' | 'services'> {
  readonly reach?: Reach;
}

/** An element of a set that all Services share. Of those with the same key, the one with the highest rank applies. */
interface SharedElement {
  readonly set: string;
  readonly key: string;
  readonly value: string;
  readonly rank: string;
}

/** What one Service adds to the table. */
interface ServicePart extends Ruleset {
  readonly elements: readonly SharedElement[];
  readonly lists: readonly EndpointList[];
}

/** The changed parts of the table before and after, for `rulesetChange`, and what the visited Services do now. */
interface RulesStep {
  readonly from: Ruleset;
  readonly to: Ruleset;
  readonly targets: ReadonlyMap<string, readonly ServiceTarget[]>;
  readonly forwardings: ReadonlyMap<string, ReplicaForwarding | undefined>;
}

/** The whole table, computed from nothing. */
export function serviceRuleset({ services, isTaken, reach = unknownReach, ...host }: ServiceRulesetInput): Ruleset {
  const rules = new ServiceRules(host, 'named');
  rules.take(new Map(services.map((service) => [entryKey(service), service])), host);
  rules.assignAddresses(isTaken);
  return rules.nextStep(reach).to;
}

/**
 * The nftables table of services. A map lookup by address, protocol and port jumps to one chain per service port,
 * whose rule picks a random endpoint. So the cost of a connection does not depend on the number of services, and
 * neither does the cost of changing one.
 */
export class ServiceRules {
  #host: RulesHost;
  readonly #layout: MapLayout;
  readonly #services = new Map<string, agentV1.ServiceEntry>();
  /** The Services that compete for addresses, without their endpoints. */
  readonly #claims = new Map<string, agentV1.ServiceEntry>();
  #areOwnersStale = false;
  /** By Service, for each of its targets. */
  #owned: ReadonlyMap<string, readonly OwnedAddresses[]> = new Map();
  #hasRouter = false;
  readonly #stale = new Set<string>();
  readonly #parts = new Map<string, ServicePart>();
  readonly #shared = new Map<string, readonly SharedElement[]>();
  readonly #maps = new EndpointMaps();
  #fixed = emptyRuleset;

  constructor(host: RulesHost, layout: MapLayout) {
    this.#layout = layout;
    this.#host = host;
  }

  /** If so, call `assignAddresses` before the next step. */
  get areOwnersStale(): boolean {
    return this.#areOwnersStale;
  }

  /** `changes` must include the Services that a change of reach concerns. A new `host` makes the owners stale. */
  take(changes: ServiceChanges, host: RulesHost): void {
    if (host !== this.#host) this.#moveTo(host);
    for (const [key, entry] of changes) {
      putEntry(this.#services, key, entry);
      this.#stale.add(key);
    }
    for (const key of this.#stale) {
      const claim = claimOf(this.#entry(key), host);
      this.#areOwnersStale ||= !deepEqual(claim, this.#claims.get(key));
      putEntry(this.#claims, key, claim);
    }
  }

  /** Returns the conflicts of `AddressOwners`. */
  assignAddresses(isTaken: PortPredicate): readonly string[] {
    const services = [...this.#claims.keys()].sort().flatMap((key) => this.#claims.get(key) ?? []);
    const targets = services.flatMap((service) => targetsOf(service, this.#host.localNodes));
    const { conflicts, owned } = addressOwners(targets, { ...this.#host, services, isTaken });
    const before = this.#owned;
    this.#owned = Map.groupBy(owned, ({ target }) => target.name);
    for (const [key, own] of this.#owned)
      if (!this.#stale.has(key) && !deepEqual(own.map(withoutTarget), before.get(key)?.map(withoutTarget)))
        this.#stale.add(key);
    this.#hasRouter = owned.some(({ routerIps }) => routerIps.length > 0);
    this.#areOwnersStale = false;
    return conflicts;
  }

  /** The first step has the whole table. */
  nextStep(reach: Reach): RulesStep {
    return completed(this.resumableStep(reach));
  }

  /** Like `nextStep`. No other method may be called until it has finished. */
  *resumableStep(reach: Reach): Resumable<RulesStep> {
    const { localNodes, poolAddresses } = this.#host;
    const targets = new Map<string, readonly ServiceTarget[]>();
    const forwardings = new Map<string, ReplicaForwarding | undefined>();
    const [before, after]: [ServicePart[], ServicePart[]] = [[], []];
    const unused: EndpointList[] = [];
    const [removed, added]: [SharedElement[], SharedElement[]] = [[], []];
    for (const key of this.#stale) {
      const [entry, known] = [this.#entry(key), this.#parts.get(key)];
      const own = entry === undefined ? [] : targetsOf(entry, localNodes, poolAddresses);
      const forwarding = replicaForwarding(entry, localNodes, reach);
      const part = yield* this.#partOf(key, own, forwarding, reach);
      for (const [at, each] of known?.elements.entries() ?? []) if (each !== part.elements[at]) removed.push(each);
      for (const [at, each] of part.elements.entries()) if (each !== known?.elements[at]) added.push(each);
      targets.set(key, own);
      forwardings.set(key, forwarding);
      if (known !== undefined) before.push(known);
      after.push(part);
      for (const list of known?.lists.slice(part.lists.length) ?? []) unused.push(list);
      putEntry(this.#parts, key, own.length + part.elements.length > 0 ? part : undefined);
    }
    this.#stale.clear();
    // Only now, because a packet may still meet an old rule when the kernel already has the new elements.
    for (const list of unused) this.#maps.release(list);
    const winners = yield* this.#replaceShared(removed, added);
    const from = assembled(this.#fixed, before, winners.before);
    const fixed = fixedRules({ ...this.#host, hasRouter: this.#hasRouter });
    this.#fixed = { ...fixed, sets: new Map([...fixed.sets, ...this.#maps.declarations()]) };
    return { from, to: assembled(this.#fixed, after, winners.after), targets, forwardings };
  }

  #moveTo(host: RulesHost): void {
    const differs = (field: keyof RulesHost): boolean => !isDeepStrictEqual(host[field], this.#host[field]);
    const concernsAll = differs('localNodes');
    if (concernsAll || differs('poolAddresses') || differs('nameServers'))
      for (const [key, { ports }] of this.#services)
        if (concernsAll || ports.some(({ balancerIps, onNodes }) => balancerIps.length > 0 || onNodes !== undefined))
          this.#stale.add(key);
    this.#areOwnersStale ||= this.#claims.size > 0;
    this.#host = host;
  }

  #entry(key: string): agentV1.ServiceEntry | undefined {
    const [entry, { localNodes, nameServers = [] }] = [this.#services.get(key), this.#host];
    return entry && withBalancerIps(entry, localNodes, nameServers);
  }

  *#partOf(
    key: string,
    targets: readonly ServiceTarget[],
    forwarding: ReplicaForwarding | undefined,
    reach: Reach,
  ): Resumable<ServicePart> {
    const [sets, chains, lists] = [new Map<string, NamedSet>(), new Map<string, Chain>(), [] as EndpointList[]];
    const randomOf = (ips: readonly string[]): string | undefined => {
      if (this.#layout === 'anonymous' || ips.length > listLengthMax) return undefined;
      const list = this.#maps.place(ips, this.#parts.get(key)?.lists[lists.length]);
      lists.push(list);
      return randomAddress(list);
    };
    const podBlocks = this.#host.podCidrs.map(parseCidr);
    const shared = new Map<ServiceTarget['endpoints'], TargetChains | undefined>();
    const [known, elements, separate] = [this.#parts.get(key)?.elements, [] as SharedElement[], [] as ServiceTarget[]];
    // An unchanged element keeps its identity. Those of addresses come first, so a change of endpoints moves none.
    const add = (element: SharedElement): void => {
      const old = known?.[elements.length];
      elements.push(old !== undefined && deepEqual(old, element) ? old : element);
    };
    yield* visit(targets, (target, at) => {
      const own = shared.get(target.endpoints) ?? addTargetChains({ sets, chains, randomOf }, target, reach);
      if (target.keepsPort) shared.set(target.endpoints, own);
      else separate.push(target);
      addressElements(target, own, this.#owned.get(key)?.[at]).forEach(add);
    });
    yield* visit(separate, (target) => endpointElements(target, podBlocks).forEach(add));
    if (forwarding?.forwarded.length) {
      const value = `goto ${addForwardingChain({ sets, chains, randomOf }, key, forwarding)}`;
      elements.push(...forwarding.forwarded.map((ip) => ({ set: 'replicas', key: ip, value, rank: key })));
    }
    return { sets, chains, lists, elements };
  }

  /** Returns the elements that apply at the affected keys. */
  *#replaceShared(
    removed: readonly SharedElement[],
    added: readonly SharedElement[],
  ): Resumable<Record<'after' | 'before', readonly SharedElement[]>> {
    const [gone, arrived] = [new Set(removed), new Map<string, SharedElement[]>()];
    yield* visit(removed, (each) => arrived.set(idOf(each), []));
    yield* visit(added, (each) => arrived.get(idOf(each))?.push(each) ?? arrived.set(idOf(each), [each]));
    const [before, after]: [SharedElement[], SharedElement[]] = [[], []];
    yield* visit(arrived, ([id, own]) => {
      const known = this.#shared.get(id);
      const holders = known?.filter((each) => !gone.has(each)).concat(own) ?? own;
      if (known !== undefined) before.push(known.reduce(higher));
      if (holders.length > 0) after.push(holders.reduce(higher));
      putEntry(this.#shared, id, holders.length > 0 ? holders : undefined);
    });
    return { before, after };
  }
}

/** Yields after every 500 items, so that the agent sends heartbeats during the change of a port range. */
function* visit<T>(items: Iterable<T>, take: (item: T, at: number) => unknown): Resumable<void> {
  let at = 0;
  for (const item of items) {
    take(item, at++);
    if (at % 500 === 0) yield;
  }
}

/** Each target refers to its whole Service, whose changes make it stale anyway. */
const withoutTarget = (owned: OwnedAddresses): object => ({ ...owned, target: undefined });
const idOf = ({ set, key }: SharedElement): string => `${set} ${key}`;
const higher = (left: SharedElement, right: SharedElement): SharedElement => (left.rank > right.rank ? left : right);

/** Undefined for a Service with only a cluster IP in the service range, which no other Service can claim. */
function claimOf(entry: agentV1.ServiceEntry | undefined, host: RulesHost): agentV1.ServiceEntry | undefined {
  if (entry === undefined || entry.clusterIp === '') return undefined;
  const { clusterIp, externalIps, healthCheckNodePort, ports } = entry;
  const isInRange = host.serviceCidr !== undefined && cidrContains(parseCidr(host.serviceCidr), parseIpv4(clusterIp));
  const usesNodes = healthCheckNodePort || ports.some(({ balancerIps, nodePort }) => nodePort + balancerIps.length > 0);
  if (isInRange && !usesNodes && externalIps.length === 0) return undefined;
  return { ...entry, ports: ports.map((port) => ({ ...port, endpoints: [] })) };
}

function addressElements(
  { clusterIp, name, poolIps, port, protocol }: ServiceTarget,
  chains: TargetChains | undefined,
  owned: OwnedAddresses | undefined,
): readonly SharedElement[] {
  const at = (set: string, ips: readonly string[] = [], chain = '', number = port): SharedElement[] =>
    ips.map((ip) => ({ set, key: `${ip} . ${protocol} . ${number}`, value: chain && `goto ${chain}`, rank: name }));
  if (chains === undefined) return at('refused', [clusterIp, ...(owned?.externalIps ?? []), ...poolIps]);
  const { balanced, inside, outside } = chains;
  const nodePort = { set: 'node-ports', key: `${protocol} . ${owned?.nodePort}`, value: `goto ${outside}`, rank: name };
  return [
    ...at('addresses', [clusterIp], inside),
    ...at('addresses', owned?.externalIps, outside),
    // A pool address comes before host ports and programs, but after the addresses above.
    ...at('addresses', poolIps, balanced).map((element) => ({ ...element, rank: ` ${name}` })),
    ...at('balancers', owned?.balancerIps, balanced),
    ...at('at-router', owned?.routerIps, balanced),
    // Like the addresses of load balancers, these are looked up after the host ports of pods.
    ...at('balancers', owned?.localExternalIps, outside),
    ...(owned?.nodePort ? [nodePort] : []),
    ...at('programs', owned?.nodePortExceptions, '', owned?.nodePort),
  ];
}

function* endpointElements({ endpoints }: ServiceTarget, podBlocks: readonly Cidr[]): Generator<SharedElement> {
  for (const { ip, isLocal } of endpoints) {
    if (isLocal) yield { set: 'hairpins', key: `${ip} . ${ip}`, value: '', rank: '' };
    if (!podBlocks.some((block) => cidrContains(block, parseIpv4(ip))))
      yield { set: 'other-endpoints', key: ip, value: '', rank: '' };
  }
}

function assembled(fixed: Ruleset, parts: readonly ServicePart[], shared: readonly SharedElement[]): Ruleset {
  const filled = new Map([...fixed.sets].map(([name, set]) => [name, { ...set, elements: new Map(set.elements) }]));
  for (const { set, key, value } of shared) filled.get(set)?.elements.set(key, value);
  for (const { ips, slot } of parts.flatMap(({ lists }) => lists)) {
    const { map, offset } = placeOf(slot);
    for (const [at, ip] of ips.entries()) filled.get(map)?.elements.set(String(offset + at), ip);
  }
  return {
    sets: new Map<string, NamedSet>([...parts.flatMap(({ sets }) => [...sets]), ...filled]),
    chains: new Map([...parts, fixed].flatMap(({ chains }) => [...chains])),
  };
}
