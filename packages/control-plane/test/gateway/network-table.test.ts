import type { EndpointSlice, Node, Service } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { type NetworkState, networkTable } from '../../src/gateway/network-table.ts';

function service(name: string, spec: Service['spec']): Service {
  return { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace: 'default' }, spec };
}

function slice(name: string, of: string, rest: Partial<EndpointSlice>): EndpointSlice {
  return {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { name, namespace: 'default', labels: { 'kubernetes.io/service-name': of } },
    addressType: 'IPv4',
    ...rest,
  };
}

function node(name: string, ip: string, podCIDR: string): Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name },
    spec: { podCIDR },
    status: { addresses: [{ type: 'InternalIP', address: ip }] },
  };
}

function table(state: Partial<NetworkState>) {
  return networkTable({ services: [], slices: [], nodes: [], ...state });
}

describe('services', () => {
  test('only the Service of a stack prefers its ready pods', () => {
    const plain = service('a', { clusterIP: 'None', publishNotReadyAddresses: true });
    const ofStack = { ...plain, metadata: { ...plain.metadata, name: 'b', labels: { 'berth.dev/stack': 'shop' } } };
    expect(table({ services: [plain, ofStack] }).services.map((each) => each.prefersReady)).toEqual([undefined, true]);
  });

  test("the Service with the name of a stack's service has its addresses and replicas", () => {
    const spec = { clusterIP: 'None', selector: { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' } };
    const web = service('web', spec);
    const annotations = {
      'docker.berth.dev/container-name': 'shop-web-{n}',
      'docker.berth.dev/networks': 'shop_default,back',
      'docker.berth.dev/static-addresses': '172.20.0.2',
    };
    const own = slice('web-1', 'web', { endpoints: [{ addresses: ['10.244.0.3'], targetRef: { name: 'web-x' } }] });
    const record = { addresses: ['10.244.0.2', '10.244.0.3'], starting: ['10.244.0.3'] };
    const metadata = {
      ...own.metadata,
      labels: { ...own.metadata.labels, 'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io' },
      annotations: { 'docker.berth.dev/address-record': JSON.stringify(record) },
    };
    const { services } = table({
      services: [service('alias', spec), { ...web, metadata: { ...web.metadata, annotations } }],
      slices: [{ ...own, metadata }],
    });
    const names = { containerName: 'shop-web-{n}', networks: ['shop_default', 'back'] };
    const replicas = [{ ip: '10.244.0.3', podName: 'web-x' }];
    expect(services.map(({ stack }) => stack)).toEqual([
      { stack: 'shop', service: 'web' },
      { stack: 'shop', service: 'web', own: { ...record, ...names, replicas, staticAddresses: ['172.20.0.2'] } },
    ]);
  });

  test('each port has the endpoints of the slice port of its name', () => {
    const web = service('web', {
      clusterIP: '10.96.0.10',
      ports: [
        { name: 'http', port: 80, protocol: 'TCP', nodePort: 30_080 },
        { name: 'metrics', port: 9090 },
      ],
    });
    const hints = { forZones: [{ name: 'z1' }] };
    const endpoints = [{ addresses: ['10.244.1.5'], nodeName: 'n1', zone: 'z1', hints }];
    const ports = [
      { name: 'http', port: 8080 },
      { name: 'metrics', port: 9999 },
    ];
    const [entry] = table({ services: [web], slices: [slice('web-1', 'web', { endpoints, ports })] }).services;
    expect(entry).toMatchObject({ namespace: 'default', name: 'web', clusterIp: '10.96.0.10', affinitySeconds: 0 });
    expect(entry?.ports).toMatchObject([
      {
        name: 'http',
        protocol: 'TCP',
        port: 80,
        nodePort: 30_080,
        endpoints: [{ ip: '10.244.1.5', port: 8080, zone: 'z1', forZones: ['z1'], forNodes: [] }],
      },
      { name: 'metrics', protocol: 'TCP', port: 9090, nodePort: 0, endpoints: [{ ip: '10.244.1.5', port: 9999 }] },
    ]);
  });

  test.each([
    { conditions: undefined, wanted: { ready: true, serving: true, terminating: false } },
    { conditions: { ready: false }, wanted: { ready: false, serving: false, terminating: false } },
    {
      conditions: { ready: false, serving: true, terminating: true },
      wanted: { ready: false, serving: true, terminating: true },
    },
  ])('conditions $conditions mean $wanted', ({ conditions, wanted }) => {
    const endpoints = [{ addresses: ['10.244.1.5'], ...(conditions === undefined ? {} : { conditions }) }];
    const web = service('web', { clusterIP: '10.96.0.10', ports: [{ port: 80 }] });
    const { services } = table({ services: [web], slices: [slice('a', 'web', { endpoints, ports: [{ port: 80 }] })] });
    expect(services[0]?.ports[0]?.endpoints[0]).toMatchObject(wanted);
  });

  test('a headless service has no address; without ports its endpoints are listed under port 0', () => {
    const endpoints = [{ addresses: ['10.244.1.5'], hostname: 'db-0' }];
    const db = service('db', { clusterIP: 'None' });
    const [entry] = table({ services: [db], slices: [slice('db-1', 'db', { endpoints })] }).services;
    expect(entry?.clusterIp).toBe('');
    expect(entry?.ports).toMatchObject([{ port: 0, endpoints: [{ ip: '10.244.1.5', port: 0, hostname: 'db-0' }] }]);
  });

  test('a disconnected pod with a host name is serving but not ready, so that DNS keeps its name', () => {
    const conditions = { ready: false, serving: false, terminating: false };
    const endpoints = ['db-0', 'db-1'].map((name, at) => ({
      addresses: [`10.244.1.${at}`],
      hostname: name,
      conditions,
      targetRef: { kind: 'Pod', name },
    }));
    const [entry] = table({
      services: [service('db', { clusterIP: 'None' })],
      slices: [slice('db-1', 'db', { endpoints })],
      keepsHostName: (key) => key === 'default/db-0',
    }).services;
    expect(entry?.ports[0]?.endpoints).toMatchObject([
      { ready: false, serving: true },
      { ready: false, serving: false },
    ]);
  });

  test('an external name has nothing but its name', () => {
    const [entry] = table({ services: [service('x', { type: 'ExternalName', externalName: 'a.example' })] }).services;
    expect(entry).toMatchObject({ externalName: 'a.example', clusterIp: '', ports: [] });
  });

  test("Berth's load balancer addresses are listed for each port, and an external one's for none", () => {
    const ports = [
      { port: 80, protocol: 'TCP' },
      { port: 443, protocol: 'TCP', error: 'berth.dev/PortInUse' },
      { port: 443, protocol: 'UDP' },
    ];
    const served = [{ port: 80 }, { port: 443 }, { port: 443, protocol: 'UDP' }];
    const spec = { type: 'LoadBalancer', clusterIP: '10.96.0.10', ports: served };
    const web = { ...service('web', spec), status: { loadBalancer: { ingress: [{ ip: '10.1.0.1', ports }] } } };
    const foreign = { ...web, status: { loadBalancer: { ingress: [{ ip: '203.0.113.1' }] } } };
    const balancerIps = [web, foreign].map((each) =>
      table({ services: [each] }).services[0]?.ports.map((port) => port.balancerIps),
    );
    expect(balancerIps).toEqual([
      [['10.1.0.1'], [], ['10.1.0.1']],
      [[], [], []],
    ]);
  });

  test('session affinity defaults to three hours', () => {
    const spec = { clusterIP: '10.96.0.10', sessionAffinity: 'ClientIP' };
    const services = [
      service('a', spec),
      service('b', { ...spec, sessionAffinityConfig: { clientIP: { timeoutSeconds: 60 } } }),
    ];
    expect(table({ services }).services.map(({ affinitySeconds }) => affinitySeconds)).toEqual([10_800, 60]);
  });

  test('an endpoint that is in two slices during an update appears once; IPv6 slices are left out', () => {
    const slices = [
      slice('web-1', 'web', { endpoints: [{ addresses: ['10.244.1.5'] }], ports: [{ port: 80 }] }),
      slice('web-2', 'web', { endpoints: [{ addresses: ['10.244.1.5'] }], ports: [{ port: 80 }] }),
      slice('web-3', 'web', { addressType: 'IPv6', endpoints: [{ addresses: ['fd00::5'] }], ports: [{ port: 80 }] }),
    ];
    const { services } = table({ services: [service('web', { ports: [{ port: 80 }] })], slices });
    expect(services[0]?.ports[0]?.endpoints.map(({ ip }) => ip)).toEqual(['10.244.1.5']);
  });
});

test('routes lead to every node that has an address and a pod network', () => {
  const first = node('n1', '10.1.0.1', '10.244.1.0/24');
  const nodes = [
    node('n2', '10.1.0.2', '10.244.2.0/24'),
    {
      ...first,
      metadata: { name: 'n1', labels: { 'topology.kubernetes.io/zone': 'z1', 'topology.kubernetes.io/region': 'eu' } },
    },
    node('n3', '10.1.0.3', ''),
  ];
  expect(table({ nodes }).routes).toEqual([
    { nodeName: 'n1', nodeIp: '10.1.0.1', podCidr: '10.244.1.0/24', zone: 'z1', region: 'eu' },
    { nodeName: 'n2', nodeIp: '10.1.0.2', podCidr: '10.244.2.0/24', zone: '' },
  ]);
});

test('the order in which the state is listed does not matter', () => {
  const services = ['b', 'a'].map((name) => service(name, { clusterIP: '10.96.0.10', ports: [{ port: 80 }] }));
  const slices = ['2', '1'].map((digit) =>
    slice(`a-${digit}`, 'a', { endpoints: [{ addresses: [`10.244.1.${digit}`] }], ports: [{ port: 80 }] }),
  );
  const nodes = [node('n2', '10.1.0.2', '10.244.2.0/24'), node('n1', '10.1.0.1', '10.244.1.0/24')];
  const one = networkTable({ services, slices, nodes });
  const other = networkTable({
    services: services.toReversed(),
    slices: slices.toReversed(),
    nodes: nodes.toReversed(),
  });
  expect(one).toEqual(other);
});

describe('cluster DNS', () => {
  const nodes = [node('n1', '192.0.2.1', '10.244.1.0/24'), node('n2', '192.0.2.2', '10.244.2.0/24')];
  const metadata = { name: 'kube-dns', namespace: 'kube-system' };
  const spec = { clusterIP: '10.96.0.10', ports: [{ port: 53, protocol: 'UDP' }] };

  test("kube-dns points to the name server of the client's own node", () => {
    const [entry] = table({ nodes, services: [{ ...service('', spec), metadata }] }).services;
    expect(entry?.internalTrafficPolicy).toBe('Local');
    expect(entry?.ports[0]?.endpoints).toMatchObject([
      { ip: '10.244.1.1', port: 53, nodeName: 'n1', ready: true },
      { ip: '10.244.2.1', port: 53, nodeName: 'n2', ready: true },
    ]);
  });

  test('with a selector, or in another namespace, it is an ordinary Service', () => {
    const services = [
      { ...service('', { ...spec, selector: { app: 'coredns' } }), metadata },
      service('kube-dns', spec),
    ];
    expect(table({ nodes, services }).services.flatMap(({ ports }) => ports[0]?.endpoints)).toEqual([]);
  });

  test('the valid entries of a stored ConfigMap are sent to the nodes', () => {
    const data = {
      stubDomains: '{"Corp.Example.": ["192.0.2.53:5353", "ns.example"], "not a name": ["192.0.2.1"]}',
      upstreamNameservers: '["192.0.2.54", "[2001:db8::1]:53"]',
    };
    expect(table({ dnsConfigMap: { apiVersion: 'v1', kind: 'ConfigMap', metadata, data } }).dns).toEqual({
      stubDomains: [{ domain: 'corp.example', servers: ['192.0.2.53:5353'] }],
      upstreamServers: ['192.0.2.54', '[2001:db8::1]:53'],
    });
  });
});

test('a load balancer is sent with its health check node port and its age', () => {
  const web = service('web', { type: 'LoadBalancer', clusterIP: '10.96.0.11', healthCheckNodePort: 30_001 });
  const metadata = { ...web.metadata, creationTimestamp: '1970-01-01T00:00:02Z' };
  expect(table({ services: [{ ...web, metadata }] }).services).toMatchObject([
    { healthCheckNodePort: 30_001, createdAtMs: 2_000 },
  ]);
});
