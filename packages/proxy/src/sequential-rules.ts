import type { ProxyHost, ProxyRoute, ProxyRule, ProxyTlsHost } from '@berth/api';
import { isConditional } from './path-lookups.ts';

/**
 * The conditional rules and weighted backends of one namespace on one port. HAProxy cannot jump over them, so they take
 * time in the requests for all hosts. Further routes respond with 500.
 */
const sequentialRulesMax = 5000;
/** The conditional rules of one namespace on one host, whose own requests take longer to skip them. */
const hostRulesMax = 1200;

export const excessFault: string = `the namespace has more than ${hostRulesMax} paths with regular expressions or conditions on one host, or more than ${sequentialRulesMax} such paths and weighted backends on one port; use plain prefixes, or further hosts and namespaces`;

/** The keys of the routes that do not fit on the port of these hosts. The smallest hosts are served first. */
export function excessRoutes(
  hosts: readonly (ProxyHost | ProxyTlsHost)[],
  namespaceOf: (key: string) => string | undefined,
  validRoutes: ReadonlyMap<string, ProxyRoute>,
): ReadonlySet<string> {
  const [excess, seen, onPort] = [new Set<string>(), new Set<string>(), new Map<string | undefined, number>()];
  const charge = (counts: typeof onPort, route: string, added: number, max: number): void => {
    const count = (counts.get(namespaceOf(route)) ?? 0) + added;
    counts.set(namespaceOf(route), count);
    if (count > max) excess.add(route);
  };
  const chargeWeights = (route: string): void => {
    const action = seen.has(route) ? undefined : validRoutes.get(route)?.action;
    seen.add(route);
    if (action?.type === 'forward' && action.targets.length > 1)
      charge(onPort, route, action.targets.length, sequentialRulesMax);
  };
  for (const { route = '' } of hosts.filter((host) => host.kind === 'tlsHost')) chargeWeights(route);
  for (const { rules } of hosts
    .filter((host) => host.kind === 'host')
    .sort((a, b) => a.rules.length - b.rules.length)) {
    const onHost: typeof onPort = new Map();
    for (const { route } of rules) chargeWeights(route);
    for (const { route } of rules.filter(isConditional)) {
      charge(onHost, route, 1, hostRulesMax);
      charge(onPort, route, 1, sequentialRulesMax);
    }
  }
  return excess;
}

/** A rule that a map decides, and that matches at least the same requests. */
export function unconditional({ route, path }: ProxyRule): ProxyRule {
  return { route, path: path.type === 'regex' ? { type: 'prefix', value: '/' } : path };
}
