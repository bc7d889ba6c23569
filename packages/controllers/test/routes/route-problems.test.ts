import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { pemText, resources } from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { clusterHealth } from '@berth/api/health';
import {
  type GatewayRoute,
  gatewayResources,
  ingressStatusAnnotation,
  proxyStatusAnnotation,
} from '@berth/api/ingress';
import { describe, expect, test } from 'vitest';
import {
  type CertificateDetails,
  certificatePem,
  tlsData,
} from '../../../../test/support/controllers/test-certificate.ts';
import { der } from '../../../node-agent/src/identity/der.ts';
import { certificateCopyController } from '../../src/routes/status/certificate-copy-controller.ts';
import { routeTable } from '../../src/routes/table/route-compiler.ts';
import { RouteCluster } from './route-cluster.ts';

const [ingresses, slices] = [resources.ingresses.resource, resources.endpointSlices.resource];
const dayMs = 86_400_000;
const otherKeys = generateKeyPairSync('ec', { namedCurve: 'P-256' });

function addIngress(cluster: RouteCluster, key: string, host: string, service = 'web', more = {}): void {
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: service, port: { number: 80 } } } }];
  cluster.add('Ingress', key, { spec: { rules: [{ host, http: { paths } }], ...more } });
}

function change(cluster: RouteCluster, resource: string, key: string, content: object): void {
  cluster.edit(resource, key, () => content);
  cluster.settle();
}

function annotate(cluster: RouteCluster, resource: string, key: string, annotations: object): void {
  change(cluster, resource, key, { metadata: { ...cluster.at(resource, key).metadata, annotations } });
}

function setProxy(cluster: RouteCluster, status: object, version = '0.2.0'): void {
  annotate(cluster, 'nodes', 'n1', {
    'berth.dev/version': version,
    [proxyStatusAnnotation]: JSON.stringify({ state: 'ready', ports: [], challenges: [], ...status }),
  });
}

/** Makes a new pod the only endpoint of the Service. */
function replacePod(cluster: RouteCluster, name: string): void {
  const containers = [{ name: 'web', ports: [{ name: 'http', containerPort: 8080 }] }];
  cluster.add('Pod', `a/${name}`, { metadata: { labels: { app: 'web' } }, spec: { nodeName: 'n1', containers } });
  const endpoints = [{ addresses: ['10.244.1.2'], targetRef: { kind: 'Pod', name } }];
  change(cluster, slices, 'a/web', { endpoints, ports: [{ name: 'web', port: 8080 }] });
}

function setPort(cluster: RouteCluster, port: object): void {
  cluster.replaceSpec('services', 'a/web', { selector: { app: 'web' }, ports: [{ name: 'web', port: 80, ...port }] });
}

const store = (cluster: RouteCluster, details: CertificateDetails): void =>
  change(cluster, 'secrets', 'a/tls', { data: tlsData(certificatePem('new', details)) });

function admit(cluster: RouteCluster, rule: object): void {
  cluster.add('NetworkPolicy', 'a/only', {
    spec: { podSelector: { matchLabels: { app: 'web' } }, policyTypes: ['Ingress'], ingress: [rule] },
  });
}

const fromPods = (name: string) => [
  { namespaceSelector: {}, podSelector: { matchLabels: { 'app.kubernetes.io/name': name } } },
];

/** An Ingress and an HTTPRoute with the same certificate and backend. */
function site(certificate: CertificateDetails = {}): RouteCluster {
  const cluster = new RouteCluster();
  cluster.add('Node', 'n1', {
    spec: { podCIDR: '10.244.1.0/24' },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  setProxy(cluster, { faults: {} });
  cluster.addServices('a/web');
  setPort(cluster, { targetPort: 8080 });
  replacePod(cluster, 'web-1');
  cluster.addCertificate('a/tls', { untilMs: cluster.now.wallMs + 30 * dayMs, ...certificate });
  addIngress(cluster, 'a/web', 'web.test', 'web', { tls: [{ secretName: 'tls' }] });
  const listeners = [{ name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'tls' }] } }];
  cluster.add('Gateway', 'a/edge', { spec: { gatewayClassName: 'berth', listeners } });
  const rules = [{ backendRefs: [{ name: 'web', port: 80 }] }];
  cluster.add('HTTPRoute', 'a/web', { spec: { parentRefs: [{ name: 'edge' }], hostnames: ['web.test'], rules } });
  return cluster;
}

const stateOf = (cluster: RouteCluster) =>
  cluster.at(ingresses, 'a/web').metadata.annotations?.[ingressStatusAnnotation];
const conditionsOf = (cluster: RouteCluster) =>
  (cluster.at(gatewayResources.httpRoutes, 'a/web') as GatewayRoute).status?.parents?.[0]?.conditions?.map(
    ({ status, type }) => `${type}=${status}`,
  );
const routesOf = (cluster: RouteCluster) =>
  Object.entries(routeTable(cluster)).filter(([, { kind }]) => kind === 'route');

/** The messages of `berth status`, by kind. */
function healthOf(cluster: RouteCluster): Record<string, string> {
  const { problems } = clusterHealth(
    (kind) => cluster.of(kind).list(),
    { servers: [], problems: [] },
    cluster.now.wallMs,
  );
  return Object.fromEntries(
    problems.filter(({ code }) => code.startsWith('Route')).map(({ message, subject }) => [subject.kind, message]),
  );
}

test.each<[string, (cluster: RouteCluster) => void]>([
  [
    'Service a/web has no ready endpoint',
    (cluster) => change(cluster, slices, 'a/web', { endpoints: [{ conditions: { ready: false } }] }),
  ],
  [
    'has the targetPort htp',
    (cluster) => {
      setPort(cluster, { targetPort: 'htp' });
      change(cluster, slices, 'a/web', { endpoints: [], ports: [] });
    },
  ],
  ['NetworkPolicy only blocks the ingress proxy', (cluster) => admit(cluster, { from: fromPods('ingress-nginx') })],
  [
    'blocks the ingress proxy on port 8080',
    (cluster) => admit(cluster, { from: fromPods('berth-ingress'), ports: [{ port: 80 }] }),
  ],
  ['Secret a/tls has a certificate that expired', (cluster) => cluster.wait(31 * dayMs)],
  ['its previous certificate stays in use', (cluster) => store(cluster, { keys: otherKeys })],
  ['key too small', (cluster) => setProxy(cluster, { faults: { 'certificate a/tls': 'key too small' } })],
  ['connections fail', (cluster) => setProxy(cluster, { faults: { '+endpoints/a/web:80': 'connections fail' } })],
  [
    'bad pattern',
    (cluster) =>
      setProxy(cluster, { faults: Object.fromEntries(routesOf(cluster).map(([key]) => [key, 'bad pattern'])) }),
  ],
  [
    'Port 443 is taken',
    (cluster) => {
      cluster.reach = { addresses: ['10.96.0.9'], problem: 'Port 443 is taken', lostPorts: [443] };
      cluster.addServices('kube-system/proxy');
    },
  ],
])('an Ingress, a route and the health model report "%s"', (text, provoke) => {
  const cluster = site();
  expect([stateOf(cluster), healthOf(cluster)]).toEqual(['Served', {}]);
  provoke(cluster);
  expect(stateOf(cluster)).toMatch(/^ServedWithErrors\n/);
  expect(conditionsOf(cluster)).toEqual(['Accepted=True', 'ResolvedRefs=True', 'berth.dev/Degraded=True']);
  expect(healthOf(cluster)).toMatchObject({
    Ingress: expect.stringContaining(text),
    HTTPRoute: expect.stringContaining(text),
  });
});

test.each<[string, (cluster: RouteCluster) => void]>([
  [
    'admits the proxy',
    (cluster) =>
      cluster.add('NetworkPolicy', 'a/proxy', {
        spec: {
          podSelector: {},
          policyTypes: ['Ingress'],
          ingress: [{ from: fromPods('berth-ingress'), ports: [{ port: 'http' }] }],
        },
      }),
  ],
  [
    'is only audited',
    (cluster) =>
      change(cluster, 'configmaps', 'kube-system/berth-network', { data: { policies: 'audit', ingress: 'on' } }),
  ],
  [
    'no longer selects the pod',
    (cluster) =>
      change(cluster, 'pods', 'a/web-1', { metadata: { ...cluster.at('pods', 'a/web-1').metadata, labels: {} } }),
  ],
])('the problem ends when a policy %s', (_title, repair) => {
  const cluster = site();
  admit(cluster, { from: fromPods('ingress-nginx') });
  repair(cluster);
  expect([stateOf(cluster), conditionsOf(cluster)]).toEqual(['Served', ['Accepted=True', 'ResolvedRefs=True']]);
});

test('a target port that the pods do not declare is only a warning', () => {
  const cluster = site();
  setPort(cluster, { targetPort: 81 });
  change(cluster, slices, 'a/web', { ports: [{ name: 'web', port: 81 }] });
  expect(stateOf(cluster)).toMatch(/^Served\nService a\/web has the targetPort 81/);
  expect([conditionsOf(cluster)?.at(-1), healthOf(cluster)]).toEqual(['berth.dev/Degraded=Unknown', {}]);
});

test('a rollout writes no status, and neither it nor a new Ingress has other routes judged', () => {
  const cluster = site();
  cluster.addServices('a/other', 'b/other');
  for (const namespace of ['a', 'b']) addIngress(cluster, `${namespace}/other`, `${namespace}.test`, 'other');
  const [written, judged] = [new Set<string>(), new Set<string>()];
  cluster.onChange((resource) => void written.add(resource));
  const index = cluster.of(slices);
  const labelled = index.labelled.bind(index);
  index.labelled = (namespace, labels) => {
    judged.add(`${namespace}/${Object.values(labels)}`);
    return labelled(namespace, labels);
  };
  for (const name of ['web-2', 'web-3']) replacePod(cluster, name);
  expect([...written]).toEqual(['pods', slices]);
  addIngress(cluster, 'a/new', 'new.test');
  expect([...judged]).toEqual(['a/web']);
});

test.each([
  [{}, {}, 'ServedWithErrors\nSecret a/tls does not exist'],
  [{ 'kubernetes.io/tls-acme': 'true' }, {}, 'Served\nautomatic HTTPS is off'],
  [
    { 'kubernetes.io/tls-acme': 'true' },
    { directory: 'https://acme.test', acceptTerms: 'true' },
    'ServedWithErrors\nhost web.test is waiting',
  ],
])('without its Secret, an Ingress with %j and the ACME settings %j is %j', (annotations, data, state) => {
  const cluster = site();
  cluster.delete('secrets', 'a/tls');
  cluster.add('ConfigMap', 'kube-system/berth-acme', { data });
  annotate(cluster, ingresses, 'a/web', annotations);
  expect(stateOf(cluster)).toContain(state);
});

test('while automatic HTTPS is off, a requested Secret is reported only if it exists and is invalid', () => {
  const cluster = site();
  cluster.delete('secrets', 'a/tls');
  annotate(cluster, ingresses, 'a/web', { 'kubernetes.io/tls-acme': 'true' });
  expect(stateOf(cluster)).toMatch(/^Served\nautomatic HTTPS is off.*$/);
  cluster.add('Secret', 'a/tls', {});
  expect(stateOf(cluster)).toMatch(/^ServedWithErrors\n.*Secret a\/tls/s);
});

test("a lost host and a missing Service are errors, and a name under another namespace's wildcard certificate is not", () => {
  const cluster = new RouteCluster();
  cluster.addCertificate('b/wild');
  addIngress(cluster, 'b/one', 'one.test', 'web', { tls: [{ hosts: ['*.test'], secretName: 'wild' }] });
  addIngress(cluster, 'a/web', 'two.test');
  expect(stateOf(cluster)).toBe('ServedWithErrors\nService a/web does not exist');
  cluster.replaceSpec(ingresses, 'a/web', { rules: [{ host: 'one.test' }, { host: 'two.test' }] });
  expect(stateOf(cluster)).toMatch(/^ServedWithErrors\nhost one.test belongs to another namespace/);
});

test('an Ingress that is not served keeps its certificate, and responds with 503', () => {
  const cluster = site();
  annotate(cluster, ingresses, 'a/web', { 'nginx.ingress.kubernetes.io/allowlist-source-range': 'office' });
  expect([cluster.handshake('web.test'), cluster.request('https://web.test/')]).toEqual(['a/tls', 503]);
});

test('a port with the appProtocol https gets unverified TLS from an Ingress, and none from an HTTPRoute', () => {
  const cluster = site();
  setPort(cluster, { appProtocol: 'https' });
  expect(cluster.routeFor('https://web.test/')).toMatchObject({ action: { targets: [{ tls: {} }] } });
  expect(cluster.routeFor('https://web.test/', { gateway: 'a/edge' })?.action).toEqual({
    type: 'forward',
    targets: [{ weight: 1, service: { namespace: 'a', name: 'web', port: 80 } }],
  });
});

describe('the last good certificate', () => {
  const served = (cluster: RouteCluster) => [cluster.handshake('web.test'), cluster.handshake('web.test', 'a/edge')];
  const copies = (cluster: RouteCluster) => cluster.of(resources.secrets).list('kube-system');
  const faults: readonly [string, CertificateDetails][] = [
    ['does not belong', { keys: otherKeys }],
    ['expired at', { untilMs: 1_000 }],
    ['not valid before', { fromMs: Date.UTC(2100) }],
    ['not valid for web.test', { names: ['other.test', '*.web.test'] }],
    ['incomplete chain', { issuer: 'ca', hasIssuerUrl: true }],
  ];

  test.each(faults)('stays while the new one has the fault "%s"', (text, details) => {
    const cluster = site();
    store(cluster, details);
    expect([served(cluster), stateOf(cluster)]).toEqual([['a/tls', 'a/tls'], expect.stringContaining(text)]);
    store(cluster, {});
    expect([served(cluster), healthOf(cluster)]).toEqual([['new', 'new'], {}]);
  });

  test.each(faults)('does not exist at first, and the fault "%s" is reported', (text, details) => {
    const cluster = site(details);
    expect(stateOf(cluster)).toMatch(new RegExp(`^ServedWithErrors\nSecret a/tls .*${text}`));
    expect(healthOf(cluster)['HTTPRoute']).toContain(text);
    expect(cluster.handshake('web.test')).toBe(details.keys ? undefined : 'a/tls');
  });

  /** Java writes ECDSA keys without their public part. */
  const withoutPublicPart = (key: KeyObject): string => {
    const secret = Buffer.from(key.export({ format: 'jwk' }).d ?? '', 'base64url');
    const curve = { 32: '1.2.840.10045.3.1.7', 48: '1.3.132.0.34' }[secret.length] ?? '1.3.132.0.35';
    const fields = der.sequence(Buffer.of(2, 1, 1, 4, secret.length, ...secret), der.context(0, der.objectId(curve)));
    return pemText('EC PRIVATE KEY', Buffer.from(fields).toString('base64'));
  };
  const pkcs8 = (key: KeyObject) => key.export({ type: 'pkcs8', format: 'pem' });

  test.each([
    ['Ed25519', () => generateKeyPairSync('ed25519'), pkcs8],
    ['Ed448', () => generateKeyPairSync('ed448'), pkcs8],
    ['RSA-PSS', () => generateKeyPairSync('rsa-pss', { modulusLength: 2048 }), pkcs8],
    ...['P-256', 'P-384', 'P-521'].map(
      (namedCurve) => [namedCurve, () => generateKeyPairSync('ec', { namedCurve }), withoutPublicPart] as const,
    ),
  ] as const)('stays while the new one has a wrong %s key', (_name, generate, pemOf) => {
    const [cluster, keys] = [site(), generate()];
    const update = (key: KeyObject) =>
      change(cluster, 'secrets', 'a/tls', { data: tlsData(certificatePem('new', { keys }), pemOf(key)) });
    update(generate().privateKey);
    expect([served(cluster), stateOf(cluster)]).toEqual([
      ['a/tls', 'a/tls'],
      expect.stringContaining('does not belong'),
    ]);
    update(keys.privateKey);
    expect([served(cluster), stateOf(cluster)]).toEqual([['new', 'new'], 'Served']);
  });

  test('is replaced when the new one becomes valid', () => {
    const cluster = site();
    store(cluster, { fromMs: cluster.now.wallMs + 60_000 });
    cluster.wait(60_000);
    expect([served(cluster), stateOf(cluster)]).toEqual([['new', 'new'], 'Served']);
  });

  test('is withdrawn with its Secret, also if that is created again at once', () => {
    const cluster = site();
    cluster.delete('secrets', 'a/tls');
    cluster.addCertificate('a/tls', { keys: otherKeys });
    expect([served(cluster), copies(cluster)]).toEqual([[undefined, undefined], []]);
  });

  test('stays while its Ingress is created again', () => {
    const cluster = site();
    store(cluster, { keys: otherKeys });
    cluster.delete(gatewayResources.gateways, 'a/edge');
    cluster.delete(ingresses, 'a/web');
    cluster.settle();
    addIngress(cluster, 'a/web', 'web.test', 'web', { tls: [{ secretName: 'tls' }] });
    expect(cluster.handshake('web.test')).toBe('a/tls');
  });

  test('does not hold back a renewal if its update is rejected', () => {
    const cluster = site();
    cluster.edit('secrets', 'a/tls', () => ({ data: tlsData(certificatePem('new')) }));
    const { reconcile, rejected } = certificateCopyController;
    for (const write of reconcile(cluster, 'a', cluster.now).writes)
      cluster.apply(
        rejected?.(cluster, 'a', cluster.now, { write, reason: 'Forbidden', message: '' }) ?? { writes: [] },
      );
    expect(served(cluster)).toEqual(['new', 'new']);
  });

  test('is deleted with its last user', () => {
    const cluster = site();
    const counts = [
      [ingresses, 'a/web'],
      [gatewayResources.gateways, 'a/edge'],
    ].map(([resource = '', key = '']) => {
      cluster.delete(resource, key);
      cluster.settle();
      return copies(cluster).length;
    });
    expect(counts).toEqual([1, 0]);
  });
});

describe('a backend that sleeps', () => {
  const autoscalers = resources.horizontalPodAutoscalers.resource;
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  const autoscaler = {
    scaleTargetRef,
    minReplicas: 0,
    metrics: [{ object: { metric: { name: ingressMetrics.requestRate } } }],
  };
  const containers = [{ name: 'web', ports: [{ containerPort: 8080 }] }];
  const template = { metadata: { labels: { app: 'web' } }, spec: { containers } };

  function sleeping(): RouteCluster {
    const cluster = site();
    setProxy(cluster, { faults: {}, holds: true });
    change(cluster, 'pods', 'a/web-1', { metadata: { ...cluster.at('pods', 'a/web-1').metadata, labels: {} } });
    change(cluster, slices, 'a/web', { endpoints: [] });
    cluster.add('Deployment', 'a/web', { spec: { replicas: 0, template } });
    cluster.add('HorizontalPodAutoscaler', 'a/web', { spec: autoscaler });
    return cluster;
  }

  test('is served, also while it starts', () => {
    const cluster = sleeping();
    expect([stateOf(cluster), healthOf(cluster)]).toEqual(['Served', {}]);
    cluster.replaceSpec('deployments.apps', 'a/web', { replicas: 1, template });
    expect([stateOf(cluster), healthOf(cluster)]).toEqual(['Served', {}]);
  });

  test.each<[string, (cluster: RouteCluster) => void]>([
    ['check its selector', (cluster) => cluster.replaceSpec(autoscalers, 'a/web', { ...autoscaler, minReplicas: 1 })],
    ['check its selector', (cluster) => cluster.replaceSpec('deployments.apps', 'a/web', { template: {} })],
    ['a proxy cannot hold its requests', (cluster) => setProxy(cluster, { faults: {} })],
    ['blocks the ingress proxy', (cluster) => admit(cluster, { from: fromPods('ingress-nginx') })],
    ['has the targetPort htp', (cluster) => setPort(cluster, { targetPort: 'htp' })],
    [
      'cannot be woken: over quota',
      (cluster) => {
        cluster.replaceSpec('deployments.apps', 'a/web', { replicas: 1, template });
        const conditions = [{ type: 'ScaledToZero', status: 'False', reason: 'WakeFailed', message: 'over quota' }];
        cluster.editStatus(autoscalers, 'a/web', { conditions });
        cluster.settle();
      },
    ],
  ])('has the problem "%s"', (message, provoke) => {
    const cluster = sleeping();
    provoke(cluster);
    const problem = expect.stringContaining(message);
    expect(healthOf(cluster)).toEqual({ Ingress: problem, HTTPRoute: problem });
  });
});
