import { resources, type ServiceSpec } from '@berth/api';
import { createRegistry, type ObjectCache, openObjectCache, type Registry, type WriteContext } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { admin } from '../../../../test/support/registry/registry-fixture.ts';
import { rbacAuthorizer } from '../../src/authz/authorization.ts';
import { loadBalancerPorts, serviceAddressOwners } from '../../src/authz/service-address-owners.ts';
import { settingsAdmission } from '../../src/settings/config-maps.ts';

const nodeIp = '192.0.2.1';
const serverOnlyIp = '192.0.2.9';
const outsideIp = '198.51.100.7';
const servers = [nodeIp, serverOnlyIp].map((ip) => ({
  apiAddress: `${ip}:6443`,
  gatewayAddress: `${ip}:6444`,
  peerAddress: `${ip}:6445`,
}));
const ed: WriteContext = { requester: { user: 'ed', groups: [] }, cause: 'user:ed' };

let resourcesOfTest: AsyncDisposableStack;
let cache: ObjectCache;
let registry: Registry;
let objects: PlainObjects;
/** Writes as the release did, without the new steps. */
let unchecked: PlainObjects;
let newest: () => Promise<void>;
let nowMs: number;

beforeEach(async () => {
  resourcesOfTest = new AsyncDisposableStack();
  nowMs = Date.UTC(2026, 0, 1);
  const world = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => nowMs } };
  const store = resourcesOfTest.use(memoryStore(realWorld));
  cache = resourcesOfTest.use(openObjectCache({ store, world }));
  newest = async () => void (await cache.waitFor(store.status().revision));
  const ranges = { podCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };
  const authorize = rbacAuthorizer({ cache, newest });
  const owners = serviceAddressOwners({ cache, newest, authorize, servers: () => servers, ...ranges });
  const admission = [owners, settingsAdmission('cluster.local')];
  const nodePorts = { first: 30_000, last: 30_009 };
  registry = createRegistry({ store, world, admission, nodePorts, portsInUse: () => loadBalancerPorts(cache) });
  objects = new PlainObjects(registry);
  unchecked = new PlainObjects(createRegistry({ store, world }));
  for (const name of ['a', 'b', 'kube-system'])
    await objects.create('namespaces', undefined, { metadata: { name } }, admin);
  const node = { metadata: { name: 'n1' }, status: { addresses: [{ type: 'InternalIP', address: nodeIp }] } };
  await objects.create('nodes', undefined, node, admin);
});
afterEach(() => resourcesOfTest.disposeAsync());

async function create(namespace: string, spec: Partial<ServiceSpec>, context = admin, name = 'web'): Promise<void> {
  nowMs += 1_000;
  await objects.create(
    'services',
    namespace,
    { metadata: { name }, spec: { ports: [{ port: 80 }], ...spec } },
    context,
  );
  await newest();
}

const external = (ip: string, port = 80): Partial<ServiceSpec> => ({ externalIPs: [ip], ports: [{ port }] });
const nodePort = (number: number): Partial<ServiceSpec> => ({
  type: 'NodePort',
  ports: [{ port: 80, nodePort: number }],
});
const balancer = (port: number): Partial<ServiceSpec> => ({
  type: 'LoadBalancer',
  allocateLoadBalancerNodePorts: false,
  ports: [{ port }],
});

describe('external IPs', () => {
  test('are open to administrators, at a node that is also a server too', async () => {
    await expect(create('a', { externalIPs: [outsideIp, nodeIp] })).resolves.toBeUndefined();
  });

  test('need a cluster-wide permission, which can name addresses', async () => {
    const subjects = [{ kind: 'User', name: 'ed' }];
    const grant = async (name: string, rule: object, namespace?: string): Promise<void> => {
      await objects.create(resources.clusterRoles.resource, undefined, { metadata: { name }, rules: [rule] }, admin);
      const bindings = namespace === undefined ? resources.clusterRoleBindings : resources.roleBindings;
      const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name };
      await objects.create(bindings.resource, namespace, { metadata: { name }, subjects, roleRef }, admin);
    };
    await grant('all', { apiGroups: ['*'], resources: ['*'], verbs: ['*'] }, 'b');
    await expect(create('b', external(outsideIp), ed)).rejects.toThrow(
      `user "ed" may not use the external IP ${outsideIp}`,
    );
    await grant('one', {
      apiGroups: ['berth.dev'],
      resources: ['externalips'],
      verbs: ['use'],
      resourceNames: [outsideIp],
    });
    await create('b', external(outsideIp), ed);
    await expect(create('b', external(nodeIp), ed, 'second')).rejects.toThrow('may not use');
  });

  test.each([
    ['10.96.0.1', 443, 'must be outside the service range 10.96.0.0/16'],
    ['10.244.1.5', 80, 'must be outside the pod range 10.244.0.0/16'],
    [nodeIp, 6444, 'port 6444/TCP at this address belongs to a server of the cluster'],
    [serverOnlyIp, 22, 'must not be the address of a server that is not also a node'],
  ])('%s with port %i is rejected', async (ip, port, message) => {
    await expect(create('b', external(ip, port))).rejects.toThrow(
      `spec.externalIPs[0]: Invalid value: "${ip}": ${message}`,
    );
  });

  test('of a stored Service do not keep its owner from changing it, except by adding a port', async () => {
    await unchecked.create('services', 'b', { metadata: { name: 'old' }, spec: external('10.96.0.1') }, admin);
    const change = (spec: object) =>
      registry.patch(
        resources.services,
        { namespace: 'b', name: 'old' },
        'object',
        { type: 'merge', value: { spec } },
        ed,
      );
    await change({ selector: { app: 'new' } });
    await expect(change({ ports: [{ port: 443 }] })).rejects.toThrow('may not use');
    await change({ externalIPs: null, externalTrafficPolicy: null });
  });
});

test.each([
  ['an external IP', 'an external IP', external(outsideIp), external(outsideIp)],
  ['an external IP', 'a node port', nodePort(30_001), external(nodeIp, 30_001)],
  ['an external IP', 'a load balancer', balancer(80), external(nodeIp)],
  ['a load balancer', 'a node port', nodePort(30_001), balancer(30_001)],
  ['a node port', 'a load balancer', balancer(30_001), nodePort(30_001)],
  ['a node port', 'an external IP', external(nodeIp, 30_001), nodePort(30_001)],
])(
  '%s cannot take the port of %s, whose Service is named only in its own namespace',
  async (_new, _old, first, second) => {
    await create('a', first, admin, 'first');
    await expect(create('b', second)).rejects.toThrow(/belongs to a service in another namespace$/);
    await expect(create('a', second)).rejects.toThrow(/belongs to service first$/);
  },
);

test('a load balancer may wait for the port of another one, and share a port with an older external IP', async () => {
  await create('a', external(nodeIp));
  await create('b', balancer(80), ed);
  await expect(create('b', balancer(80), ed, 'second')).resolves.toBeUndefined();
});

test('no node port is chosen that a load balancer uses', async () => {
  const ports = Array.from({ length: 9 }, (_, at) => ({ name: `p${at}`, port: 30_001 + at }));
  await create('a', { ...balancer(0), ports });
  await create('b', { type: 'NodePort' });
  expect(cache.of(resources.services).get('b/web')?.spec.ports?.[0]?.nodePort).toBe(30_000);
});

test.each([
  [{ stubDomains: 'corp: 192.0.2.53' }, 'data[stubDomains]: Invalid value: "corp: 192.0.2.53": must be a JSON object'],
  [{ stubDomains: '{"corp.example": []}' }, 'must have at least one server'],
  [{ stubDomains: '{"svc.cluster.local": ["192.0.2.53"]}' }, 'must be outside the cluster domain cluster.local'],
  [
    { upstreamNameservers: '["ns.example"]' },
    'data[upstreamNameservers]: Invalid value: "ns.example": must be an IP address',
  ],
])('the DNS settings %j are rejected in kube-system only', async (data, message) => {
  const write = (namespace: string) =>
    objects.create('configmaps', namespace, { metadata: { name: 'kube-dns' }, data }, admin);
  await expect(write('kube-system')).rejects.toThrow(message);
  await write('a');
});
