import {
  canaryStateAnnotation,
  localRestoreSource,
  resources,
  snapshotResources,
  targetPortsAnnotation,
  withCloneRecord,
} from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { lostFeatures, podUses } from '../src/index.ts';
import { RouteCluster } from './routes/route-cluster.ts';

const [nginx, router] = ['nginx.ingress.kubernetes.io/', 'traefik.ingress.kubernetes.io/router.'];
const lost = (cluster: RouteCluster) => Object.fromEntries(lostFeatures(cluster, '0.1.0+e44af5d'));

function shop(): RouteCluster {
  const cluster = new RouteCluster();
  cluster.addServices('shop/web');
  cluster.add('Secret', 'shop/users', { data: { auth: btoa('ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=') } });
  cluster.add('RouteMiddleware', 'shop/small', { spec: { compress: {} } });
  cluster.add('Entrance', 'lan', { spec: { sourceRanges: ['10.0.0.0/8'], entryPoints: { http: ['lan'] } } });
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 80 } } } }];
  const cases = {
    'basic-auth': { [`${nginx}auth-type`]: 'basic', [`${nginx}auth-secret`]: 'users' },
    middleware: { [`${router}middlewares`]: 'small' },
    'entry-point': { [`${router}entrypoints`]: 'lan' },
    limited: { [`${nginx}limit-rps`]: '5' },
    plain: {},
  };
  for (const [name, annotations] of Object.entries(cases)) {
    const rules = [{ host: `${name}.test`, http: { paths } }];
    cluster.add('Ingress', `shop/${name}`, { metadata: { annotations }, spec: { rules } });
  }
  return cluster;
}

test('the routes that an earlier release would open or close are named', () => {
  expect(lost(shop())).toMatchObject({
    entrances: ['Entrance lan', 'Ingress shop/entry-point'],
    routeFilters: [
      'Ingress shop/basic-auth',
      'Ingress shop/limited',
      'Ingress shop/middleware',
      'RouteMiddleware shop/small',
    ],
  });
  expect(lostFeatures(shop(), '0.2.0+bcc77c2')).toEqual([]);
});

test('a restricted route is still named after its Entrance is deleted', () => {
  const cluster = shop();
  cluster.delete('entrances.berth.dev', 'lan');
  expect(lost(cluster)['routeFilters']).toContain('Ingress shop/entry-point');
});

test('a Gateway at an Entrance is named', () => {
  const cluster = shop();
  const infrastructure = { parametersRef: { group: 'berth.dev', kind: 'Entrance', name: 'lan' } };
  const listeners = [{ name: 'web', port: 80, protocol: 'HTTP' }];
  cluster.add('Gateway', 'shop/internal', { spec: { gatewayClassName: 'berth', infrastructure, listeners } });
  expect(lost(cluster)['entrances']).toContain('Gateway shop/internal');
});

const settings = (data: object, namespace = 'kube-system') => ({
  metadata: { namespace, name: 'berth-network' },
  data,
});
const progress = { stable: 'old', step: 1, percent: 5, pods: 1, beganMs: 0, countedUntilMs: 0, traffic: [] };
const canary = (phase: string) => ({
  metadata: { name: 'a', annotations: { [canaryStateAnnotation]: JSON.stringify({ ...progress, phase }) } },
});
const clone = withCloneRecord({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'a' } }, {
  id: 'a',
  nodeName: 'a',
  task: {},
} as never);
const restored = { metadata: { name: 'a', annotations: { 'berth.dev/restore-owners': 'owner' } } };
const upload = { claims: [{}, { source: localRestoreSource({ kind: 'upload' }, { id: 'a', replaces: '' }) }] };
const stopped = { metadata: { name: 'a', annotations: { 'berth.dev/stopped': '1' } } };
const asInDocker = {
  metadata: { name: 'a', annotations: { 'docker.berth.dev/behavior': 'true' } },
  spec: { containers: [] },
};
const waking = {
  minReplicas: 0,
  scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment' },
  metrics: [{ object: { metric: { name: 'berth_ingress_requests_per_second' } } }],
};

test.each<[string, readonly string[], object]>([
  ['configmaps', [], settings({ overlay: 'off', publicAddresses: 'off' })],
  ['configmaps', [], settings({ overlay: 'on' }, 'shop')],
  ['configmaps', ['overlay'], settings({ overlay: 'on' })],
  ['configmaps', ['podClients'], settings({ podClients: 'none' })],
  ['configmaps', ['publicAddresses'], settings({ publicAddresses: 'on' })],
  ['configmaps', ['publicDns'], settings({ dnsZone: 'apps.example.com' })],
  [resources.networkPolicies.resource, ['policies'], {}],
  [resources.ingressClasses.resource, ['entrances'], { spec: { parameters: { kind: 'Entrance' } } }],
  [resources.replicaSets.resource, ['canaries'], canary('steps')],
  [resources.replicaSets.resource, [], canary('done')],
  [resources.horizontalPodAutoscalers.resource, ['scaleToZero'], { spec: waking }],
  [snapshotResources.snapshots, ['snapshots'], {}],
  ['persistentvolumes', ['snapshots'], clone],
  ['persistentvolumeclaims', ['objectRestores'], restored],
  [resources.restores.resource, ['heldRestores'], { spec: { objects: {} } }],
  [resources.restores.resource, [], { spec: { objects: {} }, status: { phase: 'Completed' } }],
  [resources.restores.resource, [], { spec: {} }],
  [resources.restores.resource, ['localRestores'], { spec: upload }],
  [resources.restores.resource, [], { spec: upload, status: { phase: 'Completed' } }],
  [resources.restores.resource, [], { spec: { claims: [{}] } }],
  [resources.stackReleases.resource, ['stackReleases'], { status: { phase: 'RollingOut' } }],
  [resources.stackReleases.resource, [], { status: { phase: 'Succeeded' } }],
  [resources.daemonSets.resource, ['stoppedServices'], stopped],
  [resources.deployments.resource, ['stoppedServices'], { ...stopped, spec: { replicas: 0 } }],
  ['pods', ['dockerNames'], asInDocker],
  ['pods', [], { ...asInDocker, status: { phase: 'Succeeded' } }],
  ['secrets', ['objectRestores'], restored],
  ['configmaps', ['objectRestores'], restored],
])('object %# of %s uses %j', (resource, expected, object) => {
  const cluster = new FakeCluster();
  cluster.create(resource, { metadata: { name: 'a' }, ...object });
  expect(lostFeatures(cluster, '0.0.1').map(([feature]) => feature)).toEqual(expected);
});

const spec = { containers: [{ name: 'a' }], schedulingGroup: { podGroupName: 'g' } };
const template = { spec: { template: { spec } } };
const owned = {
  name: 'a',
  ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', uid: 'd', controller: true }],
};

test.each<[keyof typeof resources, boolean, object]>([
  ['podGroups', true, {}],
  ['pods', true, { spec, metadata: owned }],
  ['pods', false, { spec, status: { phase: 'Succeeded' } }],
  ['cronJobs', true, { spec: { jobTemplate: template } }],
  ['daemonSets', true, template],
  ['deployments', true, template],
  ['jobs', true, template],
  ['replicaSets', true, template],
  ['replicaSets', false, { ...template, metadata: owned }],
  ['replicationControllers', true, template],
  ['statefulSets', true, template],
])('object %# of %s is named for a pod field that 0.2.0 lacks: %s', (name, isNamed, object) => {
  const cluster = new FakeCluster();
  const { kind, resource } = resources[name];
  cluster.create(resource, { kind, metadata: { name: 'a' }, ...object });
  expect(lostFeatures(cluster, '0.2.0')).toEqual(isNamed ? [['podGroups', [expect.stringContaining(kind)]]] : []);
});

const annotated = (annotations: object) => ({ metadata: { name: 'a', annotations }, spec: { containers: [] } });
const withHosts = annotated({ 'docker.berth.dev/extra-hosts': '[]' });
const withAliases = annotated({ 'berth.dev/dns-aliases': Array.from({ length: 33 }, (_, at) => `a${at}`).join() });
const hostsTemplate = { spec: { template: withHosts } };

test.each<[string, readonly string[], object]>([
  [resources.stackReleases.resource, ['restoreReleases'], { status: { phase: 'RollingOut', backup: {} } }],
  [resources.stackReleases.resource, [], { status: { phase: 'Succeeded', backup: {} } }],
  [resources.storageConversions.resource, ['storageConversions'], {}],
  [resources.storageConversions.resource, [], { status: { phase: 'Completed' } }],
  [resources.stackMoves.resource, ['stackMoves'], {}],
  [resources.stackMoves.resource, [], { status: { phase: 'Succeeded' } }],
  [resources.entrances.resource, ['requestLogSettings'], { spec: { requestLog: { disabled: true } } }],
  [resources.entrances.resource, ['requestLogSettings'], { spec: { requestLog: { shortenClients: true } } }],
  ['services', ['longLists'], withAliases],
  ['pods', ['longLists'], withAliases],
  ['pods', ['extraHosts'], withHosts],
  ['pods', [], { ...withHosts, status: { phase: 'Succeeded' } }],
  [resources.cronJobs.resource, ['extraHosts'], { spec: { jobTemplate: hostsTemplate } }],
  [resources.daemonSets.resource, ['extraHosts'], hostsTemplate],
  [resources.deployments.resource, ['extraHosts'], hostsTemplate],
  [resources.jobs.resource, ['extraHosts'], hostsTemplate],
  [resources.jobs.resource, [], { ...hostsTemplate, metadata: owned }],
  [resources.statefulSets.resource, ['extraHosts'], hostsTemplate],
])('a return to 0.5.0 with object %# of %s loses %j', (resource, expected, object) => {
  const cluster = new FakeCluster();
  cluster.create(resource, { metadata: { name: 'a' }, ...object });
  expect(lostFeatures(cluster, '0.5.0').map(([feature]) => feature)).toEqual(expected);
});

test('a use names its field, and only kinds that run pods have one', () => {
  const object = { apiVersion: 'v1', kind: 'Any', metadata: {}, ...template };
  expect([...podUses(resources.jobs.resource, object)]).toEqual([['podGroups', 'spec.template.spec.schedulingGroup']]);
  expect([...podUses(resources.services.resource, object)]).toEqual([]);
});

test.each([
  [['0', '1'], [['revisionPorts', ['Service shop/web']]]],
  [['1'], []],
])('with pods at the port indexes %j, a downgrade loses %j', (indexes, expected) => {
  const cluster = new FakeCluster();
  const ports = [
    { name: 'http', port: 80, targetPort: 8081 },
    { name: 'metrics', port: 90 },
  ];
  const annotations = { [targetPortsAnnotation]: '{"http":[8080,8081]}' };
  const service = {
    metadata: { namespace: 'shop', name: 'web', annotations },
    spec: { selector: { app: 'web' }, ports },
  };
  cluster.create('services', service);
  for (const index of indexes) {
    const metadata = { namespace: 'shop', name: `web-${index}`, labels: { app: 'web', 'berth.dev/port-index': index } };
    const pod = { metadata, spec: { containers: [] }, status: { podIP: `10.244.${index}.2` } };
    cluster.create('pods', pod);
  }
  expect(lostFeatures(cluster, '0.2.0')).toEqual(expected);
});
