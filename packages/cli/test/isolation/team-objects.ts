import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';

export interface TeamObject {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly annotations?: Annotations; readonly labels?: Annotations };
  readonly [field: string]: unknown;
}

export type Annotations = Readonly<Record<string, string>>;

/** The namespaces. The second sorts first, so that it wins every tie. */
export const first = 'shop';
export const second = 'rival';
export const nginx = 'nginx.ingress.kubernetes.io/';
export const middlewares = 'traefik.ingress.kubernetes.io/router.middlewares';
export const acme: Annotations = { 'kubernetes.io/tls-acme': 'true' };
export const hosts: readonly string[] = ['www', 'acme', 'plain'].map((name) => `${name}.shop.test`);
export const poolAddress = '192.0.2.10';
export const ports: readonly number[] = [80, 443, 5432, 8443];
export const nodePort = 31_000;
export const backendRefs: readonly object[] = [{ name: 'web', port: 80 }];
export const containers: readonly object[] = [{ name: 'c', image: 'web:1' }];

export function object(kind: string, name: string, content: object, annotations: Annotations = {}): TeamObject {
  return { kind, metadata: { name, annotations, labels: { app: 'web' } }, ...content };
}

export function rule(host: string, paths: readonly string[] = ['/'], name = 'web'): object {
  const backend = { service: { name, port: { number: 80 } } };
  return { host, http: { paths: paths.map((path) => ({ path, pathType: 'ImplementationSpecific', backend })) } };
}

export function ingress(
  name: string,
  names: readonly string[],
  annotations: Annotations = {},
  secretName = '',
): TeamObject {
  const tls = secretName === '' ? [] : [{ hosts: names, secretName }];
  return object(
    'Ingress',
    name,
    { spec: { tls, rules: names.map((host) => rule(host, ['/', `/${name}`])) } },
    annotations,
  );
}

export function balancer(name: string, numbers: readonly number[], spec: object = {}): TeamObject {
  const own = numbers.map((port) => ({ name: `p${port}`, port }));
  return object('Service', name, {
    spec: { type: 'LoadBalancer', allocateLoadBalancerNodePorts: false, ports: own, ...spec },
  });
}

export function listener(port: number, hostname?: string, certificate: object = { name: 'tls' }): object {
  const secure = hostname && { protocol: 'HTTPS', hostname, tls: { certificateRefs: [certificate] } };
  return { name: `p${port}`, port, protocol: 'HTTP', ...secure };
}

export function gateway(
  name: string,
  listeners: readonly object[],
  spec: object = {},
  annotations: Annotations = {},
): TeamObject {
  return object('Gateway', name, { spec: { gatewayClassName: 'berth', listeners, ...spec } }, annotations);
}

/** What the first team runs. The second team creates the same objects, with its own name in their private values. */
export function siteOf(team: string): readonly TeamObject[] {
  const [www = '', automatic = '', plain = ''] = hosts;
  const secret = `private-${team}`;
  const proxy = { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'kube-system' } } };
  const from = [proxy, { podSelector: { matchLabels: { app: 'web' } } }];
  const protection = {
    [`${nginx}auth-url`]: `http://web.${first}.svc/verify`,
    [`${nginx}auth-type`]: 'basic',
    [`${nginx}auth-secret`]: 'users',
    [`${nginx}allowlist-source-range`]: '203.0.113.0/24',
  };
  return [
    object('Secret', 'tls', { data: tlsData(certificatePem(secret, { names: ['*.shop.test'] })) }),
    object('Secret', 'users', { stringData: { auth: `${secret}:{SHA}${btoa('x'.repeat(20))}` } }),
    object('ConfigMap', 'headers', { data: { 'X-Token': secret } }),
    object('RouteMiddleware', 'token', { spec: { headers: { customRequestHeaders: { 'X-Token': secret } } } }),
    object('Pod', 'web', { spec: { containers, nodeName: 'n1' } }),
    object('Service', 'web', { spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } }),
    object('NetworkPolicy', 'web', { spec: { podSelector: {}, ingress: [{ from }] } }),
    ingress('www', [www], protection, 'tls'),
    ingress('acme', [automatic], acme, 'acme'),
    ingress('plain', [plain], { [middlewares]: 'token@file' }),
    balancer('db', [5432]),
    balancer('pooled', [80], { loadBalancerIP: poolAddress }),
    gateway('edge', [listener(8443, www)]),
    object('HTTPRoute', 'web', { spec: { parentRefs: [{ name: 'edge' }], rules: [{ backendRefs }] } }),
  ];
}

/** What the first team adds while the second is active. */
export function additionOf(round: number): readonly TeamObject[] {
  const name = `late-${round}`;
  return [
    ingress(name, [`${name}.shop.test`], acme, name),
    balancer(name, [6000 + round]),
    gateway(name, [listener(7000 + round)]),
    object('NetworkPolicy', name, { spec: { podSelector: {}, ingress: [{ ports: [{ port: 6000 + round }] }] } }),
  ];
}
