import { expect, test } from 'vitest';
import { routeFindings } from '../../src/routes/status/route-findings.ts';
import { AnnotatedSite, nginx } from './annotated-site.ts';

test('access checks have one order, and precede the changes of the request', () => {
  const annotations = nginx({
    'rewrite-target': '/new',
    'upstream-vhost': 'in.test',
    'auth-url': 'https://guard.test/',
    'auth-type': 'basic',
    'auth-secret': 'users',
    'proxy-body-size': '1m',
    'enable-cors': 'true',
    'denylist-source-range': '10.0.0.1',
  });
  const route = new AnnotatedSite().addIngress('web', '/', annotations).routeFor('http://shop.test/');
  expect(route?.filters?.map(({ type }) => type).join(' ')).toBe(
    'sources cors basicAuth bodyLimit forwardAuth requestHeaders rewritePath',
  );
});

test('the body limit of an Entrance applies unless the Ingress has its own', () => {
  const site = new AnnotatedSite()
    .addIngress('web', '/')
    .addIngress('large', '/large', nginx({ 'proxy-body-size': '1m' }), { service: 'web' })
    .addIngress('any', '/any', nginx({ 'proxy-body-size': '0' }), { service: 'web' });
  site.add('Entrance', 'default', { spec: { maxRequestBodyBytes: 100 } });
  const limits = ['/', '/large', '/any'].map((path) => site.routeFor(`http://shop.test${path}`)?.filters);
  expect(limits).toMatchObject([[{ bytesMax: 100 }], [{ bytesMax: 2 ** 20 }], []]);
});

test.each([
  ['nginx', 'ImplementationSpecific', [/only whole segments/]],
  ['nginx', 'Prefix', []],
  ['traefik', 'Prefix', [/Traefik would use HTTPS/]],
  ['own', 'ImplementationSpecific', []],
])('an Ingress of the class %s with a path of type %s and port 443 has the warnings %s', (name, pathType, expected) => {
  const site = new AnnotatedSite();
  site.add('IngressClass', name, { spec: { controller: 'berth.dev/ingress' } });
  site.add('Service', 'shop/secure', { spec: { ports: [{ port: 443 }] } });
  const paths = [{ path: '/api', pathType, backend: { service: { name: 'secure', port: { number: 443 } } } }];
  site.add('Ingress', 'shop/api', {
    spec: { ingressClassName: name, rules: [{ host: 'shop.test', http: { paths } }] },
  });
  const [findings] = routeFindings(site, { nowMs: 0, isKnownSecret: () => true, podsOf: () => [] });
  expect(findings?.warnings).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});
