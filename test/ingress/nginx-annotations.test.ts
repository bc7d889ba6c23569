// Requires: haproxy
import { createServer, type IncomingHttpHeaders } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { frontendKey } from '../../packages/controllers/src/routes/inputs/route-inputs.ts';
import { routeTable } from '../../packages/controllers/src/routes/table/route-compiler.ts';
import { AnnotatedSite, type Annotations, nginx } from '../../packages/controllers/test/routes/annotated-site.ts';
import { echoing, endpoints, ProxyLab } from '../support/node-agent/proxy-lab.ts';

const authUrl = { 'auth-url': 'http://auth.shop.svc.cluster.local/verify' };
const basic = { 'auth-type': 'basic', 'auth-secret': 'users', 'auth-realm': 'Staff' };
const office = { 'whitelist-source-range': '198.51.100.0/24' };
const signedIn = { headers: { cookie: 'session=valid', 'remote-user': 'root', 'x-user': 'root' } };

const ingresses: readonly (readonly [host: string, annotations: Annotations, path?: string])[] = [
  ['blog', {}],
  ['blog', { 'use-regex': 'true', ...office }, '/wp-admin(?!/admin-ajax)'],
  ['blog', office, '/wp-login'],
  ['blog', { 'server-snippet': 'location /metrics { deny all; } location ~* \\.env$ { return 404; }' }, '/other'],
  ['app', { 'use-regex': 'true' }, '/.*'],
  ['app', office, '/(admin|metrics)'],
  ['root', { 'rewrite-target': '/', 'server-alias': 'alias' }],
  [
    'prefix',
    {
      'rewrite-target': '/$2',
      'x-forwarded-prefix': '/app',
      'configuration-snippet': 'rewrite ^(/app)$ $1/ redirect;',
    },
    '/app(/|$)(.*)',
  ],
  ['moved', { 'permanent-redirect': 'https://new.test/?from=$host' }],
  ['nested', { 'configuration-snippet': 'location ~* ^/private { deny all; }' }],
  ['basic', basic],
  ['office', { ...basic, ...office }],
  ['outside', { ...basic, ...office, satisfy: 'any' }],
  ['inside', { ...basic, 'whitelist-source-range': '127.0.0.1', satisfy: 'any' }],
  [
    'authelia',
    {
      ...authUrl,
      'auth-method': 'GET',
      'auth-signin': 'https://login.test?rm=$request_method',
      'auth-response-headers': 'Remote-User,Remote-Groups',
      'auth-snippet': 'proxy_set_header X-Forwarded-Method $request_method;',
    },
  ],
  [
    'authentik',
    {
      ...authUrl,
      'auth-signin': 'https://authentik/start?rd=$scheme://$http_host$escaped_request_uri',
      'auth-response-headers': 'Set-Cookie,Remote-User',
      'auth-snippet': 'proxy_set_header X-Forwarded-Host $http_host;',
    },
  ],
  [
    'oauth2',
    {
      ...authUrl,
      'auth-signin': 'https://$host/oauth2/start?rd=$escaped_request_uri',
      'configuration-snippet': `auth_request_set $user $upstream_http_remote_user;
        proxy_set_header X-User $user;
        proxy_set_header Authorization "Bearer $user";
        auth_request_set $second $upstream_cookie_session_1;
        access_by_lua_block {
          if ngx.var.second ~= "" then
            ngx.header["Set-Cookie"] = "session_1=" .. ngx.var.second .. ngx.var.auth_cookie:match("(; .*)")
          end
        }`,
    },
  ],
  [
    'headers',
    {
      'custom-headers': 'headers',
      'proxy-body-size': '1',
      'configuration-snippet': `# A comment; with punctuation {
        more_set_headers "Content-Security-Policy: default-src 'self'; img-src *" 'X-Team: other';
        add_header Cache-Control public;
        proxy_set_header X-Site $scheme://$host;
        proxy_set_header X-Debug "";`,
    },
  ],
  ['sticky', { affinity: 'cookie', 'session-cookie-name': 'route' }],
  ['hash', { 'upstream-hash-by': '$arg_room' }],
  ['limited', { 'limit-rpm': '1', 'limit-burst-multiplier': '2', 'limit-connections': '5' }],
];

let lab: ProxyLab;
let asked: IncomingHttpHeaders = {};

beforeAll(async () => {
  lab = await ProxyLab.open();
  const site = new AnnotatedSite();
  for (const [at, [host, annotations, path = '/']] of ingresses.entries())
    site.addIngress(`i${at}`, path, nginx(annotations), { host, service: 'web' });
  site.addIngress(
    'vpn',
    '/',
    { 'traefik.ingress.kubernetes.io/router.entrypoints': 'vpn' },
    { host: 'vpn', service: 'web' },
  );
  site.addIngress('web', '/', { 'berth.dev/keep-path': 'true', 'berth.dev/hsts': 'max-age=60' }, { host: 'own' });
  const table = routeTable(site);
  const frontend = frontendKey(undefined, 80);
  await lab.serve({
    ...table,
    [frontend]: { kind: 'frontend', port: 80, protocol: 'http', trustedProxies: ['127.0.0.1/32'] },
    'bind-http': { kind: 'binding', frontend, port: lab.httpPort },
    web: endpoints('web', await Promise.all(['a', 'b'].map((name) => lab.listen(createServer(echoing(name)))))),
    ...(await lab.service('auth', ({ headers }, response) => {
      asked = headers;
      if (headers.cookie !== 'session=valid') response.writeHead(401).end();
      else
        response.writeHead(200, { 'remote-user': 'alice', 'set-cookie': ['session=renewed', 'session_1=more'] }).end();
    })),
  });
});

afterAll(() => lab[Symbol.asyncDispose]());

test.each([
  ['blog', '/post', 200],
  ['blog', '/wp-admin/users.php', 503],
  ['blog', '/wp-login.php', 403],
  ['blog', '/metrics/a', 403],
  ['blog', '/a/.ENV', 404],
  ['app', '/shop', 200],
  ['app', '/admin', 403],
  ['vpn', '/', 503],
  ['nested', '/Private/a', 403],
  ['nested', '/a/private', 200],
  ['office', '/', 403],
  ['outside', '/', 401],
  ['inside', '/', 200],
])('%s%s responds with %i', async (host, path, status) => {
  expect((await lab.get(host, path)).status).toBe(status);
});

test.each([
  ['root', '/css/site.css', { url: '/css/site.css' }],
  ['alias', '/a', { url: '/a' }],
  ['own', '/a//b', { url: '/a//b' }],
  ['prefix', '/app/a?b', { url: '/a?b', headers: { 'x-forwarded-prefix': '/app' } }],
])('%s%s reaches the pod as %j', async (host, path, echo) => {
  expect(await lab.echo(host, path)).toMatchObject(echo);
});

test.each([
  ['prefix', '/app?a=b', 'http://prefix/app/?a=b'],
  ['moved', '/a', 'https://new.test/?from=moved'],
  ['authelia', '/a', 'https://login.test?rm=GET&rd=http%3A%2F%2Fauthelia%2Fa'],
  ['authentik', '/a', 'https://authentik/start?rd=http://authentik%2Fa'],
  ['oauth2', '/a?b', 'https://oauth2/oauth2/start?rd=%2Fa%3Fb'],
])('%s%s redirects to %s', async (host, path, location) => {
  expect((await lab.get(host, path)).headers.location).toBe(location);
});

test.each([
  ['authelia', 'remote-user', { 'x-original-url': 'http://authelia/a', 'x-forwarded-method': 'POST' }],
  ['authentik', 'remote-user', { 'x-forwarded-host': 'authentik' }],
  ['oauth2', 'x-user', { 'x-auth-request-redirect': '/a' }],
])('%s names the user, and renews the session', async (host, header, question) => {
  const { body, headers } = await lab.get(host, '/a', { ...signedIn, method: 'POST' });
  expect(JSON.parse(body)).toMatchObject({ headers: { [header]: 'alice' } });
  expect(headers['set-cookie']).toEqual(['session=renewed', 'session_1=more']);
  expect(asked).toMatchObject(question);
});

test('a snippet can put text around a header of the authentication server', async () => {
  expect((await lab.echo('oauth2', '/', signedIn)).headers['authorization']).toBe('Bearer alice');
});

test('basic authentication keeps the password from the pod', async () => {
  expect(await lab.get('basic', '/', { auth: 'alice:wrong' })).toMatchObject({
    status: 401,
    headers: { 'www-authenticate': 'Basic realm="Staff"' },
  });
  expect((await lab.echo('basic', '/', { auth: 'alice:password' })).headers).not.toHaveProperty('authorization');
});

test('snippets and a ConfigMap set headers', async () => {
  const { headers } = await lab.echo('headers', '/', { headers: { 'x-debug': '1' } });
  expect([headers['x-site'], headers['x-debug']]).toEqual(['http://headers', undefined]);
  expect((await lab.get('headers', '/')).headers).toMatchObject({
    'content-security-policy': "default-src 'self'; img-src *",
    'cache-control': 'public',
    'x-team': 'shop',
  });
  const denied = await lab.get('headers', '/', { method: 'POST', headers: { 'content-length': '2' } });
  expect([denied.status, denied.headers['x-team']]).toEqual([413, 'shop']);
  expect(denied.headers['cache-control'] ?? '').not.toContain('public');
});

test.each([
  ['http', undefined],
  ['https', 'max-age=60'],
])('HSTS for a client that uses %s is %s', async (scheme, value) => {
  const { headers } = await lab.get('own', '/', { headers: { 'x-forwarded-proto': scheme } });
  expect(headers['strict-transport-security']).toBe(value);
});

test('a cookie or a hash keeps a client on one pod', async () => {
  const cookie = (await lab.get('sticky', '/')).headers['set-cookie']?.[0]?.split(';')[0] ?? '';
  const podsOf = async (host: string): Promise<number> => {
    const replies = await Promise.all(
      Array.from({ length: 30 }, () => lab.echo(host, '/?room=1', { headers: { cookie } })),
    );
    return new Set(replies.map(({ name }) => name)).size;
  };
  expect([await podsOf('sticky'), await podsOf('hash'), await podsOf('root')]).toEqual([1, 1, 2]);
});

test('requests beyond the burst get 503', async () => {
  const statuses = [];
  for (let count = 0; count < 4; count += 1) statuses.push((await lab.get('limited', '/')).status);
  expect(statuses).toEqual([200, 200, 200, 503]);
});
