import { describe, expect, test } from 'vitest';
import { controllerAnnotations } from '../../src/routes/annotations/controller-annotations.ts';
import { ingressOptions } from '../../src/routes/ingress/ingress-annotations.ts';
import { reviewRouteObject } from '../../src/routes/status/route-review.ts';
import { routeTable } from '../../src/routes/table/route-compiler.ts';
import { AnnotatedSite, type Annotations, nginx } from './annotated-site.ts';

const office = nginx({ 'whitelist-source-range': '198.51.100.0/24' });
const regex = nginx({ 'use-regex': 'true' });
const tls = [{ hosts: ['shop.test'], secretName: 'tls' }];
const site = (annotations: Annotations = {}, path = '/'): AnnotatedSite =>
  new AnnotatedSite().addIngress('web', path, annotations);

function secureSite(annotations: Annotations, path = '/'): AnnotatedSite {
  const cluster = new AnnotatedSite();
  cluster.addCertificate('shop/tls');
  return cluster.addIngress('web', path, annotations, { tls });
}

describe('the table', () => {
  const applied = controllerAnnotations.filter((row) => row.treatment === 'applied');

  test('has each key once', () => {
    expect(new Set(controllerAnnotations.map(({ key }) => key)).size).toBe(controllerAnnotations.length);
  });

  test.each(applied.filter(({ controller }) => controller !== 'Traefik'))(
    'the example of $key changes the routes',
    ({ example, key, requires = {} }) => {
      const { [key]: _own, ...others } = requires;
      const create = key.endsWith('/ssl-redirect') ? secureSite : site;
      const cluster = create({ ...others, [key]: example });
      if (example === 'auth-map')
        cluster.edit('secrets', 'shop/users', () => ({ data: { bob: btoa(`{SHA}${'A'.repeat(27)}=`) } }));
      cluster.settle();
      const routes = (each: AnnotatedSite) =>
        Object.values(routeTable(each)).filter(({ kind }) => kind !== 'certificate');
      expect(cluster.stateOf('web')).not.toMatch(/annotation|must/);
      expect(routes(cluster)).not.toEqual(routes(create(others)));
    },
  );

  test('every other row is reported as it says', () => {
    for (const row of controllerAnnotations.filter((each) => each.treatment !== 'applied')) {
      const { errors, notes, warnings } = ingressOptions({ [row.key.replace('*', 'example')]: 'some' });
      const expected = [expect.stringContaining('remedy' in row ? row.remedy : 'only tunes')];
      expect({ refused: errors, ignored: warnings, tuning: notes }, row.key).toEqual({
        refused: [],
        ignored: [],
        tuning: [],
        [row.treatment]: expected,
      });
    }
  });
});

describe('protection fails closed', () => {
  test.each<Annotations>([
    { 'traefik.ingress.kubernetes.io/router.entrypoints': 'vpn' },
    { 'traefik.ingress.kubernetes.io/router.middleware': 'login' },
    { 'traefik.ingress.kubernetes.io/whitelist-source-range': '10.0.0.0/8' },
    { 'konghq.com/plugins': 'key' },
    { 'alb.ingress.kubernetes.io/scheme': 'internal' },
    { 'nginx.org/basic-auth-secret': 'users' },
    { 'nginx.ingress.k8s.io/auth-url': 'http://auth' },
    { 'whitelist-source-range': '10.0.0.0/8' },
    nginx({ 'whitelist-source-ranges': '10.0.0.0/8' }),
    nginx({ 'atuh-url': 'http://auth' }),
    nginx({ 'auth-secret': 'users' }),
    nginx({ 'auth-type': 'basic' }),
    nginx({ 'auth-type': 'basic', 'auth-secret': 'gone' }),
    nginx({ 'auth-url': 'http://gone.shop.svc' }),
    nginx({ 'auth-url': 'http://auth', 'auth-snippet': 'return 200;' }),
    ...[
      'add_header A b; deny all;',
      'add_header A b',
      'add_header A $ssl_client_s_dn;',
      'more_set_headers -s 404 "A: b";',
      'if ($http_key != "a") { return 403; }',
      'location ~ /a(?!b) { deny all; }',
      'auth_request_set $user $upstream_http_user; proxy_set_header X-User $user;',
      'constructor a;',
    ].map((text) => nginx({ 'configuration-snippet': text })),
  ])('%j', (annotations) => {
    const cluster = site().addIngress('admin', '/admin', annotations);
    expect(cluster.outcomes('/', '/admin/users')).toEqual(['shop/web', 503]);
    expect(cluster.stateOf('admin')).toMatch(/^NotServed\n./);
  });

  test("another namespace's Secret is not read", () => {
    const cluster = site(nginx({ 'auth-type': 'basic', 'auth-secret': 'other/users' }));
    cluster.add('Secret', 'other/users', { data: { auth: btoa(`bob:{SHA}${'A'.repeat(27)}=`) } });
    expect(cluster.stateOf('web')).toMatch(/^NotServed\n.*must name one of the namespace shop/);
  });

  test.each([{ 'auth-tls-secret': 'shop/ca' }, { 'server-snippet': 'allow 10.0.0.0/8; deny all;' }])(
    '%j closes the whole host',
    (annotations) => {
      expect(site().addIngress('admin', '/admin', nginx(annotations)).outcomes('/')).toEqual([503]);
    },
  );

  test.each([
    ['/wp-admin(?!/admin-ajax)', regex, '/wp-admin/users.php'],
    [`/${'a'.repeat(1_100)}`, {}, `/${'a'.repeat(1_100)}`],
  ])('the requests of invalid path %# reach no public path', (path, annotations, requested) => {
    const cluster = site().addIngress('admin', path, { ...office, ...annotations });
    expect([...cluster.outcomes('/shop', requested), cluster.stateOf('admin')]).toEqual([
      'shop/web',
      503,
      expect.stringMatching(/^NotServed/),
    ]);
  });

  test.each([
    ['/.*', regex, 'ImplementationSpecific', '/(admin|metrics)', '/admin'],
    ['/(.*)', regex, 'Prefix', '/api', '/API/users'],
    ['/', {}, 'ImplementationSpecific', '/wp-login', '/wp-login.php'],
  ])('beside %s with %j, the restricted %s %s covers %s', (open, annotations, pathType, path, requested) => {
    const cluster = new AnnotatedSite()
      .addIngress('admin', path, office, { pathType })
      .addIngress('web', open, annotations);
    expect(cluster.outcomes('/shop', requested)).toEqual(['shop/web', 'shop/admin']);
  });

  test('a public path takes no further requests from a restricted one', () => {
    expect(site({}, '/open').addIngress('admin', '/', office).outcomes('/open/a', '/opener')).toEqual([
      'shop/web',
      'shop/admin',
    ]);
  });

  test('an alias does not bypass the restricted path of another Ingress', () => {
    const cluster = site(nginx({ 'server-alias': 'alias.test' }));
    expect(cluster.request('http://alias.test/admin')).toBe('shop/web');
    expect(cluster.addIngress('admin', '/admin', office).request('http://alias.test/admin')).toBe(404);
    expect(cluster.stateOf('web')).toContain('server-alias is ignored');
  });

  test.each([
    [nginx({ 'enable-modsecurity': 'true' }), '/'],
    [regex, `/${'x{0,1000}'.repeat(50)}`],
  ])('an Ingress that is not served keeps its certificate: %j', (annotations, path) => {
    const cluster = secureSite(annotations, path);
    expect([cluster.handshake('shop.test'), cluster.request('https://shop.test/')]).toEqual(['shop/tls', 503]);
  });
});

test('tuning and annotations of other tools cause no warning', () => {
  const annotations = {
    ...nginx({ 'proxy-buffer-size': '16k', 'proxy-body-size': '8m' }),
    'ingress.kubernetes.io/proxy-body-size': '8m',
    'example.com/auth-url': 'a',
  };
  expect(site(annotations).stateOf('web')).toBe('Served');
});

test('a write warns about an ignored annotation, but not about a missing Service', () => {
  const cluster = new AnnotatedSite().addIngress('gone', '/', { 'konghq.com/strip-path': 'true' });
  const resource = 'ingresses.networking.k8s.io';
  expect(reviewRouteObject(cluster, resource, cluster.at(resource, 'shop/gone'))).toEqual({
    warnings: [expect.stringContaining('strip-path')],
  });
});

test.each<Annotations>([
  { affinity: 'ip', 'limit-rps': 'many', 'server-alias': '~^www', 'custom-headers': 'gone' },
  {
    affinity: 'cookie',
    'limit-rps': '5',
    'custom-headers': 'headers',
    'rewrite-target': '/a',
    'x-forwarded-prefix': '/b',
  },
  { 'auth-url': 'http://auth.shop.svc', 'whitelist-source-range': '10.0.0.0/8', satisfy: 'any' },
])('what earlier releases ignored does not stop a route: %j', (annotations) => {
  const cluster = site(nginx(annotations));
  expect(cluster.outcomes('/')).toEqual(['shop/web']);
});

test.each([
  ['5', undefined],
  ['300', 300_000],
])('proxy-send-timeout %s alone gives the timeout %s', (seconds, timeoutMs) => {
  expect(site(nginx({ 'proxy-send-timeout': seconds })).routeFor('http://shop.test/')?.timeoutMs).toBe(timeoutMs);
});

test.each([
  [
    { type: 'ExternalName', externalName: 'nas.example.com' },
    { action: { targets: [{ external: { host: 'nas.example.com', port: 80 } }] } },
  ],
  [
    { type: 'ExternalName', externalName: 'auth.shop.svc.cluster.local' },
    { action: { targets: [{ service: { name: 'auth' } }] } },
  ],
  [{ ports: [{ port: 80 }], sessionAffinity: 'ClientIP' }, { affinity: { type: 'clientAddress' } }],
])('a Service with %j', (spec, route) => {
  const cluster = new AnnotatedSite().addIngress('other', '/');
  cluster.add('Service', 'shop/other', { spec });
  expect(cluster.routeFor('http://shop.test/')).toMatchObject(route);
});

test('a protective annotation after very many unknown ones is not overlooked', () => {
  const unknown = Object.fromEntries(Array.from({ length: 5_000 }, (_, at) => [`x${at}`, 'a']));
  expect(site({ ...nginx(unknown), ...office }).stateOf('web')).toMatch(/^NotServed\n100 or more annotations/);
});

test('a router for HTTPS without a certificate is reported, and is redirected once its host has one', () => {
  const prefix = 'traefik.ingress.kubernetes.io/router.';
  const cluster = site({ [`${prefix}tls`]: 'true', [`${prefix}entrypoints`]: 'websecure' });
  expect(cluster.stateOf('web')).toContain('has no certificate');
  cluster.addCertificate('shop/tls');
  expect(cluster.addIngress('admin', '/admin', {}, { tls }).outcomes('/')).toEqual([308]);
});

test('the challenge path of another ACME client is not redirected', () => {
  const path = '/.well-known/acme-challenge/token';
  expect(secureSite({}).addIngress('admin', path).outcomes('/', path)).toEqual([308, 'shop/admin']);
});

test('a write of an internal class without an Entrance warns', () => {
  const [cluster, resource] = [site(), 'ingressclasses.networking.k8s.io'];
  cluster.add('IngressClass', 'internal', { spec: { controller: 'berth.dev/ingress' } });
  expect(reviewRouteObject(cluster, resource, cluster.at(resource, 'internal'))).toEqual({
    warnings: [expect.stringContaining('public addresses')],
  });
});
