import { isIpv4, splitAddress } from '@berth/api';
import type { agentV1 } from '@berth/wire';

/** Where this node reaches the servers. The keys are advertised addresses, as `host:port`. */
export interface ApiAddresses {
  readonly translations: Readonly<Record<string, { readonly address: string; readonly ip: string }>>;
  isMissing(advertised: string): boolean;
  onChange(listener: () => void): Disposable;
}

/** Sends the clients of the `kubernetes` Service to the addresses at which the agent itself reaches the servers. */
export function withReachableApi(
  services: readonly agentV1.ServiceEntry[],
  addresses: ApiAddresses | undefined,
): readonly agentV1.ServiceEntry[] {
  if (addresses === undefined) return services;
  const keyOf = ({ ip, port }: agentV1.Endpoint) => `${ip}:${port}`;
  const translated = (endpoint: agentV1.Endpoint): agentV1.Endpoint => {
    const to = addresses.translations[keyOf(endpoint)];
    // Pods must not reach the host's loopback.
    if (to === undefined || !isIpv4(to.ip) || to.ip.startsWith('127.')) return endpoint;
    return { ...endpoint, ip: to.ip, port: splitAddress(to.address).port };
  };
  return services.map((service) => {
    if (service.namespace !== 'default' || service.name !== 'kubernetes') return service;
    const ports = service.ports.map((port) => {
      const found = port.endpoints.filter((endpoint) => !addresses.isMissing(keyOf(endpoint)));
      return { ...port, endpoints: (found.length > 0 ? found : port.endpoints).map(translated) };
    });
    return { ...service, ports };
  });
}
