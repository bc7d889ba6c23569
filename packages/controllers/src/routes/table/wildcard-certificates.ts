import type { HostPattern, PersistentMap } from '@berth/api';
import type { CompiledIngress } from '../ingress/ingress-compiler.ts';
import type { HostOwner } from '../inputs/host-claims.ts';
import { coveringPatterns, everyHost, ingressWildcardOf, isWildcard } from '../inputs/host-patterns.ts';
import { systemNamespace } from '../inputs/route-inputs.ts';
import type { NamespaceFragment } from './namespace-fragment.ts';

interface WildcardCertificate {
  readonly source: CompiledIngress;
  /** The key in `source.entries`. */
  readonly key: string;
}

/** The certificates of wildcards that a host without one of its own may use. */
export interface WildcardCertificates {
  /** For the wildcard directly above it, or for every host: from its owner, or from a namespace that shares it. */
  readonly covering: WildcardCertificate | undefined;
  /** For any wildcard above it, also from `kube-system`. */
  readonly fallback: WildcardCertificate | undefined;
}

export function hasWildcardCertificate({ parts }: CompiledIngress): boolean {
  return parts.some(({ certificates, host }) => certificates.length > 0 && isWildcard(host));
}

/** Whether its wildcard certificates may serve the hosts of other namespaces. */
export function isOffered({ namespace, sharedWith }: CompiledIngress): boolean {
  return sharedWith.size > 0 || namespace === systemNamespace;
}

/** A namespace's own certificate comes first, so each namespace can list the same wildcard. */
export function wildcardCertificates(
  owners: PersistentMap<HostOwner>,
  fragments: ReadonlyMap<string, NamespaceFragment>,
): (host: HostPattern) => WildcardCertificates {
  const byNamespace = new Map<string, ReadonlyMap<HostPattern, readonly WildcardCertificate[]>>();
  const listed = (namespace: string, wildcard: HostPattern): readonly WildcardCertificate[] => {
    const known = byNamespace.get(namespace) ?? certificatesIn(fragments.get(namespace));
    byNamespace.set(namespace, known);
    return known.get(wildcard) ?? [];
  };
  return (host) => {
    const owner = owners.get(host)?.namespace ?? '';
    const usable = (wildcard: HostPattern) =>
      listed(owner, wildcard)[0] ??
      listed(owners.get(wildcard)?.namespace ?? '', wildcard).find(
        ({ source: { sharedWith } }) => sharedWith.has(owner) || sharedWith.has('*'),
      );
    const covering = usable(ingressWildcardOf(host) ?? everyHost) ?? usable(everyHost);
    const above = covering === undefined ? coveringPatterns(host).filter(isWildcard) : [];
    const [fallback] = above.flatMap((wildcard) => usable(wildcard) ?? listed(systemNamespace, wildcard)[0] ?? []);
    return { covering, fallback };
  };
}

function certificatesIn(fragment: NamespaceFragment | undefined) {
  const all = (fragment?.ingresses ?? []).flatMap((source) =>
    source.parts.flatMap(({ certificates: [key], host }) => (key && isWildcard(host) ? { source, key, host } : [])),
  );
  return Map.groupBy(all, ({ host }) => host);
}
