import type { NetworkPolicy, NetworkPolicyPeer, NetworkPolicyPort } from '@berth/api';
import { proxyPeer } from '@berth/api/network-policy';
import { hasOnlyInternalNetworks, networkLabels, networksOf } from './networks.ts';
import {
  type ComposeService,
  type Conversion,
  givenName,
  isExternal,
  labelsOf,
  metadataOf,
  objectName,
  serviceLabel,
} from './object-parts.ts';
import { isLoopback, publishedPorts } from './ports.ts';

/**
 * One policy for each service with a network of its own. It admits the services that share a network with it, the
 * ingress proxy, and every client on its published ports. If all its networks are internal, it also restricts egress.
 */
export function networkPolicies(
  groups: readonly { readonly main: ComposeService; readonly members: readonly ComposeService[] }[],
  conversion: Conversion,
): readonly NetworkPolicy[] {
  warnOfPrivateNetworks(conversion);
  // Services of other profiles may be running.
  const inactive = [...conversion.project.inactive].map(([name, fields]) => ({ name, fields }));
  const attached = [...groups.map(({ main }) => main), ...inactive]
    .map((service) => ({ name: objectName(service.name), keys: networksOf(service, conversion).map(({ key }) => key) }))
    .filter(({ keys }) => keys.length > 0);
  return groups.flatMap(({ main, members }) => {
    const networks = networksOf(main, conversion);
    if (networks.length === 0) return [];
    const neighbors = attached
      .filter(({ keys }) => networks.some(({ key }) => keys.includes(key)))
      .map(({ name }) => name);
    const only = { matchExpressions: [{ key: serviceLabel, operator: 'In', values: neighbors.toSorted() }] };
    const peers: readonly NetworkPolicyPeer[] = [
      { podSelector: { matchLabels: labelsOf(conversion), ...(neighbors.length < attached.length && only) } },
      ...Object.keys(networkLabels(main, conversion)).map((label) => ({
        namespaceSelector: {},
        podSelector: { matchLabels: { [label]: 'true' } },
      })),
    ];
    const published = [main, ...members].flatMap((each) => publishedPorts(each, conversion));
    // The node reaches its pods anyway, and no other client may use a port of its loopback address.
    const ports = portRanges(published.filter(({ hostIp }) => !isLoopback(hostIp)));
    const isInternal = hasOnlyInternalNetworks(main, conversion);
    const spec = {
      podSelector: { matchLabels: labelsOf(conversion, main.name) },
      policyTypes: isInternal ? ['Ingress', 'Egress'] : ['Ingress'],
      ingress: [{ from: [...peers, proxy] }, ...(ports.length > 0 ? [{ ports }] : [])],
      ...(isInternal && { egress: [{ to: peers }] }),
    };
    const metadata = metadataOf(conversion, policyName(objectName(main.name)), { service: main.name });
    return [{ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }];
  });
}

export function policyName(workload: string): string {
  return `${workload}-networks`;
}

const proxy: NetworkPolicyPeer = {
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': proxyPeer.namespace } },
  podSelector: { matchLabels: proxyPeer.labels },
};

/** Joins consecutive ports, because a file may publish thousands. */
export function portRanges(
  ports: readonly { readonly protocol: string; readonly target: number }[],
): readonly NetworkPolicyPort[] {
  return [...Map.groupBy(ports, ({ protocol }) => protocol)].flatMap(([protocol, own]) => {
    const targets = new Set(own.map(({ target }) => target));
    return [...targets]
      .filter((port) => !targets.has(port - 1))
      .map((port) => {
        let endPort = port;
        while (targets.has(endPort + 1)) endPort += 1;
        return { protocol, port, ...(endPort > port && { endPort }) };
      });
  });
}

/** In Docker, a project can join the default network of another one without that project's consent. */
function warnOfPrivateNetworks({ problems, project }: Conversion): void {
  const networks = project.top.fields('networks');
  for (const key of networks?.names ?? []) {
    const definition = networks?.fields(key);
    if (definition === undefined || !isExternal(definition)) continue;
    const owner = /^(.+)_default$/.exec(givenName(key, definition))?.[1];
    if (owner !== undefined)
      problems.warn(
        definition.value.at,
        `the stack ${owner} admits other stacks only if it sets networks.default.attachable: true`,
      );
  }
}
