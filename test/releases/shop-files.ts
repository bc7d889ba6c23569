import { ingressMetrics } from '@berth/api/autoscaling';
import type { ManifestObject } from '@berth/client';
import { faults, type mistakes, type Setup } from './sequences.ts';

/** One commit of the shop's repository. */
export interface Commit {
  /** In a Compose file, the backends have another image. */
  readonly changesBackends?: boolean;
  /** Counts the pod templates that the user has written. Pods have it in the variable `RELEASE`. */
  readonly release: number;
  /** The tag says what the program does: `web:3-8080` listens on port 8080, `web:3-8080-crash` crashes, and see `faultOf`. */
  readonly image: string;
  readonly port: number;
  /** The default is `http`. Without a name, the Service has the number. */
  readonly portName?: string;
  /** Only in a commit that crashes: another service gets a path of the host, or a middleware adds a prefix. */
  readonly routing?: 'path' | 'prefix' | undefined;
  /** A stack routes a second host to another port. */
  readonly hasAdminHost?: boolean;
  /** The site calls the last one. */
  readonly backends: readonly string[];
  /** The program exits if it reads a value that ends in `crash`. */
  readonly config: string;
  readonly secret: string;
  /** The tag of the Job's image. Jobs are immutable, so in a manifest it is also part of the name. */
  readonly migration?: string;
  readonly replicas: number;
  /** An object that owns a claim, as the custom resource of a database does. */
  readonly hasDatabase: boolean;
  readonly without?: (typeof mistakes)[number];
}

export const host = 'shop.test';
export const publishedPort = 8000;
export const timedStepSeconds = 100;
export const canaryShare = 25;

const canaries: Partial<Record<Setup['strategy'], string>> = {
  blueGreen: '0%:manual, 100%:5s',
  manualCanary: `${canaryShare}%:manual`,
  timedCanary: `${canaryShare}%:${timedStepSeconds}s`,
};

const api = { image: 'api:1-80-crash', 'x-berth-host': { host, path: '/api', https: false } };
const prefixLabels = {
  'traefik.http.routers.web.rule': `Host(\`${host}\`)`,
  'traefik.http.routers.web.middlewares': 'prefix',
  'traefik.http.middlewares.prefix.addprefix.prefix': '/app',
};

export function faultOf(image: string | undefined): (typeof faults)[number] | undefined {
  return faults.find((fault) => image?.endsWith(`-${fault}`));
}

export function isFailing(image: string | undefined): boolean {
  return image?.endsWith('crash') === true || faultOf(image) !== undefined;
}

export function firstCommit({ hasBackend, hasMigration, replicas }: Setup): Commit {
  const backends = hasBackend ? ['cache1'] : [];
  return {
    release: 1,
    image: 'web:1-80',
    port: 80,
    backends,
    config: 'c1',
    secret: 's1',
    ...(hasMigration && { migration: '1' }),
    replicas,
    hasDatabase: false,
  };
}

export function object(apiVersion: string, kind: string, name: string, fields: object): ManifestObject {
  return { apiVersion, kind, metadata: { name }, ...fields };
}

function variables({ backends, release }: Commit): Readonly<Record<string, string>> {
  return { RELEASE: String(release), ...(backends.length > 0 && { BACKEND: `http://${backends.at(-1)}:6379` }) };
}

export const isBroken = ({ config, image, migration }: Commit): boolean => [config, image, migration].some(isFailing);

export function composeFile(setup: Setup, commit: Commit): object {
  const { kind, sleeps, strategy } = setup;
  const update = {
    order: strategy === 'recreate' || kind === 'DaemonSet' ? 'stop-first' : 'start-first',
    failure_action: strategy === 'plain' ? 'pause' : 'rollback',
  };
  const size = kind === 'DaemonSet' ? { mode: 'global' } : sleeps ? {} : { replicas: commit.replicas };
  const migrate = commit.migration && { image: `migrate:${commit.migration}`, restart: 'no' };
  const fault = faultOf(commit.image);
  const site = { host, https: false };
  const hosts = commit.hasAdminHost
    ? [
        { ...site, port: commit.port },
        { ...site, host: `admin.${host}`, port: 90 },
      ]
    : site;
  const web = {
    image: commit.image,
    environment: variables(commit),
    ...(sleeps ? { expose: [commit.port] } : { ports: [`${publishedPort}:${commit.port}`] }),
    ...(migrate && { depends_on: { migrate: { condition: 'service_completed_successfully' } } }),
    configs: ['settings'],
    secrets: ['token'],
    deploy: {
      ...size,
      update_config: update,
      ...(fault === 'unschedulable' && { resources: { reservations: { memory: '900G' } } }),
    },
    ...(fault === 'refused' && { cap_add: ['NET_ADMIN'] }),
    ...((commit.without === undefined || sleeps) && { 'x-berth-host': hosts }),
    ...(commit.routing === 'prefix' && { 'x-berth-host': undefined, labels: prefixLabels }),
    'x-berth-canary': canaries[strategy],
    ...(sleeps && { 'x-berth-autoscale': { min: 0, max: 2, requests: 50, idle: '5s' } }),
  };
  const backends = commit.backends.map((name) => [
    name,
    { image: `cache:${commit.changesBackends ? 2 : 1}-6379`, expose: [6379] },
  ]);
  return {
    services: {
      web,
      ...(migrate && { migrate }),
      ...(commit.routing === 'path' && { api }),
      ...Object.fromEntries(backends),
    },
    configs: { settings: { content: commit.config } },
    secrets: { token: { file: 'token' } },
  };
}

export function manifests(setup: Setup, commit: Commit): readonly ManifestObject[] {
  const { config, secret, without } = commit;
  const names = setup.config === 'generated' ? [`settings-${config}`, `token-${secret}`] : ['settings', 'token'];
  const [settings = '', token = ''] = names;
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 81 } } } }];
  const rules = [{ host: without === 'host' ? `www.${host}` : host, http: { paths } }];
  return [
    object('v1', 'ConfigMap', settings, { data: { LEVEL: 'info', ...(without !== 'configKey' && { MODE: config }) } }),
    object('v1', 'Secret', token, { data: { TOKEN: btoa(secret) } }),
    ...(commit.hasDatabase ? [object('v1', 'ConfigMap', 'database', {})] : []),
    ...commit.backends.flatMap((name) => [
      object('apps/v1', 'Deployment', name, { spec: podsOf(name, { image: 'cache:1-6379' }) }),
      service(name, { port: 6379 }),
    ]),
    ...(commit.migration === undefined ? [] : [migrationJob(commit.migration)]),
    workload(setup, commit, { settings, token }),
    service('web', {
      port: 81,
      ...(without !== 'targetPort' && { targetPort: (commit.portName ?? 'http') || commit.port }),
    }),
    object('networking.k8s.io/v1', 'Ingress', 'web', { spec: { ingressClassName: 'berth', rules } }),
    ...(setup.sleeps ? [autoscaler] : []),
  ];
}

function service(name: string, port: object): ManifestObject {
  return object('v1', 'Service', name, { spec: { selector: { app: name }, ports: [port] } });
}

function migrationJob(tag: string): ManifestObject {
  const spec = { restartPolicy: 'Never', containers: [{ name: 'migrate', image: `migrate:${tag}` }] };
  return object('batch/v1', 'Job', `migrate-${tag}`, { spec: { backoffLimit: 0, template: { spec } } });
}

function podsOf(name: string, container: { readonly image: string }, migration?: string): object {
  const labels = { app: name };
  const annotations = {
    ...(migration && { 'berth.dev/depends-on': `job/migrate-${migration}` }),
    ...(faultOf(container.image) === 'exits' && { [`restart.berth.dev/${name}`]: 'OnFailure' }),
  };
  const template = {
    metadata: { labels, ...(Object.keys(annotations).length > 0 && { annotations }) },
    spec: { containers: [{ name, ...container }] },
  };
  return { selector: { matchLabels: labels }, template };
}

function workload(setup: Setup, commit: Commit, names: Readonly<Record<'settings' | 'token', string>>): ManifestObject {
  const { kind, strategy } = setup;
  const annotations = {
    ...(strategy !== 'plain' && { 'berth.dev/auto-rollback': '5s' }),
    ...(strategy in canaries && { 'berth.dev/canary': canaries[strategy] }),
    ...(setup.config === 'followed' && { 'berth.dev/follow-config': 'true' }),
  };
  const container = {
    image: commit.image,
    ports: [{ containerPort: commit.port, ...(commit.without !== 'portName' && { name: commit.portName || 'http' }) }],
    env: [
      ...Object.entries(variables(commit)).map(([name, value]) => ({ name, value })),
      { name: 'MODE', valueFrom: { configMapKeyRef: { name: names.settings, key: 'MODE' } } },
    ],
    envFrom: [{ secretRef: { name: names.token } }],
    ...(faultOf(commit.image) === 'refused' && { securityContext: { capabilities: { add: ['NET_ADMIN'] } } }),
    ...(faultOf(commit.image) === 'unschedulable' && { resources: { requests: { memory: '900Gi' } } }),
  };
  const spec = {
    ...podsOf('web', container, commit.migration),
    revisionHistoryLimit: setup.historyLimit,
    ...(kind !== 'DaemonSet' && !setup.sleeps && { replicas: commit.replicas }),
    ...(strategy === 'recreate' && { strategy: { type: 'Recreate' } }),
  };
  return object('apps/v1', kind, 'web', { metadata: { name: 'web', annotations }, spec });
}

const autoscaler = object('autoscaling/v2', 'HorizontalPodAutoscaler', 'web', {
  spec: {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
    ...{ minReplicas: 0, maxReplicas: 2, behavior: { scaleDown: { stabilizationWindowSeconds: 5 } } },
    metrics: [
      {
        type: 'Object',
        object: {
          describedObject: { apiVersion: 'v1', kind: 'Service', name: 'web' },
          metric: { name: ingressMetrics.requestRate },
          target: { type: 'AverageValue', averageValue: '50' },
        },
      },
    ],
  },
});
