import type { Ingress } from '@berth/api';
import { expect, test } from 'vitest';
import { traefikDynamicFile } from '../../packages/compose/src/index.ts';
import { RouteCluster } from '../../packages/controllers/test/routes/route-cluster.ts';
import { type ConversionOptions, convert } from '../support/compose/converted.ts';

const host = 'Host(`a.test`)';
const admin = `${host} && PathPrefix(\`/admin\`)`;
const user = 'ann:{SHA}X8fji//gDKRq3YkUVGSi6vdZ1cI=';
const router = (name: string, rule: string, ...options: readonly string[]) =>
  [`rule=${rule}`, ...options].map((option) => `traefik.http.routers.${name}.${option}`);
const service = (...labels: readonly (readonly string[] | string)[]) => ({
  image: 'web',
  expose: ['80'],
  labels: labels.flat(),
});
const office = 'traefik.http.middlewares.office.ipallowlist.sourcerange=192.0.2.0/24';

function deployed(services: object, options: ConversionOptions = {}, cluster = new RouteCluster(), namespace = 'shop') {
  const converted = convert(JSON.stringify({ services }), options);
  expect(converted.errors).toEqual([]);
  for (const object of converted.stack.shared)
    cluster.add(object.kind, `${namespace}/${object.metadata.name}`, {
      ...object,
      metadata: { ...object.metadata, namespace },
    });
  const answers = (...paths: readonly string[]) => paths.map((path) => cluster.request(`http://a.test${path}`));
  return { ...converted, cluster, answers, route: () => cluster.routeFor('http://a.test/') };
}

test.each([
  [router('admin', `${admin} && ClientIP(\`10.0.0.0/8\`)`), 'use an ipAllowList'],
  [router('admin', `${admin} && !Method(\`GET\`)`), 'negates'],
  [router('admin', 'HostRegexp(`^[ab].test`) && PathPrefix(`/admin`)'), 'list the names with Host'],
  [router('admin', admin, 'middleware=office'), 'did you mean middlewares?'],
  [router('admin', admin, 'tls.options=clients@file'), 'client certificates'],
  [router('admin', admin, 'service=login@file'), 'no label of the stack defines'],
  [router('admin', admin, 'priority=high'), 'use a whole number'],
  [[...router('admin', admin), 'traefik.http.router.admin.middlewares=office'], 'correct its name'],
  [[...router('admin', admin), 'traefik.enable=no'], 'true or false'],
  [[...router('admin', admin, 'middlewares=m'), 'traefik.http.middlewares.m.plugin.geo.allow=NZ'], 'plugin'],
  [[...router('admin', admin, 'middlewares=m'), 'traefik.http.middlewares.m.basicauth.usersfile=/u'], 'option users'],
])('the paths of %j do not fall to a public router', (labels, remedy) => {
  const { answers, stack, warnings } = deployed({ web: service(router('web', host)), tool: service(labels) });
  expect(answers('/', '/admin', '/admin.php')).toEqual(['shop/web-ingress', 503, 503]);
  expect(warnings.at(-1)).toContain(remedy);
  expect(stack.routers.map(({ outcome }) => outcome)).toEqual(['converted', 'refused']);
});

test.each(['middlewares=missing@file', 'middlewares=missing', 'middlewares=office@file', 'entrypoints=vpn'])(
  'a router with %s responds with 503, also on an earlier server',
  (option) => {
    const { answers, find } = deployed({ web: service(router('web', host), router('admin', admin, option), office) });
    expect(answers('/', '/admin')).toEqual(['shop/web-ingress', 503]);
    expect(find('Ingress', 'web-ingress.admin').metadata.annotations).toHaveProperty([
      'traefik.ingress.kubernetes.io/router.middlewares',
    ]);
  },
);

test.each([`${admin} &&`, `Host(\`b.test\`) || ${admin})`, '('.repeat(5_000)])(
  'malformed rule %# closes the host',
  (rule) => {
    expect(deployed({ web: service(router('web', host), router('bad', rule)) }).answers('/admin')).toEqual([503]);
  },
);

test('a refused exception leaves its requests to the protected router', () => {
  const exception = router('lan', `${host} && ClientIP(\`10.0.0.0/8\`)`);
  const { route } = deployed({ web: service(router('web', host, 'middlewares=office'), exception, office) });
  expect(route()?.filters).toMatchObject([{ type: 'sources' }]);
});

test.each([
  'PathPrefix(`/admin`)',
  'HostRegexp(`{name:.+}.test`) && Path(`/{page:adm.*}`)',
  'Host(`b.test`, `A.test`) && PathPrefix(`/x`, `/admin`)',
])('the rule %s also applies to a host that another router names', (rule) => {
  const { answers } = deployed({ web: service(router('web', host)), tool: service(router('admin', rule)) });
  expect(answers('/', '/admin')).toEqual(['shop/web-ingress', 'shop/tool-ingress']);
});

test.each(['False', '0'])('traefik.enable=%s publishes nothing', (value) => {
  const { answers, warnings } = deployed({ web: service(router('web', host), `traefik.enable=${value}`) });
  expect([answers('/'), warnings]).toEqual([[404], []]);
});

test('a router in deploy.labels leads to the container that defines its service', () => {
  const { route } = deployed({
    web: { image: 'web', deploy: { labels: router('web', host, 'service=gate@swarm') } },
    login: service('traefik.http.services.gate.loadBalancer.server.port=4180'),
  });
  expect(route()?.action).toMatchObject({ targets: [{ service: { name: 'login-ingress', port: 4180 } }] });
});

test.each([
  [[], true],
  [['entrypoints=web'], false],
  [['entrypoints=websecure'], true],
  [['tls.certresolver=le'], true],
  [['entrypoints=web,websecure', 'tls=true', 'middlewares=secure'], true],
])('a router with %j requests a certificate: %s', (options, isRequested) => {
  const { find, answers } = deployed({
    web: service(router('web', host, ...options), 'traefik.http.middlewares.secure.redirectscheme.scheme=https'),
  });
  expect(find<Ingress>('Ingress', 'web-ingress').spec?.tls?.[0]?.secretName === 'a.test-tls').toBe(isRequested);
  // Stacks of earlier versions rely on HTTP until the certificate exists.
  if (options.length < 2) expect(answers('/')).toEqual(['shop/web-ingress']);
});

test.each([
  [[], [8920, 8096], 8096, 0],
  [['3000'], [22, 3000], 3000, 1],
  [[], [22, 80], 80, 1],
  [[], [], 80, 1],
])('with expose %j and EXPOSE %j, the port is %d', (expose, ports, port, warningCount) => {
  const images = new Map([['web', { volumes: [], ports }]]);
  const { route, warnings } = deployed({ web: { ...service(router('web', host)), expose } }, { cluster: { images } });
  expect([route()?.action, warnings.length]).toMatchObject([{ targets: [{ service: { port } }] }, warningCount]);
});

test.each([
  ['traefik.tcp.routers.db.rule=HostSNI(`*`)', 'publish the port'],
  ['traefik.frontend.rule=Host:a.test', 'Traefik 1'],
  ['traefik.http.services.web.loadbalancer.healthcheck.path=/', 'give the Compose service a healthcheck'],
  ['traefik.http.services.web.loadbalancer.passhostheader=false', 'customRequestHeaders'],
  ['traefik.http.routers.other.service=api@internal', 'Traefik itself'],
  ['traefik.http.routers.any.rule=PathPrefix(`/a`)', 'hosts that other stacks'],
  ['traefik.enabled=true', 'correct its name'],
])('%s causes a warning', (label, remedy) => {
  const { answers, warnings } = deployed({ web: service(router('web', host), label) });
  expect([answers('/'), warnings]).toEqual([['shop/web-ingress'], [expect.stringContaining(remedy)]]);
});

test('a stack that runs Traefik itself keeps its ports', () => {
  const { answers, warnings } = deployed({ web: service(router('web', host)), proxy: { image: 'traefik:v3' } });
  expect([answers('/'), warnings]).toEqual([[404], [expect.stringContaining('runs Traefik itself')]]);
});

test('password hashes are only in a Secret', () => {
  const { route, stack } = deployed({
    web: service(router('web', host, 'middlewares[0]=m'), `traefik.http.middlewares.m.basicauth.users=${user}`),
  });
  expect(route()?.filters).toMatchObject([{ users: [{ name: 'ann' }] }]);
  expect(JSON.stringify(stack)).not.toContain('{SHA}');
});

test('the forwardAuth of an isolated stack serves other stacks once an administrator shares it', () => {
  const login = {
    image: 'login',
    labels: ['traefik.http.middlewares.sso.forwardauth.address=http://sign_in:9091/verify'],
  };
  const { cluster } = deployed({ sign_in: login }, {}, new RouteCluster(), 'auth');
  const { answers, route } = deployed({ web: service(router('web', host, 'middlewares=sso@docker')) }, {}, cluster);
  expect(answers('/')).toEqual([503]);
  cluster.add('Entrance', 'default', { spec: { middlewareNamespaces: ['auth'] } });
  expect(route()?.filters).toMatchObject([
    { destination: { service: { namespace: 'auth', name: 'sign-in', port: 9091 } } },
  ]);
});

test('the middlewares of a file are converted, and the rest is named', () => {
  const middlewares = {
    Staff_Only: { chain: { middlewares: ['login', 'zip@file'] } },
    login: { basicAuth: { usersFile: '/users' } },
    zip: { compress: null },
    geo: { plugin: {} },
    key: { headers: { customRequestHeaders: { 'X-Key': '{{ env "KEY" }}' } } },
  };
  const { objects, rejected, routers } = traefikDynamicFile(
    { http: { middlewares, routers: { nas: {} } } },
    { namespace: 'kube-system', readFile: () => user },
  );
  expect([...rejected, ...routers].map(({ path }) => path)).toEqual([
    'http.middlewares.geo',
    'http.middlewares.key',
    'http.routers.nas',
  ]);
  const { cluster, route } = deployed({ web: service(router('web', host, 'middlewares=Staff_Only@file')) });
  for (const object of objects) cluster.add(object.kind, `kube-system/${object.metadata.name}`, { ...object });
  expect(route()?.filters).toMatchObject([{ type: 'basicAuth' }, { type: 'compress' }]);
});

test.each([
  ['web', 'https', 'middlewares=office'],
  ['web', 'https', 'service=login@file'],
  ['websecure', 'http', 'middlewares=office'],
  ['websecure', 'http', 'service=login@file'],
])('a path on %s is not public over %s with %s', (entryPoint, scheme, option) => {
  const on = `entrypoints=${entryPoint}`;
  const { cluster } = deployed({
    web: service(router('web', host, on)),
    tool: service(router('admin', admin, on, option), office),
  });
  expect(cluster.request(`${scheme}://a.test/admin`)).not.toBe('shop/web-ingress');
});

test.each([
  ['PathPrefix(`/callback`)', 'blog/web-ingress'],
  ['PathPrefix(`/`)', 'shop/sso-ingress'],
])('with a wildcard router for %s, a host of another stack is served by %s', (path, expected) => {
  const { cluster } = deployed({ sso: service(router('sso', `HostRegexp(\`{name:.+}.test\`) && ${path}`)) });
  expect(deployed({ web: service(router('web', host)) }, {}, cluster, 'blog').answers('/')).toEqual([expected]);
});

test('a redirecting router that Traefik cannot link to a service does not close its host', () => {
  const ports = ['a', 'b'].map((name, at) => `traefik.http.services.${name}.loadbalancer.server.port=${80 + at}`);
  const { stack } = deployed({
    vpn: service(
      router('plain', host, 'entrypoints=web', 'middlewares=secure'),
      router('web', host, 'entrypoints=websecure', 'tls=true', 'service=a'),
      'traefik.http.middlewares.secure.redirectscheme.scheme=https',
      ports,
    ),
  });
  expect(stack.routers.map(({ ingresses, outcome }) => [outcome, ingresses.length])).toEqual([
    ['unneeded', 0],
    ['converted', 1],
  ]);
});

test.each([
  ['a.test', 0],
  ['*.a.test', 1],
])('tls.domains with %s causes %i warnings', (name, count) => {
  expect(deployed({ web: service(router('web', host, `tls.domains[0].main=${name}`)) }).warnings).toHaveLength(count);
});

const hosted = (labels: readonly string[]) => ({ ...service(labels), 'x-berth-host': 'a.test' });
const errorsOf = (services: object) => convert(JSON.stringify({ services })).errors;

test.each([
  [[...router('admin', admin, 'middlewares=office'), office]],
  [router('admin', admin, 'middlewares=login@file')],
  [router('admin', admin, 'middleware=office')],
  [router('admin', admin, 'entrypoints=vpn')],
  [router('admin', admin, 'tls.options=clients@file')],
  [router('admin', `${admin} && ClientIP(\`10.0.0.0/8\`)`)],
  [router('admin', `${admin} && Header(\`X-Key\`, \`a\`)`)],
  [['traefik.htp.routers.admin.middlewares=office']],
  [[`traefik.frontend.auth.basic=${user}`]],
])('x-berth-host beside the protection %j is an error', (labels) => {
  for (const others of [{}, { proxy: { image: 'traefik:3' } }])
    expect(errorsOf({ web: hosted(labels), ...others })).toEqual([
      expect.stringContaining('x-berth-host would serve web without it'),
    ]);
});

test('x-berth-host replaces routers that protect nothing', () => {
  const labels = [
    ...router('web', host, 'entrypoints=websecure', 'middlewares=m'),
    'traefik.http.middlewares.m.compress=true',
  ];
  expect(deployed({ web: hosted(labels) }).answers('/')).toEqual(['shop/web-ingress']);
});

test("another service's router protects a longer path than x-berth-host, and is an error for the same path", () => {
  const services = (rule: string) => ({
    web: hosted(['traefik.http.services.site.loadbalancer.server.port=80']),
    tool: service(router('admin', rule, 'middlewares=office', 'service=site'), office),
  });
  expect(deployed(services(admin)).cluster.routeFor('http://a.test/admin')?.filters).toMatchObject([
    { type: 'sources' },
  ]);
  expect(errorsOf(services(host))).toEqual([expect.stringContaining('the router admin restricts access')]);
});

test.each([
  'ipallowlist.sourcerange=',
  'basicauth.users=',
  'forwardauth.address=',
  'ipallowlst.sourcerange=192.0.2.0/24',
])('the middleware %s closes its route', (option) => {
  const labels = [...router('admin', admin, 'middlewares=m'), `traefik.http.middlewares.m.${option}`];
  expect(deployed({ web: service(router('web', host), labels) }).answers('/admin')).toEqual([503]);
});

const guarded = (rule: string, ...options: readonly string[]) => ({
  web: service(router('web', rule, 'middlewares=all', ...options), [
    'traefik.http.middlewares.all.chain.middlewares=login',
    `traefik.http.middlewares.login.basicauth.users=${user}`,
  ]),
});

test('over HTTP, a route with a password redirects if its host gets a certificate, and else needs TLS', () => {
  const withAcme = () => {
    const cluster = new RouteCluster();
    cluster.add('ConfigMap', 'kube-system/berth-acme', {
      data: { directory: 'https://ca.test/directory', acceptTerms: 'true' },
    });
    return cluster;
  };
  expect(deployed(guarded(host), {}, withAcme()).answers('/')).toEqual([308]);
  expect(deployed({ web: service(router('web', host)) }, {}, withAcme()).answers('/')).toEqual(['shop/web-ingress']);
  const local = deployed(guarded('Host(`a.localhost`)'), {}, withAcme());
  expect(local.cluster.request('http://a.localhost/')).toBe('shop/web-ingress');
  for (const { route } of [deployed(guarded(host)), deployed(guarded(host, 'entrypoints=web'), {}, withAcme())])
    expect(route()?.filters).toMatchObject([{ type: 'basicAuth', needsTls: true }]);
});

test.each([
  ['never', [], /would respond with 403.*; have an administrator run "berth network acme/],
  ['onRequest', ['entrypoints=web'], /would respond with 403.*; remove `https: false`[^"]*If a CDN/],
  ['onRequest', [], undefined],
  ['always', ['entrypoints=web'], undefined],
] as const)('where HTTPS is offered %s, a password with %j gets the danger %s', (offer, options, message) => {
  const { stack } = deployed(guarded(host, ...options), { cluster: { httpsOffers: new Map([['a.test', offer]]) } });
  const danger = message && {
    code: 'file-danger',
    subject: 'plain-password:a.test',
    message: expect.stringMatching(message),
  };
  expect(stack.fileFacts?.dangers).toEqual(danger ? [danger] : []);
});
