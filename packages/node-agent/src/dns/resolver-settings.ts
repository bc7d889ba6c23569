import type { Pod, PodDNSConfigOption } from '@berth/api';
import { hasDockerResolver } from '@berth/api/stack';
import { dockerResolverAddress } from '../network/pod-resolver.ts';

/** A resolver configuration (resolv.conf(5)). */
export interface ResolverSettings {
  readonly nameservers: readonly string[];
  readonly searches: readonly string[];
  /** e.g. `ndots:5`. */
  readonly options: readonly string[];
}

export interface ClusterResolver {
  /** Address of the DNS server of this node. */
  readonly address: string;
  readonly clusterDomain: string;
}

/** Kubernetes' limits. Further entries are dropped. */
const nameserversMax = 3;
const searchesMax = 32;
const searchCharactersMax = 2048;

export function parseResolverSettings(text: string): ResolverSettings {
  const lines = text
    .split('\n')
    .map((line) =>
      line
        .replace(/[#;].*/, '')
        .trim()
        .split(/\s+/),
    )
    .filter(([keyword]) => keyword !== '');
  const all = (keyword: string) => lines.filter(([first]) => first === keyword).map(([, ...rest]) => rest);
  return {
    nameservers: all('nameserver').flatMap(([address]) => address ?? []),
    searches: all('search').at(-1) ?? all('domain').at(-1) ?? [],
    options: all('options').flat(),
  };
}

export function formatResolverSettings({ nameservers, searches, options }: ResolverSettings): string {
  return [
    ...(searches.length === 0 ? [] : [`search ${searches.join(' ')}`]),
    ...nameservers.map((address) => `nameserver ${address}`),
    ...(options.length === 0 ? [] : [`options ${options.join(' ')}`]),
    '',
  ].join('\n');
}

/** The contents of a pod's /etc/resolv.conf, according to its `dnsPolicy` and `dnsConfig`. */
export function podResolverSettings(pod: Pod, cluster: ClusterResolver, host: ResolverSettings): ResolverSettings {
  const { nameservers = [], searches = [], options = [] } = pod.spec.dnsConfig ?? {};
  // The node asks the pod's own servers. If they were listed, musl would take their denial of a service's name.
  if (hasDockerResolver(pod))
    return {
      nameservers: [dockerResolverAddress],
      searches: boundedSearches([...new Set((searches.length > 0 ? searches : host.searches).map(plainDomain))]),
      options: mergedOptions(['ndots:0'], options),
    };
  const base = basicSettings(pod, cluster, host);
  return {
    nameservers: [...new Set([...base.nameservers, ...nameservers])].slice(0, nameserversMax),
    searches: boundedSearches([...new Set([...base.searches, ...searches].map(plainDomain))]),
    options: mergedOptions(base.options, options),
  };
}

function basicSettings(
  pod: Pod,
  { address, clusterDomain }: ClusterResolver,
  host: ResolverSettings,
): ResolverSettings {
  const { dnsPolicy = 'ClusterFirst', hostNetwork } = pod.spec;
  if (dnsPolicy === 'None') return { nameservers: [], searches: [], options: [] };
  const asksCluster = dnsPolicy === 'ClusterFirstWithHostNet' || (dnsPolicy === 'ClusterFirst' && hostNetwork !== true);
  const reachable = hostNetwork === true ? host.nameservers : host.nameservers.filter((each) => !isLoopback(each));
  if (!asksCluster || address === '') {
    // A pod cannot reach a resolver on the host's loopback address, so the node's DNS server forwards for it.
    const nameservers = reachable.length === 0 && address !== '' ? [address] : reachable;
    return { ...host, nameservers };
  }
  const own = [`${pod.metadata.namespace}.svc.${clusterDomain}`, `svc.${clusterDomain}`, clusterDomain];
  return { nameservers: [address], searches: [...own, ...host.searches], options: ['ndots:5'] };
}

export function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}

/** An option of the pod replaces one of the same name. */
function mergedOptions(base: readonly string[], own: readonly PodDNSConfigOption[]): readonly string[] {
  const named = new Set(own.map(({ name }) => name));
  const kept = base.filter((option) => !named.has(option.split(':')[0]));
  return [
    ...kept,
    ...own.map(({ name, value }) => (value === undefined || value === '' ? `${name}` : `${name}:${value}`)),
  ];
}

/** systemd-resolved writes `search .` for an empty list, and musl before 1.2.4 rejects names with two trailing dots. */
function plainDomain(search: string): string {
  return search.replace(/\.+$/, '');
}

function boundedSearches(all: readonly string[]): readonly string[] {
  const searches = all.filter((search) => search !== '');
  const kept: string[] = [];
  let characters = 0;
  for (const search of searches.slice(0, searchesMax)) {
    characters += search.length + 1;
    if (characters > searchCharactersMax) break;
    kept.push(search);
  }
  return kept;
}
