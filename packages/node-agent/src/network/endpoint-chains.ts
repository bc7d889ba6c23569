import { createHash } from 'node:crypto';
import { chooseEndpoints, type EndpointChoice, type Reach, reachableOrAll, splitEndpoints } from './endpoint-choice.ts';
import type { Chain, NamedSet } from './ruleset.ts';
import type { LocalNode, ServiceTarget, TargetEndpoint } from './service-targets.ts';

/** Collects the chains and sets of service ports. */
export interface RulesetParts {
  readonly sets: Map<string, NamedSet>;
  readonly chains: Map<string, Chain>;
  /** Puts the addresses into a shared map, and returns the expression that picks one. Undefined if it cannot. */
  randomOf(ips: readonly string[]): string | undefined;
}

export interface TargetChains {
  /** For the cluster address. */
  readonly inside: string;
  /** For node ports and external addresses. */
  readonly outside: string;
  /** For the addresses of a load balancer. */
  readonly balanced: string;
}

/** Adds the chains that route a service port to its endpoints. Returns undefined if it has no endpoints. */
export function addTargetChains(parts: RulesetParts, target: ServiceTarget, reach: Reach): TargetChains | undefined {
  if (target.endpoints.length === 0) return undefined;
  const { chains } = parts;
  // A service may use one port number for both TCP and UDP, so the protocol is part of the ID.
  const id = hashOf(target.name, target.protocol, String(target.port));
  const everywhere = `svc-${id}`;
  chains.set(everywhere, { rules: nearRules(parts, target, reach) });
  const inside = target.internalLocal ? `int-${id}` : everywhere;
  const outside = target.externalLocal ? `ext-${id}` : everywhere;
  const local = target.endpoints.filter(({ isLocal }) => isLocal);
  if (target.internalLocal) chains.set(inside, internalLocalChain(parts, target, reach));
  if (target.externalLocal) {
    const onMachine = localRules(parts, target, local, reach);
    const rules = ['ip saddr @local-pods', 'fib saddr type local'].map((own) => `${own} goto ${everywhere}`);
    chains.set(outside, { rules: [...rules, ...onMachine] });
  }
  if (target.sourceRanges.length === 0) return { inside, outside, balanced: outside };
  const balanced = `from-${id}`;
  const admitted = target.sourceRanges.map((block) => `ip saddr ${block} goto ${outside}`);
  chains.set(balanced, { rules: [...admitted, 'drop'] });
  return { inside, outside, balanced };
}

/** If the near endpoints differ between the nodes on this host, host processes use all reachable ones. */
function nearRules(parts: RulesetParts, target: ServiceTarget, reach: Reach): readonly string[] {
  const endpoints = splitEndpoints(reachableOrAll(target, reach));
  const perNode = target.localNodes.map((node) => {
    const { nodeName, zone } = node;
    return { node, near: chooseEndpoints(target, { ...reach, nodeName, zone }) };
  });
  const choices = new Set(perNode.map(({ near }) => near.preferred.map(({ ip, port }) => `${ip}:${port}`).join(' ')));
  if (choices.size <= 1) return balancingRules(parts, target, perNode[0]?.near ?? endpoints);
  return [
    ...perNode.flatMap(({ near, node }) => fromPodsOf(node, balancingRules(parts, target, near))),
    ...balancingRules(parts, target, endpoints),
  ];
}

/** With the traffic policy `Local`, connections never go to other endpoints than these. */
function localRules(
  parts: RulesetParts,
  target: ServiceTarget,
  endpoints: readonly TargetEndpoint[],
  reach: Reach,
): readonly string[] {
  if (endpoints.length === 0) return ['drop'];
  return balancingRules(parts, target, splitEndpoints(reachableOrAll({ ...target, endpoints }, reach)));
}

function fromPodsOf({ podCidr }: LocalNode, rules: readonly string[]): readonly string[] {
  return rules.map((rule) => `ip saddr ${podCidr} ${rule}`);
}

/** A pod uses the endpoints on its own node. Host processes use all endpoints on the host. */
function internalLocalChain(parts: RulesetParts, target: ServiceTarget, reach: Reach): Chain {
  const local = target.endpoints.filter(({ isLocal }) => isLocal);
  const perNode = target.localNodes.flatMap((node) => {
    const own = local.filter(({ nodeName }) => nodeName === node.nodeName);
    return fromPodsOf(node, localRules(parts, target, own, reach));
  });
  const others = localRules(parts, target, local, reach);
  return { rules: [...perNode, ...others] };
}

/**
 * A single lookup if all endpoints have the same port, which is the usual case. One map cannot hold both addresses and
 * ports, because nft before 1.0 cannot parse that.
 */
function balancingRules(
  parts: RulesetParts,
  target: ServiceTarget,
  choice: EndpointChoice<TargetEndpoint>,
): readonly string[] {
  const endpoints = choice.preferred;
  const [port, ...otherPorts] = new Set(endpoints.map((endpoint) => endpoint.port));
  if (target.affinitySeconds > 0 || otherPorts.length > 0) return choosingRules(parts, target, choice);
  const first = translation(target, `${endpoints[0]?.ip}`, `:${port}`);
  if (endpoints.length === 1) return [first];
  const address = choice.parts === undefined ? parts.randomOf(endpoints.map(({ ip }) => ip)) : undefined;
  // While the list shrinks, a packet can meet the old rule and the new elements. The second rule takes it.
  if (address !== undefined) return [translation(target, address, ` : ${port}`), first];
  const { keys, modulus } = randomKeys(choice);
  const choices = endpoints.map(({ ip }, index) => `${keys[index]} : ${ip}`).join(', ');
  return [translation(target, `numgen random mod ${modulus} map { ${choices} }`, `:${port}`)];
}

/** Translates only the address, for all protocols. Empty without endpoints, and a single rule without `randomOf`. */
export function anyPortRules(
  choice: EndpointChoice<{ readonly ip: string }>,
  randomOf?: RulesetParts['randomOf'],
): readonly string[] {
  const ips = choice.preferred.map(({ ip }) => ip);
  const first = ips.slice(0, 1).map((ip) => `dnat ip to ${ip}`);
  if (ips.length <= 1) return first;
  const address = choice.parts === undefined ? randomOf?.(ips) : undefined;
  if (address !== undefined) return [`dnat ip to ${address}`, ...first];
  const { keys, modulus } = randomKeys(choice);
  return [`dnat ip to numgen random mod ${modulus} map { ${ips.map((ip, at) => `${keys[at]} : ${ip}`).join(', ')} }`];
}

/** The random numbers that the endpoints of a canary divide among them. */
const splitNumbers = 1_000_000;

/** The random number, or the interval of them, that selects each preferred endpoint. */
function randomKeys<E>({ parts, preferred }: EndpointChoice<E>): { keys: string[]; modulus: number } {
  const widths = new Map(
    parts?.flatMap(({ fraction, preferred: own }) =>
      own.map((endpoint) => [endpoint, Math.round((splitNumbers * fraction) / own.length)] as const),
    ),
  );
  let modulus = 0;
  const keys = preferred.map((endpoint) => {
    const first = modulus;
    modulus += Math.max(1, widths.get(endpoint) ?? 1);
    return modulus === first + 1 ? String(first) : `${first}-${modulus - 1}`;
  });
  return { keys, modulus };
}

/** nft requires the protocol match in the same rule as the port translation. */
function translation({ keepsPort, protocol }: ServiceTarget, address: string, portSuffix: string): string {
  return `meta l4proto ${protocol} dnat ip to ${address}${keepsPort ? '' : portSuffix}`;
}

/**
 * One chain per endpoint. With session affinity, a recently seen client goes to the same endpoint again. The kernel
 * keeps the clients in dynamic sets, which survive our updates.
 */
function choosingRules(
  { sets, chains }: RulesetParts,
  target: ServiceTarget,
  choice: EndpointChoice<TargetEndpoint>,
): readonly string[] {
  const { keys, modulus } = randomKeys(choice);
  const { protocol, affinitySeconds, name, port } = target;
  const isSticky = affinitySeconds > 0;
  const ids = choice.preferred.map((endpoint) => {
    const id = hashOf(name, protocol, String(port), endpoint.ip, String(endpoint.port));
    const remember = `update @seen-${id} { ip saddr timeout ${affinitySeconds}s }`;
    const translate = translation(target, endpoint.ip, `:${endpoint.port}`);
    chains.set(`end-${id}`, { rules: isSticky ? [remember, translate] : [translate] });
    const declaration = `type ipv4_addr; flags dynamic,timeout; timeout ${affinitySeconds}s;`;
    if (isSticky) sets.set(`seen-${id}`, { kind: 'set', declaration });
    return id;
  });
  const choices = ids.map((id, index) => `${keys[index]} : goto end-${id}`).join(', ');
  const known = isSticky ? ids.map((id) => `ip saddr @seen-${id} goto end-${id}`) : [];
  return [...known, `numgen random mod ${modulus} vmap { ${choices} }`];
}

function hashOf(...parts: readonly string[]): string {
  return createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 12);
}
