import { request } from 'node:https';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient, temporaryDirectory } from '../../../../test/support/control-plane/running-server.ts';
import { TestCluster } from '../../../../test/support/control-plane/test-cluster.ts';
import { createCertificateRequest, generateKeyPair } from '../../src/pki/x509.ts';
import { PlainBrowser } from './plain-browser.ts';

const namespaces = '/api/v1/namespaces';
const session = '/berth/v1/session';

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let cluster: TestCluster;
let admin: ApiClient;
beforeAll(async () => {
  directory = await temporaryDirectory();
  cluster = await TestCluster.start(directory.path);
  admin = await cluster.admin('s1');
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

const urlOf = (name: string): string => `https://127.0.0.1:${cluster.member(name).ports[0]}`;

async function linkOf(client: ApiClient): Promise<string> {
  const { body, status } = await client.send(`${session}/links`, { method: 'POST' });
  expect(status).toBe(201);
  return String(body['code']);
}

/** A user with their own kubeconfig. */
async function person(name: string): Promise<ApiClient> {
  const keys = await generateKeyPair();
  const certificateRequest = await createCertificateRequest(keys, name);
  const { body } = await admin.send('/berth/v1/admins', { method: 'POST', body: { name, certificateRequest } });
  const [certificate, caCertificate] = [String(body['certificate']), String(body['caCertificate'])];
  return new ApiClient(urlOf('s1'), { certificate, caCertificate, privateKey: keys.privateKey });
}

async function entered(client: ApiClient, at = 's1'): Promise<PlainBrowser> {
  const browser = new PlainBrowser();
  const { body, code } = await browser.ask(urlOf(at), session, {
    method: 'POST',
    body: { code: await linkOf(client) },
  });
  expect([code, body.message]).toEqual([201, undefined]);
  return browser;
}

test('a link logs a browser in once, as its creator, on every server', async () => {
  const code = await linkOf(await person('ann'));
  const browser = new PlainBrowser();
  const first = await browser.ask(urlOf('s2'), session, { method: 'POST', body: { code } });
  expect([first.code, first.body]).toEqual([
    201,
    { user: 'ann', groups: ['system:masters', 'system:authenticated'], servedBy: 's2', namespaces: [] },
  ]);
  expect(String(first.headers['set-cookie'])).toMatch(
    /^__Host-berth-session=[^;]+; Max-Age=43200; Path=\/; Secure; HttpOnly; SameSite=Strict$/,
  );
  for (const server of ['s1', 's2', 's3'])
    expect((await browser.ask(urlOf(server), namespaces)).code, server).toBe(200);
  const second = await new PlainBrowser().ask(urlOf('s2'), session, { method: 'POST', body: { code } });
  expect([second.code, second.body.message]).toEqual([
    401,
    expect.stringContaining('this login link has expired or was already used'),
  ]);
});

test('an unauthenticated client cannot create a link or read anything', async () => {
  const stranger = new ApiClient(urlOf('s1'), {});
  expect((await stranger.send(`${session}/links`, { method: 'POST' })).status).toBe(401);
  const browser = new PlainBrowser();
  expect((await browser.ask(urlOf('s1'), session)).code).toBe(401);
  browser.cookie = '__Host-berth-session=0123456789abcdef.0123456789abcdef0123456789abcdef';
  expect((await browser.ask(urlOf('s1'), namespaces)).code).toBe(401);
});

test.each([
  ['another site', { 'sec-fetch-site': 'cross-site' }],
  ['another port of the same host', { 'sec-fetch-site': 'same-site' }],
  ['a link navigation', { 'sec-fetch-mode': 'navigate' }],
  ['a page on another host', { origin: 'https://elsewhere.example' }],
])('a request from %s does not use the session', async (_who, headers) => {
  const browser = await entered(admin);
  const body = { metadata: { name: 'stolen' } };
  expect((await browser.ask(urlOf('s1'), namespaces, { method: 'POST', body, headers })).code).toBe(401);
  expect((await browser.ask(urlOf('s1'), namespaces, { headers })).code).toBe(401);
});

test('a session does not work for the proxy, because pages from pods would get its permissions', async () => {
  const browser = await entered(admin);
  const path = `${namespaces}/default/services/kubernetes/proxy/`;
  expect((await browser.ask(urlOf('s1'), path)).code).toBe(401);
});

test('logging out applies on every server and closes open connections', async () => {
  const browser = await entered(admin, 's3');
  const watch = openWatch(urlOf('s2'), browser.cookie);
  await watch.opened;
  const { cookie } = browser;
  expect((await browser.ask(urlOf('s1'), session, { method: 'DELETE' })).code).toBe(204);
  expect(browser.cookie).toBe('');
  await watch.ended;
  browser.cookie = cookie;
  // The servers learn of the logout at different times.
  for (const server of ['s1', 's2', 's3'])
    await expect.poll(() => browser.ask(urlOf(server), namespaces)).toMatchObject({ code: 401 });
});

test('the session of a token works on every server, keeps the token out of the cookie, and ends at sign-out', async () => {
  const accounts = `${namespaces}/default/serviceaccounts`;
  await admin.send(accounts, { method: 'POST', body: { metadata: { name: 'robot' } } });
  const made = await admin.send(`${accounts}/robot/token`, { method: 'POST', body: { spec: {} } });
  const { token } = made.body['status'] as unknown as { readonly token: string };
  const browser = new PlainBrowser();
  expect((await browser.ask(urlOf('s1'), session, { method: 'POST', body: { token } })).code).toBe(201);
  const { cookie } = browser;
  expect(cookie).not.toContain(token);
  for (const server of ['s2', 's3'])
    await expect
      .poll(() => browser.ask(urlOf(server), session))
      .toMatchObject({ body: { user: 'system:serviceaccount:default:robot' } });
  expect((await browser.ask(urlOf('s1'), session, { method: 'DELETE' })).code).toBe(204);
  browser.cookie = cookie;
  await expect.poll(() => browser.ask(urlOf('s1'), session)).toMatchObject({ code: 401 });
});

test('revoking a user ends all their browser sessions', async () => {
  const browser = await entered(await person('bob'));
  const watch = openWatch(urlOf('s3'), browser.cookie);
  await watch.opened;
  expect((await admin.send('/berth/v1/admins/bob', { method: 'DELETE' })).status).toBe(200);
  await watch.ended;
  await expect
    .poll(() => browser.ask(urlOf('s2'), namespaces))
    .toMatchObject({ code: 401, body: { message: expect.stringContaining('the kubeconfig of bob was revoked') } });
});

test('an unknown token is rejected with a message', async () => {
  const ask = (token: unknown) => new PlainBrowser().ask(urlOf('s1'), session, { method: 'POST', body: { token } });
  expect((await ask('abc.def')).body.message).toContain('the token is not valid');
  expect((await ask('two words')).body.message).toBe('token: must be a bearer token without spaces');
  expect((await ask(7)).body.message).toBe('the request body must have a string field "token" or "code"');
});

test('without a quorum, signing out reports the failure and still removes the cookie', async () => {
  const browser = await entered(admin);
  await cluster.stop('s2');
  await cluster.stop('s3');
  expect((await browser.ask(urlOf('s1'), session, { method: 'DELETE' })).code).toBeGreaterThanOrEqual(503);
  expect(browser.cookie).toBe('');
});

/** Watches all namespaces as the dashboard does. */
function openWatch(url: string, cookie: string): { readonly opened: Promise<void>; readonly ended: Promise<void> } {
  const [opened, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const headers = { cookie, 'sec-fetch-site': 'same-origin' };
  request(`${url}${namespaces}?watch=true`, { agent: false, headers, rejectUnauthorized: false }, (response) => {
    response.once('data', () => opened.resolve());
    response.on('error', () => undefined).on('close', () => ended.resolve());
  })
    .on('error', opened.reject)
    .end();
  return { opened: opened.promise, ended: ended.promise };
}
