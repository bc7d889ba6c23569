import { isIpv4, splitAddress } from '@berth/api';
import { type agentV1, entryKey } from '@berth/wire';

/** Where this node reaches the servers. The keys are advertised addresses, as `host:port`. */
export interface ApiAddresses {
  readonly translations: Readonly<Record<string, { readonly address: string; readonly ip: string }>>;
  isMissing(advertised: string): boolean;
  onChange(listener: () => void): Disposable;
}

/** Where the rules send the clients of one address of the `kubernetes` Service. */
export interface ApiTarget {
  readonly clusterIp: string;
  readonly servicePort: number;
  readonly ip: string;
  readonly port: number;
}

const keyOf = ({ ip, port }: agentV1.Endpoint): string => `${ip}:${port}`;
export const apiServiceKey = 'default/kubernetes';
const isApiService = (service: agentV1.ServiceEntry): boolean => entryKey(service) === apiServiceKey;

/** Sends the clients of the `kubernetes` Service to the addresses at which the agent itself reaches the servers. */
export function withReachableApi(
  service: agentV1.ServiceEntry,
  addresses: ApiAddresses | undefined,
): agentV1.ServiceEntry {
  if (addresses === undefined || !isApiService(service)) return service;
  const ports = service.ports.map((port) => {
    const found = port.endpoints.filter((endpoint) => !addresses.isMissing(keyOf(endpoint)));
    const endpoints = found.length > 0 ? found : port.endpoints;
    return { ...port, endpoints: endpoints.map((endpoint) => translated(endpoint, addresses)) };
  });
  return { ...service, ports };
}

/** The servers that are ready and that this node reaches, by advertised address. */
export function readyApiTargets(
  services: readonly agentV1.ServiceEntry[],
  addresses: ApiAddresses | undefined,
): ReadonlyMap<string, ApiTarget> {
  const { clusterIp = '', ports = [] } = services.find(isApiService) ?? {};
  return new Map(
    ports.flatMap(({ port: servicePort, endpoints }) =>
      endpoints
        .filter((endpoint) => endpoint.ready && addresses?.isMissing(keyOf(endpoint)) !== true)
        .map((endpoint): [string, ApiTarget] => {
          const { ip, port } = translated(endpoint, addresses);
          return [keyOf(endpoint), { clusterIp, servicePort, ip, port }];
        }),
    ),
  );
}

function translated(endpoint: agentV1.Endpoint, addresses: ApiAddresses | undefined): agentV1.Endpoint {
  const to = addresses?.translations[keyOf(endpoint)];
  // Pods must not reach the host's loopback.
  if (to === undefined || !isIpv4(to.ip) || to.ip.startsWith('127.')) return endpoint;
  return { ...endpoint, ip: to.ip, port: splitAddress(to.address).port };
}
