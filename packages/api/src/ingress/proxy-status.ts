import type { Node } from '../core/v1/node.ts';
import { type Cidr, cidrSize, formatIpv4 } from '../text/ipv4.ts';

/** The servers record the state of a node's ingress proxy in this annotation of the Node. */
export const proxyStatusAnnotation = 'berth.dev/ingress-proxy';

export type ProxyStatus =
  | {
      readonly state: 'ready';
      /** The ports on which the proxy listens. */
      readonly ports: readonly number[];
      /** The ACME tokens that it serves. */
      readonly challenges: readonly string[];
      /** Why it cannot serve entries, by their keys in the route table. */
      readonly faults?: Readonly<Record<string, string>>;
      /** Why it still serves earlier routes. */
      readonly stale?: string;
      /** It can hold requests until a workload has been woken. */
      readonly holds?: true;
    }
  | { readonly state: 'failed'; readonly message: string };

/** The proxy has the last usable address of its node's pod CIDR, which no new pod gets. */
export function proxyAddressOf(podCidr: Cidr): string {
  return formatIpv4(podCidr.base + cidrSize(podCidr) - 2);
}

/** Only for frozen objects, such as those of a server's cache. The status of every route reads all nodes. */
const knownStatuses = new WeakMap<object, ProxyStatus | undefined>();
const knownProxyNodes = new WeakMap<readonly Node[], readonly Node[]>();

/** Undefined if the node runs no proxy, or if the annotation is malformed. */
export function proxyStatusOf({ metadata: { annotations } }: Node): ProxyStatus | undefined {
  const text = annotations?.[proxyStatusAnnotation];
  if (annotations === undefined || text === undefined) return undefined;
  try {
    const status = knownStatuses.get(annotations) ?? checkedProxyStatus(JSON.parse(text));
    if (Object.isFrozen(annotations)) knownStatuses.set(annotations, status);
    return status;
  } catch {
    return undefined;
  }
}

export function checkedProxyStatus(value: unknown): ProxyStatus | undefined {
  const { state, ports, challenges, faults, stale, holds, message } = (value ?? {}) as Record<string, unknown>;
  if (state === 'failed' && typeof message === 'string') return { state, message };
  if (state !== 'ready' || !Array.isArray(ports) || !Array.isArray(challenges)) return undefined;
  const isValid = ports.every(Number.isInteger) && challenges.every((token) => typeof token === 'string');
  if (!isValid) return undefined;
  if (typeof faults !== 'object' || faults === null) return { state, ports, challenges };
  const texts = Object.entries(faults).filter(([, fault]) => typeof fault === 'string');
  return {
    state,
    ports,
    challenges,
    faults: Object.fromEntries(texts),
    ...(typeof stale === 'string' ? { stale } : {}),
    ...(holds === true && { holds }),
  };
}

/** The status of a proxy that receives traffic: it is ready, and so is its node. */
export function servingProxyOf(node: Node): Extract<ProxyStatus, { state: 'ready' }> | undefined {
  const isReady = node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  const status = proxyStatusOf(node);
  return isReady === true && status?.state === 'ready' ? status : undefined;
}

/** Whether there is a proxy that receives traffic, and every such proxy serves the ACME token. */
export function isChallengeServed(nodes: readonly Node[], token: string): boolean {
  const proxies = proxyNodes(nodes).flatMap((node) => servingProxyOf(node) ?? []);
  return proxies.length > 0 && proxies.every(({ challenges }) => challenges.includes(token));
}

/** `false` excludes a node. If any node has `true`, only such nodes run a proxy. */
export const proxyNodeLabel = 'berth.dev/ingress';

/** The nodes that run a proxy while there are routes. Only they receive the routes and private keys. */
export function proxyNodes<T extends Node>(nodes: readonly T[]): readonly T[] {
  const known = knownProxyNodes.get(nodes) as readonly T[] | undefined;
  if (known !== undefined) return known;
  const labelled = nodes.filter(({ metadata }) => metadata.labels?.[proxyNodeLabel] === 'true');
  const found =
    labelled.length > 0 ? labelled : nodes.filter(({ metadata }) => metadata.labels?.[proxyNodeLabel] !== 'false');
  if (Object.isFrozen(nodes)) knownProxyNodes.set(nodes, found);
  return found;
}

/** The nodes whose proxies answer 503 for a sleeping workload, because of an HAProxy without Lua. */
export function proxiesWithoutHolding(nodes: readonly Node[]): readonly string[] {
  return proxyNodes(nodes).flatMap((node) => {
    const status = proxyStatusOf(node);
    const cannotHold = status?.state === 'ready' && status.holds !== true;
    return cannotHold ? (node.metadata.name ?? '') : [];
  });
}
