import { resources } from '@berth/api';
import { blankSecret, type ExportHeader } from '@berth/control-plane';
import { parseStorageKey } from '@berth/registry';
import { type Manifest, type PlanRun, parsePlanRequest, secretNamespacesOf } from '@berth/scenario';
import { certificatePem, tlsData } from '../../../test/support/controllers/test-certificate.ts';
import { applyAll, deployment, plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../src/fork/machines.ts';
import { type ForkState, forkStateOf, openSimulatedCluster } from '../src/forks.ts';

export const nginx = 'nginx.ingress.kubernetes.io';
const versions: Readonly<Record<string, string>> = {
  CronJob: 'batch/v1',
  Job: 'batch/v1',
  DaemonSet: 'apps/v1',
  StatefulSet: 'apps/v1',
  Gateway: 'gateway.networking.k8s.io/v1',
  HTTPRoute: 'gateway.networking.k8s.io/v1',
  HorizontalPodAutoscaler: 'autoscaling/v2',
  Ingress: 'networking.k8s.io/v1',
  NetworkPolicy: 'networking.k8s.io/v1',
  PodDisruptionBudget: 'policy/v1',
  PriorityClass: 'scheduling.k8s.io/v1',
  Role: 'rbac.authorization.k8s.io/v1',
  RoleBinding: 'rbac.authorization.k8s.io/v1',
  ValidatingWebhookConfiguration: 'admissionregistration.k8s.io/v1',
};

export function object(kind: string, name: string, fields: object = {}): Manifest {
  return { apiVersion: versions[kind] ?? 'v1', kind, metadata: { name }, ...fields };
}

/** A copy with other values at paths such as `spec/ports/0/port`. `pod` and `main` stand for the pod's spec and its first container. */
export function edited(original: object, values: Readonly<Record<string, unknown>>): Manifest {
  const copy = structuredClone(original);
  for (const [path, value] of Object.entries(values)) {
    const full = path.replace(/^main/, 'pod/containers/0').replace(/^pod/, 'spec/template/spec');
    const keys = full.split('/');
    let at = copy as Record<string, unknown>;
    for (const key of keys.slice(0, -1)) {
      at[key] ??= {};
      at = at[key] as Record<string, unknown>;
    }
    at[keys.at(-1) ?? ''] = value;
  }
  return JSON.parse(JSON.stringify(copy));
}

export const service = (name: string, port: number, targetPort: number | string = port, more: object = {}): Manifest =>
  object('Service', name, { spec: { selector: { app: name }, ports: [{ name: 'main', port, targetPort }], ...more } });

export const pathTo = (path: string, name: string, number = 80): object => ({
  ...{ path, pathType: 'Prefix' },
  backend: { service: { name, port: { number } } },
});

export const ingress = (name: string, host: string, paths: readonly object[], more: object = {}): Manifest =>
  object('Ingress', name, { spec: { rules: [{ host, http: { paths } }], ...more } });

export const policy = (name: string, app: string | undefined, spec: object): Manifest =>
  object('NetworkPolicy', name, { spec: { podSelector: app ? { matchLabels: { app } } : {}, ...spec } });

export const podsOf = (app: string): object => ({ podSelector: { matchLabels: { app } } });
export const proxy = {
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } },
  podSelector: { matchLabels: { 'app.kubernetes.io/name': 'berth-ingress' } },
};

export const certificate = (name: string, hosts: readonly string[]): Manifest =>
  object('Secret', name, { type: 'kubernetes.io/tls', data: tlsData(certificatePem(name, { names: hosts })) });

export const claim = (name: string): Manifest =>
  object('PersistentVolumeClaim', name, {
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } },
  });

const small = { requests: { cpu: '100m', memory: '64Mi' }, limits: { memory: '256Mi' } };
export const job = (name: string, container: object = {}): Manifest =>
  object('Job', name, {
    spec: {
      template: {
        spec: { restartPolicy: 'Never', containers: [{ name, image: 'report:1', resources: small, ...container }] },
      },
    },
  });

type ShopPart =
  | ('namespace' | 'priority' | 'settings' | 'files' | 'leftover' | 'password' | 'pull' | 'users')
  | ('tls' | 'account' | 'role' | 'binding' | 'uploads' | 'neverUsed' | 'web' | 'webService')
  | ('api' | 'apiService' | 'db' | 'dbService' | 'store' | 'legacy' | 'legacyService' | 'game')
  | ('gameService' | 'docs' | 'docsService' | 'report' | 'budget' | 'site' | 'admin' | 'gateway')
  | 'docsRoute';

/** A shop as teams write it. `web` is public and calls `api`, which calls `db`. `legacy` declares no port. */
export const shop: Readonly<Record<ShopPart, object>> = {
  namespace: object('Namespace', 'shop'),
  priority: object('PriorityClass', 'high', { value: 100 }),
  settings: object('ConfigMap', 'settings', { data: { API_URL: 'http://api:8080/v1', COLOR: 'blue', UNUSED: '1' } }),
  files: object('ConfigMap', 'files', { data: { 'app.json': '{"a": 1}', 'other.txt': 'x' } }),
  leftover: object('ConfigMap', 'leftover', { data: { a: 'b' } }),
  password: object('Secret', 'password', { stringData: { value: 'hunter2' } }),
  pull: object('Secret', 'pull', { type: 'kubernetes.io/dockerconfigjson', stringData: { '.dockerconfigjson': '{}' } }),
  users: object('Secret', 'users', { stringData: { auth: 'ann:{SHA}2jmj7l5rSw0yVb/vlWAYkK/YBwk=' } }),
  tls: certificate('tls', ['shop.test']),
  account: object('ServiceAccount', 'api'),
  role: object('Role', 'reader', { rules: [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list'] }] }),
  binding: object('RoleBinding', 'reader', {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'reader' },
    subjects: [{ kind: 'ServiceAccount', name: 'api', namespace: 'shop' }],
  }),
  uploads: claim('uploads'),
  neverUsed: claim('never-used'),
  web: edited(
    deployment('web', 2, {
      resources: small,
      command: ['serve', '--color=$(COLOR)', '/etc/web/app.json'],
      envFrom: [{ configMapRef: { name: 'settings' } }],
      ports: [{ name: 'http', containerPort: 8080 }],
      readinessProbe: { httpGet: { path: '/', port: 'http' } },
      volumeMounts: [{ name: 'files', mountPath: '/etc/web' }],
    }),
    { 'pod/volumes': [{ name: 'files', configMap: { name: 'files' } }] },
  ),
  webService: service('web', 80, 'http'),
  api: edited(
    deployment('api', 2, {
      resources: small,
      ports: [{ containerPort: 8080 }],
      env: [
        { name: 'DB_HOST', value: 'db' },
        { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'password', key: 'value' } } },
        { name: 'PORT', value: '8080' },
        { name: 'CALLER', value: 'legacy' },
      ],
    }),
    { 'pod/serviceAccountName': 'api', 'pod/imagePullSecrets': [{ name: 'pull' }], 'pod/priorityClassName': 'high' },
  ),
  apiService: service('api', 8080),
  db: edited(deployment('db', 1, { resources: small, volumeMounts: [{ name: 'data', mountPath: '/data' }] }), {
    kind: 'StatefulSet',
    'spec/serviceName': 'db',
    'spec/volumeClaimTemplates': [{ metadata: { name: 'data' }, spec: claim('data')['spec'] }],
  }),
  dbService: service('db', 5432),
  store: edited(deployment('store', 1, { resources: small, volumeMounts: [{ name: 'data', mountPath: '/data' }] }), {
    'pod/volumes': [{ name: 'data', persistentVolumeClaim: { claimName: 'uploads' } }],
  }),
  legacy: deployment('legacy', 1, { resources: small }),
  legacyService: service('legacy', 80, 3000),
  game: edited(deployment('game', 1, { resources: small }), { 'pod/nodeSelector': { tier: 'games' } }),
  gameService: service('game', 7777, 7777, { type: 'LoadBalancer' }),
  docs: deployment('docs', 1, { resources: small }),
  docsService: service('docs', 80, 8000),
  report: object('CronJob', 'report', {
    spec: {
      schedule: '0 3 * * *',
      jobTemplate: { spec: job('report', { args: ['--url', 'http://api.shop.svc:8080'] })['spec'] },
    },
  }),
  budget: object('PodDisruptionBudget', 'web', {
    spec: { maxUnavailable: 1, selector: { matchLabels: { app: 'web' } } },
  }),
  site: ingress('site', 'shop.test', [pathTo('/', 'web'), pathTo('/api', 'api', 8080)], {
    tls: [{ hosts: ['shop.test'], secretName: 'tls' }],
  }),
  admin: edited(ingress('admin', 'admin.test', [pathTo('/', 'web')]), {
    'metadata/annotations': { [`${nginx}/auth-type`]: 'basic', [`${nginx}/auth-secret`]: 'users' },
  }),
  gateway: object('Gateway', 'edge', {
    spec: { gatewayClassName: 'berth', listeners: [{ name: 'http', protocol: 'HTTP', port: 8081 }] },
  }),
  docsRoute: object('HTTPRoute', 'docs', {
    spec: {
      parentRefs: [{ name: 'edge' }],
      hostnames: ['docs.test'],
      rules: [{ backendRefs: [{ name: 'docs', port: 80 }] }],
    },
  }),
};

/** Six nodes in three zones, with the shop, and a bank that has the host `bank.test`. Each container uses 100 MiB. */
export async function shopState(further: readonly object[] = []): Promise<ForkState> {
  const topology = { dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1, 0, 1));
  const { core, world } = cluster;
  const images = [{ names: ['web:1', 'web@sha256:01'] }, { names: ['legacy:1'] }, { names: ['legacy:2'] }];
  for (const name of ['node-1', 'node-2', 'node-3', 'node-4', 'node-5', 'node-6']) {
    const patch = (part: 'object' | 'status', value: object) =>
      world.run(core.registry.patch(resources.nodes, { name }, part, { type: 'merge', value }, modelContext));
    if (['node-1', 'node-3'].includes(name)) await patch('object', { metadata: { labels: { tier: 'games' } } });
    await patch('status', { status: { images } });
  }
  await applyAll(cluster, 'bank', [object('Namespace', 'bank')]);
  await world.runFor(1_000);
  await applyAll(cluster, 'bank', [
    deployment('vault', 1),
    service('vault', 80),
    ingress('vault', 'bank.test', [pathTo('/', 'vault')]),
  ]);
  await applyAll(cluster, 'shop', [...Object.values(shop), ...further]);
  await world.runFor(60_000);
  const state = await stateOf(cluster);
  const used = state.pods.map(({ metadata, spec }) => [
    metadata.uid,
    { [spec.containers[0]?.name ?? '']: [1e6, 100 * 2 ** 20] },
  ]);
  return { ...state, header: { ...state.header, usage: Object.fromEntries(used) } };
}

export const apply = (...objects: readonly object[]): object => ({ apply: { objects } });
export const remove = (...paths: readonly string[]): readonly object[] => paths.map((path) => ({ delete: path }));

/** Plans on what a server would export for this request: without other Secret values, and without what is withheld. */
export async function exportedRun(
  state: ForkState,
  request: object,
  withheld: ExportHeader['withheld'] = {},
): Promise<PlanRun> {
  const withValues = secretNamespacesOf(parsePlanRequest({ namespace: 'shop', ...request }));
  const objects = state.kvs.flatMap((kv) => {
    const { namespace = '', resource } = parseStorageKey(kv.key) ?? {};
    if (resource === undefined || withheld[resource]?.includes(namespace) === false) return [];
    return resource === 'secrets' && !withValues.includes(namespace) ? { ...kv, value: blankSecret(kv.value) } : kv;
  });
  const { runs } = await plan(
    forkStateOf({ header: { ...state.header, withheld }, objects, deletedPods: [] }),
    request,
  );
  return runs[0] as PlanRun;
}

/** Each finding as `SEVERITY ID MESSAGE`. */
export function linesOf({ findings }: PlanRun): readonly string[] {
  return findings.map(({ id, message, severity }) => `${severity} ${id} ${message}`);
}

/** A team that may list the namespaced kinds of its own namespace, except those given. */
export function teamView(...hidden: readonly string[]): Record<string, readonly string[]> {
  const all = [
    ...Object.values(resources),
    ...['gateways', 'httproutes', 'gatewayclasses'].map((plural) => ({
      resource: `${plural}.gateway.networking.k8s.io`,
      namespaced: plural !== 'gatewayclasses',
    })),
  ];
  return Object.fromEntries(
    all.map(({ namespaced, resource }) => [resource, namespaced && !hidden.includes(resource) ? ['shop'] : []]),
  );
}
