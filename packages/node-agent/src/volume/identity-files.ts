import type { Pod } from '@berth/api';
import { defaultHostname, extraHostsOf, hostGatewayNamesOf, ownNamesOf } from '@berth/api/stack';

/** What `hostname` prints in the pod's containers: at most 64 characters, the kernel's limit. */
export function podHostname(pod: Pod, clusterDomain: string): string {
  if (pod.spec.hostnameOverride !== undefined) return pod.spec.hostnameOverride;
  const short = shortHostname(pod);
  const full = qualifiedName(pod, clusterDomain);
  return pod.spec.setHostnameAsFQDN === true && full !== undefined && full.length <= 64 ? full : short;
}

function shortHostname(pod: Pod): string {
  return defaultHostname(pod.spec.hostname ?? pod.metadata.name ?? '');
}

function qualifiedName(pod: Pod, clusterDomain: string): string | undefined {
  const { subdomain } = pod.spec;
  if (subdomain === undefined || subdomain === '') return undefined;
  return `${shortHostname(pod)}.${subdomain}.${pod.metadata.namespace}.svc.${clusterDomain}`;
}

/** The pod's /etc/hosts; the first line is Kubernetes' own, since tools look for it. */
export function hostsFile(pod: Pod, podIp: string, clusterDomain: string, nodeIp = ''): string {
  const short = shortHostname(pod);
  const full = pod.spec.hostnameOverride ?? qualifiedName(pod, clusterDomain) ?? short;
  const own = [...new Set([full, ...(full.startsWith(`${short}.`) ? [short] : []), ...ownNamesOf(pod.metadata)])].join(
    '\t',
  );
  return [
    '# Kubernetes-managed hosts file.',
    '127.0.0.1\tlocalhost',
    '::1\tlocalhost ip6-localhost ip6-loopback',
    'fe00::0\tip6-localnet',
    'fe00::0\tip6-mcastprefix',
    'fe00::1\tip6-allnodes',
    'fe00::2\tip6-allrouters',
    ...(podIp === '' ? [] : [`${podIp}\t${own}`]),
    ...aliasLines(pod, nodeIp),
    '',
  ].join('\n');
}

/** A `hostNetwork` pod gets the host's /etc/hosts. */
export function hostNetworkHostsFile(pod: Pod, machineHosts: string, podIp = '', nodeIp = ''): string {
  const own = ownNamesOf(pod.metadata).map((name) => `${podIp}\t${name}`);
  return [
    '# Kubernetes-managed hosts file (host network).',
    machineHosts.trimEnd(),
    ...(podIp === '' ? [] : own),
    ...aliasLines(pod, nodeIp),
    '',
  ].join('\n');
}

function aliasLines(pod: Pod, nodeIp: string): readonly string[] {
  const ofNode = nodeIp === '' ? [] : hostGatewayNamesOf(pod.metadata);
  const aliases = [
    ...(pod.spec.hostAliases ?? []),
    ...extraHostsOf(pod.metadata),
    ...(ofNode.length > 0 ? [{ ip: nodeIp, hostnames: ofNode }] : []),
  ];
  if (aliases.length === 0) return [];
  return [
    '',
    '# Entries added by HostAliases.',
    ...aliases.map(({ ip, hostnames }) => [ip, ...(hostnames ?? [])].join('\t')),
  ];
}
