import { beforeEach, expect, test } from 'vitest';
import { RouteCluster } from './route-cluster.ts';

let cluster: RouteCluster;
const fromNamespace = (name: string) => ({ from: [{ namespaceSelector: { matchLabels: { name } } }] });
const policy = (name: string, matchLabels: object, rule: object) =>
  cluster.add('NetworkPolicy', `a/${name}`, {
    spec: { podSelector: { matchLabels }, policyTypes: ['Ingress'], ingress: [rule] },
  });

beforeEach(() => {
  cluster = new RouteCluster();
  cluster.add('Namespace', 'b', { metadata: { labels: { name: 'b' } } });
  cluster.addServices('b/web');
  cluster.add('Service', 'a/auth', {
    spec: { clusterIP: '10.96.0.9', selector: { app: 'auth' }, ports: [{ port: 80, targetPort: 8080 }] },
  });
  for (const [name, externalName] of [
    ['alias', 'auth.a.svc'],
    ['loop', 'loop.b.svc'],
  ])
    cluster.add('Service', `b/${name}`, { spec: { type: 'ExternalName', externalName } });
});

function protect(url: string): void {
  cluster.add('Ingress', 'b/web', {
    metadata: { annotations: { 'nginx.ingress.kubernetes.io/auth-url': url } },
    spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
}

/** Where the authentication request goes, or the status of a route that is not served. */
function destination(): string | number {
  const route = cluster.routeFor('http://b.test/');
  const found = route?.filters?.find((each) => each.type === 'forwardAuth')?.destination;
  if (found === undefined) return cluster.request('http://b.test/');
  return found.type === 'service' ? `${found.service.namespace}/${found.service.name}` : JSON.stringify(found);
}

test.each([
  'auth.a.svc',
  'AUTH.a.svc.cluster.local.',
  'auth.a.svc.corp.test',
  'auth.a',
  'pod-0.auth.a.svc:80',
  '10.96.0.9',
  'alias.b.svc',
])("%s reaches another namespace's Service only until a policy protects it", (host) => {
  protect(`http://${host}/private`);
  expect(destination()).toBe('a/auth');
  policy('only-proxy', {}, fromNamespace('kube-system'));
  expect(destination()).toBe(503);
  expect(JSON.stringify(cluster.events.at(-1)?.message)).toContain('berth.dev/allow-auth-from=b');
});

test.each([
  ['web', 'b/web'],
  ['loop', 503],
  ['missing.a.svc', 503],
  ['auth.a.svc:81', 503],
  ['login.example.test', '{"type":"resolved"}'],
  ['10-244-0-2.a.pod.cluster.local', '{"type":"resolved"}'],
])('%s leads to %s', (host, expected) => {
  protect(`http://${host}/`);
  expect(destination()).toBe(expected);
});

const grant = (namespace: string, name: string) => () =>
  cluster.add('ReferenceGrant', 'a/grant', {
    spec: {
      from: [{ group: 'networking.k8s.io', kind: 'Ingress', namespace }],
      to: [{ group: '', kind: 'Service', name }],
    },
  });
const allow = (names: string) => () =>
  cluster.edit('services', 'a/auth', ({ metadata }) => ({
    metadata: { ...metadata, annotations: { 'berth.dev/allow-auth-from': names } },
  }));

test.each([
  ['the annotation', 'a/auth', allow('c, b')],
  ['the annotation for another namespace', 503, allow('bb')],
  ['a ReferenceGrant', 'a/auth', grant('b', 'auth')],
  ['a ReferenceGrant for another Service', 503, grant('b', 'other')],
  ['a ReferenceGrant for another namespace', 503, grant('c', 'auth')],
  ['a policy that admits the namespace', 'a/auth', () => policy('b', { app: 'auth' }, fromNamespace('b'))],
  ['a policy that opens the port', 'a/auth', () => policy('b', {}, { ports: [{ port: 8080 }] })],
  ['a policy that opens another port', 503, () => policy('b', {}, { ports: [{ port: 80 }] })],
  ['a policy that may open only some of its pods', 503, () => policy('b', { tier: 'x' }, fromNamespace('b'))],
])('with %s, a protected Service gives %s', (_what, expected, change) => {
  policy('only-proxy', {}, fromNamespace('kube-system'));
  protect('http://auth.a.svc/');
  change();
  expect(destination()).toBe(expected);
});

test('a policy for other pods does not close the Service', () => {
  policy('db', { app: 'db' }, fromNamespace('a'));
  protect('http://auth.a.svc/');
  expect(destination()).toBe('a/auth');
});

function pod(name: string, labels: object): void {
  const containers = [{ name: 'c', ports: [{ name: 'http', containerPort: 8080 }] }];
  cluster.add('Pod', `a/${name}`, { metadata: { labels: { app: 'auth', ...labels } }, spec: { containers } });
}

test("a policy that selects by other labels closes the Service only while it selects one of the Service's pods", () => {
  policy('db', { role: 'db' }, fromNamespace('a'));
  protect('http://auth.a.svc/');
  pod('first', { role: 'login' });
  expect(destination()).toBe('a/auth');
  pod('second', { role: 'db' });
  expect(destination()).toBe(503);
  expect(JSON.stringify(cluster.events.at(-1)?.message)).toContain('berth.dev/allow-auth-from=b');
  cluster.delete('pods', 'a/second');
  expect(destination()).toBe('a/auth');
});

test.each([
  [8080, 'http', 'a/auth'],
  ['http', 8080, 'a/auth'],
  ['http', 80, 503],
])('the target port %s with a policy for the port %s gives %s', (targetPort, port, expected) => {
  cluster.replaceSpec('services', 'a/auth', { selector: { app: 'auth' }, ports: [{ port: 80, targetPort }] });
  policy('only-proxy', {}, fromNamespace('kube-system'));
  policy('login', { role: 'login' }, { ...fromNamespace('b'), ports: [{ port }] });
  pod('first', { role: 'login' });
  protect('http://auth.a.svc/');
  expect(destination()).toBe(expected);
});

test.each([
  ['b', 'b/pods'],
  ['a', 503],
])('a port that a headless Service of %s does not list leads to %s', (namespace, expected) => {
  cluster.add('Service', `${namespace}/pods`, {
    metadata: { annotations: { 'berth.dev/allow-auth-from': '*' } },
    spec: { clusterIP: 'None', selector: { app: 'auth' } },
  });
  protect(`http://pods.${namespace}.svc:9091/`);
  expect(destination()).toBe(expected);
});
