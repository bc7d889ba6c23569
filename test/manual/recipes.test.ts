// Requires: haproxy
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { discover, pathOf } from '@berth/client/basics';
import { freePort } from '@berth/testing';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { decodeAccess } from '../../packages/cli/src/client/access-value.ts';
import { ApiClient } from '../../packages/cli/src/client/api-client.ts';
import { blocksOf } from '../repository/markdown.ts';
import { readSource } from '../repository/source-tree.ts';
import { certificatePem } from '../support/controllers/test-certificate.ts';
import type { Echo } from '../support/node-agent/proxy-lab.ts';
import { RecipeCluster } from './recipe-cluster.ts';

// The tests follow each other on one stack. A user with only `--deploy` runs the commands of stacks.

const page = readSource('docs/applications/recipes.md');
const site = 'http://shop.example.com';
const web = { image: 'web', restart: 'always', 'x-berth-host': 'shop.example.com' };
const db = { image: 'db', restart: 'always' };
const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const keyPem = String(keys.privateKey.export({ type: 'pkcs8', format: 'pem' }));
const [password, nextPassword] = ['hunter: pä$$ "1"', 'hunter-2'];
const firstDirectory = process.cwd();
let cluster: RecipeCluster;
let deployer: string;

function recipe(heading: string): { readonly yaml: string; readonly lines: readonly string[] } {
  const blocks = blocksOf(page.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) ?? '');
  const textsOf = (language: string) => blocks.filter((each) => each.language === language).map((each) => each.text);
  return { yaml: textsOf('yaml').join('\n'), lines: textsOf('sh').flatMap((each) => each.split('\n')) };
}

/** Writes `compose.yaml` with the lines of a recipe. */
async function compose(yaml = '{}'): Promise<void> {
  const { services, ...rest } = parse(yaml);
  await cluster.fixture.file(
    'compose.yaml',
    stringify({ services: { web: { ...web, ...services?.web }, db }, ...rest }),
  );
}

async function run(...lines: readonly (string | undefined)[]): Promise<string> {
  let all = '';
  for (const line of lines) {
    const { code, output } = await cluster.stack(line ?? '', deployer);
    expect(code, output).toBe(0);
    all += output;
  }
  await cluster.serve();
  return all;
}

const echoOf = async (url: string, options = {}) => JSON.parse((await cluster.visit(url, options)).body) as Echo;
const statusOf = async (url: string) => (await cluster.visit(url)).status;

beforeAll(async () => {
  cluster = await RecipeCluster.open();
  process.chdir(cluster.directory);
  deployer = (await cluster.shell('berth user add jane --deploy shop shop-staging')).out.trim();
  await compose();
  await run('berth stack deploy shop');
});
afterAll(async () => {
  process.chdir(firstDirectory);
  await cluster[Symbol.asyncDispose]();
});

test('the page needs no knowledge of Kubernetes', () => {
  expect(page).not.toMatch(/kube|\b(?:pods?|ingress|namespace|manifest|entrance|annotation)\b/i);
});

test('Cloudflare in front', async () => {
  const [line = ''] = recipe('Cloudflare in front').lines;
  const clientOf = async (localAddress: string) =>
    (await echoOf(site, { localAddress, headers: { 'x-forwarded-for': '203.0.113.7' } })).headers['x-real-ip'];
  await cluster.fixture.file('cloudflare.txt', '\ufeff127.0.0.2/32\r\n2001:db8::/32\r\n');
  expect(await cluster.shell(line)).toMatchObject({ code: 0, output: '127.0.0.2/32\n2001:db8::/32\n' });
  await cluster.fixture.file('cloudflare.txt', '127.0.0.1/32\n<html>');
  expect(await cluster.shell(line)).toMatchObject({ code: 1, output: expect.stringContaining('got "<html>"') });
  await cluster.serve();
  expect([await clientOf('127.0.0.2'), await clientOf('127.0.0.1')]).toEqual(['203.0.113.7', '127.0.0.1']);
  expect((await cluster.shell('berth network trusted-proxies none')).output).toBe('none\n');
  await cluster.serve();
  expect(await clientOf('127.0.0.2')).toBe('127.0.0.2');
});

test('A password for a site', async () => {
  const {
    lines: [set = '', deploy = ''],
    yaml,
  } = recipe('A password for a site');
  await compose(yaml);
  expect(await cluster.stack(deploy, deployer)).toEqual({
    code: 1,
    output: expect.stringContaining('SITE_PASSWORD is not set'),
  });
  expect((await cluster.shell(set, deployer, `${password}\n`)).code).toBe(0);
  const { output: plain } = await cluster.stack(`${deploy} --dry-run`, deployer);
  expect(plain).toContain('shop.example.com would respond with 403, because a password needs HTTPS');
  // The test has no authority, so a proxy in front ends TLS.
  await cluster.shell('berth network trusted-proxies 127.0.0.2/32');
  onTestFinished(async () => void (await cluster.shell('berth network trusted-proxies none')));
  let output = await run(deploy);
  expect(output).not.toContain('403');
  const headers = { 'x-forwarded-proto': 'https' };
  const direct = await cluster.visit(site, { auth: `team:${password}`, headers });
  expect([direct.status, direct.headers['www-authenticate'], direct.body]).toEqual([
    403,
    undefined,
    expect.stringContaining('only over HTTPS'),
  ]);
  const logins = [undefined, 'team:', `other:${password}`, `team:${password}`, `team:${nextPassword}`];
  const statuses = () =>
    Promise.all(
      logins.map(
        async (auth) => (await cluster.visit(`${site}/cart`, { auth, headers, localAddress: '127.0.0.2' })).status,
      ),
    );
  expect(await statuses()).toEqual([401, 401, 401, 200, 401]);
  expect((await cluster.visit(`${site}/.well-known/acme-challenge/token`)).body).toBe('token.key');
  output += await run('berth stack diff shop', `${set}=${nextPassword}`);
  output += (await cluster.stack('berth stack diff shop', deployer)).output + (await run(deploy));
  expect(await statuses()).toEqual([401, 401, 401, 401, 200]);
  expect((await cluster.stack('berth stack rollback shop', deployer)).output).toContain('--accept earlier-secret:');
  output += await run('berth stack rollback shop --accept earlier-secret', 'berth stack history shop -o json');
  expect(await statuses()).toEqual([401, 401, 401, 200, 401]);
  expect(output).not.toMatch(/hunter|\$6\$|aHVudGVy|dGVhbTok/);
});

test('A purchased certificate', async () => {
  const { lines, yaml } = recipe('A purchased certificate');
  const saved = (subject: string) => {
    const chain = certificatePem(subject, { keys, names: ['shop.example.com'], issuer: 'ca' }) + certificatePem('ca');
    return cluster.fixture.file('shop.crt', `\ufeff${chain.replaceAll('\n', '\r\n')}`);
  };
  const subject = async () => (await cluster.visit('https://shop.example.com/')).subject;
  await Promise.all([compose(yaml), saved('first'), cluster.fixture.file('shop.key', keyPem)]);
  // The previous recipe has given the site a password.
  let output = await run(...lines.map((line) => line.replace(/^berth stack deploy .*/, '$& --accept lost-protection')));
  expect(await cluster.visit('https://shop.example.com/')).toMatchObject({ status: 200, subject: 'first' });
  expect((await cluster.visit(site)).headers.location).toBe('https://shop.example.com/');
  const [, entry = '', store = ''] = /write `(site_key: .*?)`.* with `(.*?)`/.exec(page) ?? [];
  await Promise.all([compose(yaml.replace(/site_key: \{.*/, entry)), saved('renewed')]);
  expect((await cluster.shell(store, deployer)).code).toBe(0);
  output += await run(...lines);
  expect(await subject()).toBe('renewed');
  output += await run('berth stack rollback shop --accept earlier-secret');
  expect(await subject()).toBe('first');
  expect(output).not.toMatch(/PRIVATE KEY|LS0tLS1CRUdJTi/);
});

test('the second host of a service gets a password and a certificate together', async () => {
  const [login, secure] = ['A password for a site', 'A purchased certificate'].map((each) => parse(recipe(each).yaml));
  const deployWith = async (second: unknown) => {
    const services = { web: { 'x-berth-host': ['open.example.com', second] } };
    await compose(stringify({ services, secrets: { ...login.secrets, ...secure.secrets } }));
    await run('berth stack deploy shop web');
  };
  await deployWith('shop.example.com');
  await deployWith({ ...login.services.web['x-berth-host'], ...secure.services.web['x-berth-host'] });
  expect(await cluster.visit('https://shop.example.com/')).toMatchObject({ status: 401, subject: 'renewed' });
  expect(await statusOf('http://open.example.com')).toBe(200);
});

test('A database tool through a tunnel', async () => {
  const port = await freePort();
  const tunnel = cluster.start(
    recipe('A database tool through a tunnel').lines.join().replace('15432', `${port}`),
    deployer,
  );
  const exited = once(tunnel, 'exit');
  onTestFinished(() => void tunnel.kill());
  const [first] = await Promise.race([once(tunnel.stdout, 'data'), once(tunnel.stderr, 'data')]);
  expect(String(first)).toBe(`Forwarding from 127.0.0.1:${port} -> 5432\n`);
  expect(await text(connect(port, '127.0.0.1'))).toMatch(/^db-.*:5432$/);
  tunnel.kill('SIGINT');
  expect(await exited).toEqual([0, null]);
  expect((await cluster.stack('berth stack port-forward shop dbs 1', deployer)).output).toContain('has no service dbs');
});

test('Read-only access', async () => {
  const [add = '', list = ''] = recipe('Read-only access').lines;
  const reader = (await cluster.shell(add)).out.trim();
  await expect
    .poll(() => cluster.stack(list, reader))
    .toEqual({ code: 0, output: expect.stringMatching(/^db .*^web /ms) });
  expect(await cluster.stack('berth stack deploy shop', reader)).toMatchObject({ code: 1 });
  using client = new ApiClient(decodeAccess(reader));
  const paths = (await discover(client)).filter(({ namespaced }) => namespaced).map((each) => pathOf(each, 'shop'));
  const read = (path: string) => client.text({ path }).catch(() => '');
  const visible = (await Promise.all([...paths, '/berth/v1/history?namespace=shop'].map(read))).join();
  for (const name of ['shop.example.com-certificate', 'web.users.']) expect(visible).toContain(name);
  expect(visible).not.toMatch(/hunter|\$6\$|aHVudGVy|dGVhbTok|PRIVATE KEY|LS0tLS1CRUdJTi/);
});

test('Staging', async () => {
  const { lines, yaml } = recipe('Staging');
  await compose('services: {web: {environment: {MODE: $MODE}}}');
  await cluster.fixture.file('compose.staging.yaml', yaml);
  await cluster.fixture.file('staging.env', 'MODE=rehearsal');
  await run(...lines);
  expect((await echoOf('http://staging.example.com')).name).toBe('shop-staging/web');
  expect((await echoOf('https://shop.example.com', { auth: `team:${nextPassword}` })).name).toBe('shop/web');
  const pods = (stack: string) => cluster.fixture.client.text({ path: `/api/v1/namespaces/${stack}/pods` });
  expect([await pods('shop-staging'), await pods('shop')].map((each) => each.includes('rehearsal'))).toEqual([
    true,
    false,
  ]);
});

test('A maintenance page', async () => {
  const {
    lines: [begin, end],
    yaml,
  } = recipe('A maintenance page');
  await compose();
  await cluster.fixture.file('compose.maintenance.yaml', yaml);
  await run(begin);
  expect((await echoOf(`${site}/cart`)).name).toBe('shop/maintenance');
  expect(await run('berth stack ps shop')).toMatch(/^db .*^maintenance .*^web /ms);
  await run(end);
  expect((await echoOf(`${site}/cart`)).name).toBe('shop/web');
});

test('Limit a path to your office, and HSTS', async () => {
  const office = recipe('Limit a path to your office');
  const labelsOf = (yaml: string) => parse(yaml.replace('198.51.100.0/24', '127.0.0.2/32')).services.web.labels;
  const labels = { ...labelsOf(office.yaml), ...labelsOf(recipe('HSTS').yaml) };
  // The test has no authority, so the site uses the certificate of a wildcard host.
  const { services, secrets } = parse(recipe('A purchased certificate').yaml);
  const wildcard = { ...web, 'x-berth-host': { ...services.web['x-berth-host'], host: '*.example.com' } };
  await cluster.fixture.file('shop.crt', certificatePem('wildcard', { keys, names: ['*.example.com'] }));
  const labelled = { image: 'web', restart: 'always', labels };
  await cluster.fixture.file('compose.yaml', stringify({ services: { web: labelled, wildcard, db }, secrets }));
  await run(...office.lines);
  expect(await cluster.visit('https://any.example.com/')).toMatchObject({ status: 200, subject: 'wildcard' });
  const visit = (path: string, localAddress: string) =>
    cluster.visit(`https://shop.example.com${path}`, { localAddress });
  expect((await visit('/admin/users', '127.0.0.1')).status).toBe(403);
  expect((await visit('/admin/users', '127.0.0.2')).status).toBe(200);
  expect((await visit('/', '127.0.0.1')).headers['strict-transport-security']).toBe('max-age=31536000');
});
