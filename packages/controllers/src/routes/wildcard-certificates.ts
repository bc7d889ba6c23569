import type { HostPattern } from '@berth/api';
import type { HostClaims } from './host-claims.ts';
import { ingressWildcardOf, isWildcard } from './host-patterns.ts';
import type { CompiledIngress } from './ingress-compiler.ts';

export interface WildcardCertificate {
  readonly source: CompiledIngress;
  /** The key in `source.entries`. */
  readonly key: string;
}

/**
 * Finds the certificate for a host that has none of its own: one for the wildcard above it, from the host's owner or
 * else from a namespace that shares the wildcard with the owner. Each namespace can thus list the same wildcard.
 */
export function wildcardCertificates(
  claims: HostClaims,
  sources: readonly CompiledIngress[],
): (host: HostPattern) => WildcardCertificate | undefined {
  const own = new Map<string, WildcardCertificate>();
  const shared = new Map<HostPattern, WildcardCertificate[]>();
  for (const source of sources)
    for (const { certificates, host } of source.parts) {
      const [key] = certificates;
      if (key === undefined || !isWildcard(host)) continue;
      if (!own.has(`${source.namespace} ${host}`)) own.set(`${source.namespace} ${host}`, { source, key });
      if (source.sharedWith.size > 0 && claims.owns(source.namespace, host))
        (shared.get(host) ?? shared.set(host, []).get(host))?.push({ source, key });
    }
  return (host) => {
    if (own.size === 0) return undefined;
    const [owner = '', wildcard = ''] = [claims.ownerOf(host), ingressWildcardOf(host)];
    return (
      own.get(`${owner} ${wildcard}`) ??
      shared.get(wildcard)?.find(({ source }) => source.sharedWith.has(owner) || source.sharedWith.has('*'))
    );
  };
}
