import { type RouteTable, resources } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { proxyNodeLabel, proxySection } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import type { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { proxyProvider } from '../../src/ingress/proxy-provider.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';

const service = { namespace: 'shop', name: 'web', port: 80 };
const table: RouteTable = {
  certificate: { kind: 'certificate', chainPem: 'chain', keyPem: 'secret' },
  route: {
    kind: 'route',
    source: { kind: 'Ingress', namespace: 'shop', name: 'web' },
    action: { type: 'forward', targets: [{ weight: 1, service }] },
  },
};
const sections = [proxyProvider({ routeTable: () => table, routeInputs: [] })];

async function connect(fixture: GatewayFixture, nodeName: string, labels: object): Promise<ScriptedAgent> {
  await fixture.registry.put(
    { resource: 'nodes', name: nodeName },
    { apiVersion: 'v1', kind: 'Node', metadata: { labels }, spec: {} },
  );
  await fixture.cache.waitFor(fixture.store.status().revision);
  const agent = await fixture.agent(nodeName);
  agent.hello({ features: { sections: [proxySection.name] } });
  await agent.next('synced');
  return agent;
}

function putSlice(fixture: GatewayFixture, conditions: readonly object[], more: object = {}): Promise<unknown> {
  const endpoints = conditions.map((each, index) => ({
    addresses: [`10.244.0.${index + 2}`],
    conditions: each,
    ...more,
    targetRef: { kind: 'Pod', name: `web-${index}` },
  }));
  const metadata = { labels: { 'kubernetes.io/service-name': 'web' } };
  const slice = { metadata, addressType: 'IPv4', ports: [{ name: 'http', port: 8080 }], endpoints };
  return fixture.registry.put({ resource: 'endpointslices.discovery.k8s.io', namespace: 'shop', name: 'web-a' }, slice);
}

test('only proxy nodes receive the private keys', async () => {
  await using fixture = await openGatewayFixture({ sections });
  const sectionsOf = ({ received }: ScriptedAgent) =>
    JSON.stringify(received.filter(({ $case }) => $case === 'section'));
  expect(sectionsOf(await connect(fixture, 'edge', { 'berth.dev/ingress': 'true' }))).toContain('secret');
  expect(sectionsOf(await connect(fixture, 'inner', {}))).not.toContain('secret');
});

test('a change of endpoints travels alone, and terminating pods serve only if no other is ready', async () => {
  await using fixture = await openGatewayFixture({ sections });
  const place = { namespace: 'shop', name: 'web' };
  await fixture.registry.put({ resource: 'services', ...place }, { spec: { ports: [{ name: 'http', port: 80 }] } });
  const metadata = { ownerReferences: [{ kind: 'ReplicaSet', name: 'web-abc', controller: true }] };
  await fixture.registry.put({ resource: 'pods', ...place, name: 'web-1' }, { metadata, spec: { containers: [] } });
  const agent = await connect(fixture, 'n1', {});
  const terminating = { ready: false, serving: true, terminating: true };
  const nextEndpoints = async () => (await agent.next('section')).entries.map(({ json }) => JSON.parse(json).endpoints);
  await putSlice(fixture, [terminating, { ready: true }]);
  expect(await nextEndpoints()).toEqual([
    [{ family: 'IPv4', address: '10.244.0.3', port: 8080, pod: 'web-1', revision: 'web-abc' }],
  ]);
  await putSlice(fixture, [terminating, { ready: false }]);
  expect(await nextEndpoints()).toMatchObject([[{ pod: 'web-0' }]]);
});

test('the request log gets the UID, the stacks and the releases of a namespace, and the age of each revision', async () => {
  const frontend = { kind: 'frontend', port: 80, protocol: 'http' } as const;
  const routeTable = { ...table, frontend };
  await using fixture = await openGatewayFixture({
    sections: [proxyProvider({ routeTable: () => routeTable, routeInputs: [] })],
  });
  const put = (resource: string, name: string, object: Record<string, unknown>) =>
    fixture.registry.put({ resource, namespace: 'shop', name }, object);
  const labels = { 'berth.dev/stack': 'blog' };
  const ownerReferences = [{ kind: 'ReplicaSet', name: 'web-abc', controller: true }];
  await fixture.registry.put({ resource: 'namespaces', name: 'shop' }, { metadata: { uid: 'u1' } });
  await put('services', 'web', { spec: { ports: [{ name: 'http', port: 80 }] } });
  await put(resources.replicaSets.resource, 'web-abc', { metadata: { creationTimestamp: '1970-01-01T00:00:07Z' } });
  await put('pods', 'web-0', { metadata: { labels, ownerReferences }, spec: { containers: [] } });
  const agent = await connect(fixture, 'n1', {});
  const next = async () => (await agent.next('section')).entries.map(({ json }) => JSON.parse(json));
  await put(resources.ingresses.resource, 'web', { metadata: { labels }, spec: {} });
  const entry = { kind: 'loggedNamespace', name: 'shop', uid: 'u1', stacks: { 'Ingress/web': 'blog' } };
  expect(await next()).toEqual([{ ...entry, releases: [] }]);
  await put('secrets', 'blog.release.1', { type: 'berth.dev/release', data: { release: btoa('damaged') } });
  const release = btoa(JSON.stringify({ result: 'served', time: '1970-01-01T00:00:05Z', user: 'ann' }));
  await put('secrets', 'blog.release.2', { type: 'berth.dev/release', data: { release } });
  expect(await next()).toEqual([
    { ...entry, releases: [{ stack: 'blog', release: 2, beganMs: 5000, hasServed: true }] },
  ]);
  await putSlice(fixture, [{ ready: true }]);
  expect(await next()).toMatchObject([{ endpoints: [{ pod: 'web-0', revisionMs: 7000 }] }]);
  await fixture.registry.put(
    { resource: resources.entrances.resource, name: 'default' },
    { spec: { requestLog: { disabled: true } } },
  );
  expect(await next()).toEqual([{ kind: 'requestLog', isOff: true, shortensClients: false }]);
});

test('a Service that can be woken is marked, and its requests do not go to a terminating pod', async () => {
  await using fixture = await openGatewayFixture({ sections });
  const [place, labels] = [{ namespace: 'shop', name: 'web' }, { app: 'web' }];
  const put = (resource: string, kind: string, spec: object) =>
    fixture.registry.put({ resource, ...place }, { kind, spec });
  const scale = (minReplicas: number) =>
    put(resources.horizontalPodAutoscalers.resource, 'HorizontalPodAutoscaler', {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      minReplicas,
      metrics: [{ object: { metric: { name: ingressMetrics.requestRate } } }],
    });
  await put('services', 'Service', { selector: labels, ports: [{ name: 'http', port: 80 }] });
  await putSlice(fixture, [{ ready: false, serving: true, terminating: true }]);
  await scale(0);
  const agent = await connect(fixture, 'n1', {});
  const nextEntry = async () => JSON.parse((await agent.next('section')).entries[0]?.json ?? '');
  await put('deployments.apps', 'Deployment', { template: { metadata: { labels } } });
  expect(await nextEntry()).toEqual({ kind: 'endpoints', service, endpoints: [], wakes: true });
  await scale(1);
  expect(await nextEntry()).toEqual({ kind: 'endpoints', service, endpoints: [expect.anything()] });
});

test.each([resources.deployments, resources.statefulSets, resources.daemonSets])(
  'the requests for a $kind are held while it has the annotation, unless it is stopped',
  async ({ kind, resource }) => {
    await using fixture = await openGatewayFixture({ sections });
    const [place, labels] = [{ namespace: 'shop', name: 'web' }, { app: 'web' }];
    await fixture.registry.put(
      { resource: 'services', ...place },
      { spec: { selector: labels, ports: [{ name: 'http', port: 80 }] } },
    );
    await putSlice(fixture, [{ ready: false, serving: true, terminating: true }]);
    const agent = await connect(fixture, 'n1', {});
    const entryWith = async (value: string, changes: object = {}) => {
      const metadata = { annotations: { 'berth.dev/hold-requests': value } };
      await fixture.registry.put(
        { resource, ...place },
        { kind, metadata, spec: { template: { metadata: { labels } }, ...changes } },
      );
      return JSON.parse((await agent.next('section')).entries[0]?.json ?? '');
    };
    const ends = [['false'], ['true', { replicas: 0 }], ['true', { template: {} }]] as const;
    for (const [value, changes] of ends) {
      expect(await entryWith('true')).toEqual({ kind: 'endpoints', service, endpoints: [], holds: true });
      expect(await entryWith(value, changes)).toEqual({ kind: 'endpoints', service, endpoints: [expect.anything()] });
    }
  },
);

test('an entry has what a node needs to choose reachable and near endpoints', async () => {
  await using fixture = await openGatewayFixture({ sections });
  const spec = { ports: [{ name: 'http', port: 80 }], publishNotReadyAddresses: true };
  await fixture.registry.put({ resource: 'services', namespace: 'shop', name: 'web' }, { spec });
  const agent = await connect(fixture, 'n1', {});
  const hints = { forNodes: [{ name: 'n2' }], forZones: [{ name: 'z2' }] };
  await putSlice(fixture, [{ ready: true, serving: false }], { nodeName: 'n2', zone: 'z2', hints });
  expect(JSON.parse((await agent.next('section')).entries[0]?.json ?? '')).toMatchObject({
    publishNotReadyAddresses: true,
    endpoints: [{ nodeName: 'n2', zone: 'z2', forNodes: ['n2'], forZones: ['z2'], serving: false }],
  });
});

test.each([
  [undefined, 'true', undefined],
  ['false', 'true', 'false'],
  ['false', 'other', 'false'],
  ['true', 'false', 'true'],
  [undefined, 'false', 'false'],
])('a node with the proxy label %s whose agent reports %s has %s', async (stored, reported, expected) => {
  await using fixture = await openGatewayFixture({ sections });
  const metadata = { labels: { [proxyNodeLabel]: stored } };
  await fixture.registry.put({ resource: 'nodes', name: 'n1' }, { apiVersion: 'v1', kind: 'Node', metadata, spec: {} });
  (await fixture.agent('n1')).hello({}, { metadata: { labels: { [proxyNodeLabel]: reported, disk: 'ssd' } } });
  const labels = () => fixture.cache.of(resources.nodes).get('n1')?.metadata.labels;
  await expect.poll(labels).toHaveProperty('disk');
  expect(labels()?.[proxyNodeLabel]).toBe(expected);
});
