import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { formatYaml } from '@berth/api/basics';
import { afterAll, expect, test } from 'vitest';
import { check, ingress, object } from './migration-fixture.ts';

const root = mkdtempSync(join(tmpdir(), 'berth-migrate-'));
afterAll(() => rmSync(root, { recursive: true }));

const hash = '{SHA}X8fji//gDKRq3YkUVGSi6vdZ1cI=';
const like = (pattern: RegExp) => expect.stringMatching(pattern);
const checkObjects = (...items: readonly object[]) =>
  check({ filename: ['-'] }, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));

function directoryWith(files: Readonly<Record<string, object | string>>): string {
  const directory = mkdtempSync(join(root, 'input-'));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), typeof content === 'string' ? content : formatYaml(content));
  }
  return directory;
}

function routed(name: string, ...labels: readonly string[]) {
  const own = [`rule=Host(\`${name}.test\`)`, ...labels].map((label) => `traefik.http.routers.${name}.${label}`);
  return { image: name, expose: ['80'], labels: ['traefik.enable=true', ...own] };
}

test('each Ingress gets a verdict, and what is missing from the input is assumed', async () => {
  const { assumptions, code, notChecked, routes, verdicts } = await checkObjects(
    ingress('shop/plain', { 'set-real-ip-from': '10.0.0.0/8' }, { tls: [{ secretName: 'tls' }] }),
    ingress('shop/staff', { 'auth-type': 'basic', 'auth-secret': 'users' }),
    ingress('shop/login', { 'auth-url': 'http://auth.sso.svc.cluster.local:4180/verify' }),
    ingress('shop/mirror', { 'mirror-target': 'https://copy.test' }),
    ingress('shop/mtls', { 'auth-tls-secret': 'shop/ca' }),
    ingress('team/plain'),
    ingress('shop/typo', {}, { ingressClasName: 'internal' }),
    { ...ingress('shop/old'), apiVersion: 'extensions/v1beta1' },
    { ...ingress('shop/lower'), kind: 'ingress' },
  );
  expect(verdicts).toEqual({
    'shop/plain': 'same',
    'shop/staff': 'same',
    'shop/login': 'same',
    'shop/mirror': like(/^differs .*mirror-target .*; copy the requests/),
    'shop/mtls': like(/^refused .*auth-tls-secret .*; use ssl-passthrough/),
    'team/plain': like(/^refused .*belongs to another namespace/),
    'shop/typo': like(/^refused .*unknown field "spec.ingressClasName"/),
    'shop/old': like(/^refused .*convert it to networking.k8s.io\/v1/),
  });
  expect(notChecked.map(({ message }) => message)).toEqual([like(/^lower has the unknown kind ingress/)]);
  expect(routes[0]?.notes).toEqual([like(/set-real-ip-from/)]);
  expect(assumptions).toContainEqual(like(/Secrets are not in the input.*shop\/users/));
  expect(code).toBe(1);
});

test("the setup has the controller's settings, and nothing is left once it is among the inputs", async () => {
  const containers = [
    {
      image: 'ingress-nginx/controller:v1',
      args: ['--configmap=$(POD_NAMESPACE)/settings', '--default-ssl-certificate', 'edge/wildcard'],
    },
  ];
  const data = { 'proxy-body-size': '8m', 'hsts-preload': 'true', 'whitelist-source-range': '192.0.2.1' };
  const objects = [
    object('apps/v1', 'DaemonSet', 'edge/nginx', { spec: { template: { spec: { containers } } } }),
    object('v1', 'ConfigMap', 'edge/settings', { data: { ...data, 'worker-processes': '2' } }),
    ingress('shop/web'),
    ingress('shop/tool', {}, { ingressClassName: 'internal' }),
  ];
  const first = await checkObjects(...objects);
  expect(first.setup).toMatchObject([
    {
      metadata: { name: 'default' },
      spec: {
        defaultCertificate: { namespace: 'edge', name: 'wildcard' },
        hsts: { includeSubdomains: true, preload: true },
        maxRequestBodyBytes: 8 * 2 ** 20,
        sourceRanges: ['192.0.2.1/32'],
      },
    },
    { metadata: { name: 'internal' }, spec: { sourceRanges: expect.arrayContaining(['192.168.0.0/16']) } },
    { metadata: { name: 'nginx' } },
    { metadata: { name: 'internal' }, spec: { parameters: { name: 'internal' } } },
  ]);
  expect(first.code).toBe(0);
  expect(await checkObjects(...objects, ...first.setup)).toMatchObject({ code: 0, common: [], setup: [] });
  const open = await checkObjects(...objects, object('berth.dev/v1', 'Entrance', 'default'));
  expect(open.verdicts).toEqual({ 'shop/web': like(/^differs .*lacks a protection/), 'shop/tool': 'same' });
});

test('objects that Berth ignores are named, and no route that they protect is the same', async () => {
  const gatewayApi = 'gateway.networking.k8s.io/v1';
  const route = (name: string, ...parents: readonly string[]) =>
    object(gatewayApi, 'HTTPRoute', `shop/${name}`, {
      spec: {
        parentRefs: parents.map((each) => ({ name: each })),
        hostnames: [`${name}.example.test`],
        rules: [{ backendRefs: [{ name, port: 80 }] }],
      },
    });
  const listeners = [{ name: 'https', port: 443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'tls' }] } }];
  const traefik = { ingressClassName: 'traefik' };
  const { ignored, setup, text, verdicts } = await checkObjects(
    object('v1', 'ConfigMap', 'edge/ingress-nginx-controller', { data: { 'global-auth-url': 'https://a:hidden@b' } }),
    object('v1', 'ConfigMap', 'edge/tcp-services', { data: { 5432: 'shop/db:5432' } }),
    ingress('shop/web'),
    object(gatewayApi, 'Gateway', 'shop/edge', { spec: { gatewayClassName: 'envoy', listeners } }),
    ...[route('open', 'edge'), route('guarded', 'edge'), route('lost', 'other'), route('half', 'edge', 'other')],
    object('gateway.envoyproxy.io/v1alpha1', 'SecurityPolicy', 'shop/sso', {
      spec: { oidc: {}, targetRefs: [{ kind: 'HTTPRoute', name: 'guarded' }] },
    }),
    object('traefik.io/v1alpha1', 'IngressRoute', 'shop/crd'),
    object('traefik.io/v1alpha1', 'Middleware', 'sso/zip', { spec: { compress: {} } }),
    object('traefik.io/v1alpha1', 'Middleware', 'sso/geo', { spec: { plugin: {} } }),
    ingress('shop/zip', { 'traefik.ingress.kubernetes.io/router.middlewares': 'sso-zip@kubernetescrd' }, traefik),
    ingress('shop/geo', { 'traefik.ingress.kubernetes.io/router.middlewares': 'sso-geo@kubernetescrd' }, traefik),
  );
  expect(verdicts).toEqual({
    'shop/web': like(/^differs .*lacks a protection/),
    'edge/tcp-services:5432': like(/^refused .*LoadBalancer/),
    'shop/open': 'same',
    'shop/guarded': like(/^refused .*SecurityPolicy shop\/sso/),
    'shop/lost': like(/^refused .*none of its parents/),
    'shop/half': like(/^differs .*parent other/),
    'shop/crd': like(/^refused .*write an Ingress/),
    'shop/zip': 'same',
    'shop/geo': like(/^refused .*does not exist/),
  });
  expect(ignored.map(({ message }) => message)).toEqual([like(/sso\/geo is not converted/), like(/^SecurityPolicy/)]);
  expect(setup).toContainEqual(expect.objectContaining({ kind: 'RouteMiddleware', spec: { compress: {} } }));
  expect(text).not.toContain('hidden');
});

test('a policy that admits only the previous controller is a difference, and Secrets are not quoted', async () => {
  const from = [{ namespaceSelector: { matchLabels: { name: 'ingress-nginx' } } }];
  const { text, verdicts } = await checkObjects(
    object('networking.k8s.io/v1', 'NetworkPolicy', 'shop/only', { spec: { podSelector: {}, ingress: [{ from }] } }),
    ingress('shop/web'),
    ingress('a/staff', { 'auth-type': 'basic', 'auth-secret': 'users' }),
    object('v1', 'Secret', 'a/users', { stringData: { auth: 'ann:hidden' } }),
    object('v1', 'Secret', 'a/encrypted', { data: { key: 'ENC[hidden]' } }),
  );
  expect(verdicts).toEqual({
    'shop/web': like(/^differs .*NetworkPolicy .*only blocks the ingress proxy/),
    'a/staff': like(/^refused .*Secret users must have users/),
  });
  expect(text).not.toContain('hidden');
});

test("stacks share middlewares, and Traefik's service gives the settings of the Entrance", async () => {
  const traefik = {
    image: 'traefik:3',
    environment: { RANGE: '192.0.2.0/24' },
    volumes: ['./traefik.toml:/etc/traefik/traefik.toml', './rules:/rules'],
    labels: [
      `traefik.http.middlewares.staff.basicauth.users=ann:${hash}`,
      ...routed('board', 'service=api@internal').labels,
    ],
  };
  const sso = routed('sso');
  const directory = directoryWith({
    'proxy/compose.yaml': { services: { traefik } },
    'proxy/traefik.toml': `[providers.docker]\nexposedByDefault = false\n[providers.file]\ndirectory = "/rules"
      [entryPoints.web]\naddress = ":80"\nhttp.redirections.entryPoint.to = "public"
      [entryPoints.public]\naddress = ":443"\nhttp.middlewares = ["office@file"]\nhttp.tls.certResolver = "le"`,
    'proxy/rules/office.yml': `http:\n  middlewares:\n    office:\n      ipAllowList:\n        sourceRange: [{{ env "RANGE" }}]\n  routers:\n    nas: {}\n`,
    'auth/compose.yaml': {
      services: {
        sso: {
          ...sso,
          labels: [...sso.labels, 'traefik.http.middlewares.sso.forwardauth.address=http://tasks.auth_sso:80/'],
        },
      },
    },
    'apps/compose.yaml': {
      include: ['part.yaml'],
      services: {
        wiki: routed('wiki', 'entrypoints=public', 'middlewares=sso@docker,staff'),
        hidden: { ...routed('hidden'), labels: routed('hidden').labels.slice(1) },
        lost: routed('lost', 'middlewares=absent'),
        db: { image: 'db', labels: ['traefik.tcp.routers.db.rule=HostSNI(`*`)'] },
      },
    },
    'apps/compose.override.yaml': { services: { wiki: { labels: ['traefik.frontend.priority=1'] } } },
    'apps/part.yaml': { services: { blog: { ...routed('blog', 'middlewares=sso,staff'), profiles: ['extra'] } } },
  });
  const { notChecked, routes, setup, text, unneeded, verdicts } = await check({
    filename: [directory],
    recursive: true,
  });
  expect(verdicts).toEqual({
    'apps/wiki': like(/^differs \| the label traefik.frontend.priority.* is ignored: [^|]*$/),
    'apps/blog': 'same',
    'apps/hidden': like(/^differs .*lacks traefik.enable/),
    'apps/lost': like(/^refused .*absent@docker does not exist/),
    'apps/db': like(/^refused .*TCP and UDP/),
    'auth/sso': 'same',
    'nas@file': like(/^refused/),
  });
  expect(routes.find(({ name }) => name === 'apps/blog')?.place).toMatch(/apps\/part.yaml:\d+:\d+$/);
  expect(setup).toMatchObject([
    { metadata: { name: 'office' }, spec: { ipAllowList: { sourceRange: ['192.0.2.0/24'] } } },
    { metadata: { name: 'staff.traefik.docker', namespace: 'kube-system' } },
    {
      spec: {
        https: { redirect: true, acme: true },
        entryPoints: { https: ['public'] },
        middlewares: [{ name: 'office' }],
        middlewareNamespaces: ['kube-system', 'auth'],
      },
    },
  ]);
  expect([notChecked, unneeded]).toEqual([[], [expect.objectContaining({ message: like(/^router board/) })]]);
  expect(text).not.toMatch(/X8fji|YW5u/);
});

test.each([
  [{ command: ['--entrypoints.websecure.address=:443', '--entrypoints.websecure.http.tls.options=mtls@file'] }],
  [{ environment: { TRAEFIK_ENTRYPOINTS_WEB_ADDRESS: ':80' }, ports: ['127.0.0.1:80:80'] }],
])('a restriction of an entry point that the Entrance lacks makes every router differ: %j', async (settings) => {
  const services = { traefik: { image: 'traefik', ...settings }, web: { ...routed('web'), depends_on: ['traefik'] } };
  const { notChecked, verdicts } = await check({ composeFile: ['shop=-'] }, JSON.stringify({ services }));
  expect([verdicts, notChecked]).toEqual([{ 'shop/web': like(/^differs .*lacks a protection/) }, []]);
});

test('the command names an unreadable file, checks the others, and has three exit codes', () => {
  const directory = directoryWith({
    'web.yaml': ingress('shop/web'),
    'templates/ingress.yaml': '{{- if .Values.ingress }}\nkind: Ingress\n{{- end }}\n',
    'values.yaml': { ingress: { enabled: true } },
    'other/settings.yaml': object('v1', 'ConfigMap', 'shop/web'),
  });
  const launcher = fileURLToPath(new URL('../../../berth', import.meta.url));
  const berth = (...args: readonly string[]) =>
    spawnSync(launcher, ['migrate', 'check', ...args], { cwd: directory, encoding: 'utf8' });
  const all = berth('-f', '.', '-R');
  expect(all.stdout).toMatch(/same +Ingress shop\/web {2}\(web.yaml:1:1\)/);
  expect(all.stdout).toMatch(/Not checked\n {2}templates\/ingress.yaml: it is a Helm template.*\n {2}values.yaml: /);
  const one = berth('-f', 'web.yaml');
  expect(one.stdout).toMatch(/kind: Entrance\n.*\n1 route: 1 same, 0 differ, 0 refused.\n$/s);
  const none = berth('-f', 'other');
  expect(none.stderr).toContain('the input has no Ingress');
  expect([one.status, all.status, none.status]).toEqual([0, 1, 2]);
});

test('a difference remains if Traefik trusts both the PROXY protocol and forwarded headers', async () => {
  const options = ['address=:80', 'proxyProtocol.trustedIPs=192.0.2.1', 'forwardedHeaders.trustedIPs=192.0.2.1'];
  const proxy = { image: 'traefik', command: options.map((option) => `--entrypoints.web.${option}`) };
  const directory = directoryWith({ 'compose.yaml': { services: { proxy, web: routed('web') } } });
  const { code, common } = await check({ filename: [directory] });
  expect([code, common.filter(({ isRemoved }) => !isRemoved)]).toMatchObject([1, [{ message: like(/trusts both/) }]]);
});
