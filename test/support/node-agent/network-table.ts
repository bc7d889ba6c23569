import type { agentV1 } from '@berth/wire';

export function endpoint(ip: string, change: Partial<agentV1.Endpoint> = {}): agentV1.Endpoint {
  return {
    ip,
    port: 8080,
    ready: true,
    serving: true,
    terminating: false,
    nodeName: 'n1',
    hostname: '',
    zone: '',
    forZones: [],
    forNodes: [],
    ...change,
  };
}

export function port(endpoints: agentV1.Endpoint[], change: Partial<agentV1.ServicePort> = {}): agentV1.ServicePort {
  return { name: 'http', protocol: 'TCP', port: 80, nodePort: 0, endpoints, balancerIps: [], ...change };
}

export function service(
  ports: agentV1.ServicePort[],
  change: Partial<agentV1.ServiceEntry> = {},
): agentV1.ServiceEntry {
  return {
    namespace: 'default',
    name: 'web',
    clusterIp: '10.96.0.10',
    ports,
    affinitySeconds: 0,
    externalName: '',
    publishNotReadyAddresses: false,
    externalIps: [],
    sourceRanges: [],
    externalTrafficPolicy: 'Cluster',
    internalTrafficPolicy: 'Cluster',
    ...change,
  };
}

/** The headless Service of a service of the stack `shop`. A replica's pod is named after the end of its address. */
export function stackService(
  name: string,
  endpoints: agentV1.Endpoint[],
  own: Partial<agentV1.StackReplicas> = {},
  change: Partial<agentV1.ServiceEntry> = {},
): agentV1.ServiceEntry {
  const replicas = {
    addresses: endpoints.map(({ ip }) => ip),
    starting: [],
    replicas: endpoints.map(({ ip }) => ({ ip, podName: `${name}-pod${ip.split('.').at(-1)}` })),
    containerName: `shop-${name}-{n}`,
    networks: ['shop_default'],
    staticAddresses: [],
  };
  const stack = { stack: 'shop', service: name, own: { ...replicas, ...own } };
  const headless = { clusterIp: '', publishNotReadyAddresses: true, prefersReady: true };
  return service([port(endpoints)], { name, ...headless, stack, ...change });
}
