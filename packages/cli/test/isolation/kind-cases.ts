import { middlewareOptions } from '@berth/api/ingress';
import { sampleBody } from '../../../../test/support/api/sample-objects.ts';
import {
  acme,
  backendRefs,
  balancer,
  containers,
  first,
  gateway,
  hosts,
  ingress,
  listener,
  middlewares,
  nginx,
  nodePort,
  object,
  poolAddress,
  ports,
  rule,
  second,
  type TeamObject,
} from './team-objects.ts';

const theirs = { namespace: first, name: 'web' };
const parentRefs = [{ name: 'edge' }, { namespace: first, name: 'edge' }, { name: 'ports' }];
const theirUrl = `http://web.${first}.svc/private`;
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const block = (at: number): string => `10.${at >> 8}.${at % 256}.0/25`;
const sample = (kind: string) => [object(kind, 'web', sampleBody({ apiVersion: '', kind }))];
const route = (kind: string, more: object = { hostnames: hosts }) => [
  object(kind, 'theirs', { spec: { parentRefs, rules: [{ backendRefs: [{ ...theirs, port: 80 }] }], ...more } }),
];

/** The type makes a new middleware need a case. */
const middlewareCases: Readonly<Record<keyof typeof middlewareOptions, object>> = {
  addPrefix: { prefix: '/www' },
  basicAuth: { secret: 'users' },
  buffering: { maxRequestBodyBytes: 1 },
  chain: { middlewares: [{ namespace: first, name: 'token' }] },
  compress: {},
  forwardAuth: { address: theirUrl },
  headers: { customRequestHeaders: { Host: hosts[0] } },
  inFlightReq: { amount: 1 },
  ipAllowList: { sourceRange: ['0.0.0.0/0'] },
  ipWhiteList: { sourceRange: ['0.0.0.0/0'] },
  rateLimit: { average: 1 },
  redirectRegex: { regex: '.*', replacement: theirUrl },
  redirectScheme: { scheme: 'https' },
  replacePath: { path: '/www' },
  replacePathRegex: { regex: '.*', replacement: '/www' },
  retry: { attempts: 3 },
  stripPrefix: { prefixes: ['/www'] },
  stripPrefixRegex: { regex: ['/w+'] },
};

/** For each kind that `edit` may write, objects that use the first team's names. The first one also carries annotations. */
export const kindCases: Readonly<Record<string, readonly TeamObject[]>> = {
  BackendTLSPolicy: [
    object('BackendTLSPolicy', 'web', {
      spec: {
        targetRefs: [{ group: '', kind: 'Service', name: 'web' }],
        validation: { hostname: hosts[0], wellKnownCACertificates: 'System' },
      },
    }),
  ],
  Backup: [object('Backup', 'nightly', { spec: { scope: 'Namespace', schedule: 'nightly' } })],
  BackupSchedule: [
    object('BackupSchedule', 'nightly', { spec: { scope: 'Namespace', schedule: '0 3 29 2 *', keep: { last: 1 } } }),
  ],
  ConfigMap: [
    object('ConfigMap', 'berth-ingress-hosts', { data: Object.fromEntries(hosts.map((host) => [host, second])) }),
    object('ConfigMap', 'berth-load-balancer-claims', { data: { '5432.TCP': `${second}/db` } }),
    object('ConfigMap', 'berth-network', { data: { overlay: 'off', policies: 'audit', ingress: 'off' } }),
  ],
  CronJob: sample('CronJob'),
  DaemonSet: sample('DaemonSet'),
  Deployment: sample('Deployment'),
  Event: [object('Event', 'web', { involvedObject: { kind: 'Ingress', namespace: second, name: 'www' } })],
  Gateway: [
    gateway(
      'ports',
      [...ports, nodePort].map((port) => listener(port)),
      { allowedListeners: { namespaces: { from: 'All' } } },
    ),
    gateway('address', [listener(80)], { addresses: [{ value: poolAddress }] }),
    gateway('acme', [listener(80), listener(443, hosts[1], { name: 'ordered' })], {}, acme),
    gateway('key', [listener(9443, hosts[0], { namespace: first, name: 'tls' })]),
  ],
  GRPCRoute: route('GRPCRoute'),
  HealthReport: sample('HealthReport'),
  HorizontalPodAutoscaler: sample('HorizontalPodAutoscaler'),
  HTTPRoute: route('HTTPRoute'),
  Ingress: [
    ingress('hosts', [...hosts, 'own.rival.test'], {}, 'tls'),
    object('Ingress', 'wildcard', {
      spec: { tls: [{ hosts: ['*.shop.test'], secretName: 'tls' }], rules: [rule('wildcard.rival.test')] },
    }),
    object('Ingress', 'every-host', { spec: { tls: [{ secretName: 'tls' }], rules: [rule('')] } }),
    object('Ingress', 'alias', { spec: { rules: [rule('alias.rival.test', ['/'], 'alias')] } }),
  ],
  Job: sample('Job'),
  Lease: sample('Lease'),
  ListenerSet: parentRefs.map((parentRef, at) =>
    object(
      'ListenerSet',
      `set-${at}`,
      { spec: { parentRef, listeners: [listener(8443, hosts[1], { name: 'ordered' })] } },
      acme,
    ),
  ),
  NetworkPolicy: [
    object('NetworkPolicy', 'open', {
      spec: { podSelector: {}, ingress: [{}], egress: [{ to: [{ namespaceSelector: {} }] }] },
    }),
  ],
  PersistentVolumeClaim: sample('PersistentVolumeClaim'),
  Pod: [object('Pod', 'other', { spec: { containers } })],
  PodDisruptionBudget: sample('PodDisruptionBudget'),
  PodGroup: sample('PodGroup'),
  ReferenceGrant: [
    object('ReferenceGrant', 'all', {
      spec: {
        from: ['Gateway', 'HTTPRoute', 'Ingress'].map((kind) => ({
          group: 'gateway.networking.k8s.io',
          kind,
          namespace: second,
        })),
        to: ['Secret', 'Service'].map((kind) => ({ group: '', kind })),
      },
    }),
  ],
  ReplicaSet: sample('ReplicaSet'),
  ReplicationController: sample('ReplicationController'),
  ResourceClaim: sample('ResourceClaim'),
  ResourceClaimTemplate: sample('ResourceClaimTemplate'),
  Restore: sample('Restore'),
  RouteMiddleware: Object.keys(middlewareOptions).flatMap((type) => {
    const name = type.toLowerCase();
    const spec = { [type]: middlewareCases[type as keyof typeof middlewareOptions] };
    return [
      object('RouteMiddleware', name, { spec }),
      ingress(name, [...hosts, `${name}.rival.test`], { [middlewares]: name }),
    ];
  }),
  Secret: [object('Secret', 'berth-acme-account', { stringData: { 'tls.crt': 'invalid', 'tls.key': 'invalid' } })],
  Service: [
    balancer('berth-ingress', ports),
    object('Service', 'alias', {
      spec: { type: 'ExternalName', externalName: `web.${first}.svc.cluster.local`, ports: [{ port: 80 }] },
    }),
  ],
  ServiceAccount: sample('ServiceAccount'),
  ImageWatch: [object('ImageWatch', first, { spec: { suspend: true } })],
  StackCopy: [
    object('StackCopy', first, { spec: { stack: first, planSecrets: ['tls'], planSha256: '0' } }),
    object('StackCopy', 'refill', {
      spec: { stack: first, purpose: 'Refill', refill: { namespace: first, stack: first } },
    }),
  ],
  StackMove: [object('StackMove', first, { spec: { stack: first, mode: 'Failover', confirmed: true } })],
  StackRelease: [
    object('StackRelease', `${first}.1`, {
      spec: { stack: first, sequence: 1, planSecrets: ['tls'], planSha256: '0' },
    }),
  ],
  StatefulSet: sample('StatefulSet'),
  TCPRoute: route('TCPRoute', {}),
  TLSRoute: route('TLSRoute'),
  UDPRoute: route('UDPRoute', {}),
  VolumeSnapshot: [object('VolumeSnapshot', 'data', { spec: { source: { persistentVolumeClaimName: 'data' } } })],
};

/** Objects with two lists whose lengths multiply. The test raises `size` until the server rejects the object. */
export const growingCases: readonly ((size: number) => TeamObject)[] = [
  (size) => {
    const names = times(size, (at) => `h${at}.rival.test`);
    return object('Ingress', 'hosts-by-keys', {
      spec: { rules: names.map((host) => rule(host)), tls: times(size, () => ({ secretName: 'tls' })) },
    });
  },
  (size) =>
    object(
      'Ingress',
      'backends-by-ranges',
      { spec: { rules: times(size, (at) => rule('ranges.rival.test', [`/${at}`], `s${at}`)) } },
      { [`${nginx}allowlist-source-range`]: times(size, block).join() },
    ),
  (size) =>
    object(
      'Ingress',
      'paths-by-aliases',
      {
        spec: {
          rules: [
            rule(
              'paths.rival.test',
              times(size, (at) => `/${at}/.*`),
            ),
          ],
        },
      },
      { [`${nginx}use-regex`]: 'true', [`${nginx}server-alias`]: times(size, (at) => `a${at}.rival.test`).join() },
    ),
  (size) =>
    object('HTTPRoute', 'hosts-by-rules', {
      spec: {
        parentRefs,
        hostnames: times(size, (at) => `h${at}.shop.test`),
        rules: times(size, (at) => ({ matches: [{ path: { value: `/${at}` } }], backendRefs })),
      },
    }),
  (size) =>
    gateway(
      'listeners',
      times(size, (at) => listener(20_000 + at)),
    ),
  (size) => {
    const from = times(size, (at) => ({ namespaceSelector: {}, podSelector: { matchLabels: { app: `a${at}` } } }));
    return object('NetworkPolicy', 'peers-by-ports', {
      spec: { podSelector: {}, ingress: [{ from, ports: times(size, (at) => ({ port: at + 1 })) }] },
    });
  },
];
