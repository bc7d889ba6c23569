// Requires: root, ssh, sshd

import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { freePorts, temporaryDirectory } from '@berth/testing';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { type AccessValue, decodeAccess, encodeAccess } from '../src/client/access-value.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { addAccount, type NewAccountFlags, revokeAccount } from '../src/commands/account.ts';
import { copyAccounts } from '../src/remote/account-copies.ts';
import { accountOf } from '../src/remote/account-keys.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { type SshMachine, startSshMachine } from './ssh-machine.ts';

// The tests are the steps of one cluster. Its API listens on 127.0.0.1, so its port is closed on each machine's address.
const addresses = { one: '127.0.0.21', two: '127.0.0.22', three: '127.0.0.23', silent: '127.0.0.24' };
type Name = 'one' | 'two' | 'three';

const resources = new AsyncDisposableStack();
const terminal = recordingTerminal();
const machines = {} as Record<Name, SshMachine>;
const values = { ci: '', jane: '' };
const request = { path: '/api/v1/namespaces/shop/pods' };
let cluster: ClusterFixture;
let home: string;
let port: number;

beforeAll(async () => {
  cluster = resources.use(await openCluster());
  home = resources.use(await temporaryDirectory('later-servers')).path;
  [port = 0] = await freePorts(1);
  for (const name of ['one', 'two', 'three'] as const)
    machines[name] = resources.use(await startSshMachine(addresses[name], port));
  emptyCache();
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await resources.disposeAsync();
});

/** The path is too long for a shared SSH connection, which would outlast the test. */
function emptyCache(): void {
  vi.stubEnv('XDG_CACHE_HOME', mkdtempSync(join(home, 'the-cache-of-another-computer-')));
}

/** An administrator whose context lists these servers. */
function admin(...names: readonly Name[]): ApiClient {
  const { host: forward, port: apiPort } = new URL(cluster.server.url);
  const servers = names.map((name) => ({
    name,
    url: `https://${addresses[name]}:${apiPort}`,
    ssh: { ...machines[name].login, forward },
  }));
  const client = new ApiClient({ ...cluster.client.access, servers });
  onTestFinished(() => client[Symbol.dispose]());
  return client;
}

async function grant(name: string, flags: NewAccountFlags = {}): Promise<{ value: string; notes: string }> {
  terminal.take();
  await addAccount(admin('one'), terminal, { name, accountType: 'user' }, { deploy: ['shop'], ...flags });
  const { err, out } = terminal.take();
  return { value: out.join(), notes: err.join('\n') };
}

const contentOf = (value: string): AccessValue =>
  JSON.parse(gunzipSync(Buffer.from(value.slice('berth1.'.length), 'base64url')).toString());

/** Sends a request with the value, while only shop.example.test resolves, to these machines. */
async function use(value: string, ...found: readonly (keyof typeof addresses)[]): Promise<unknown> {
  const resolve = async (name: string) => {
    if (name !== 'shop.example.test') throw new Error('ENOTFOUND');
    return found.map((each) => addresses[each]);
  };
  using client = new ApiClient(decodeAccess(value, resolve));
  return await client.json(request);
}

const keysOn = (name: Name): Promise<string> => machines[name].run('grep -r . /home || true');

test('a value has the host names of its stacks, or says that it depends on the present servers', async () => {
  const early = await grant('jane');
  expect(early.notes).toMatch(/works only while one of the present servers.*--dns-name/);
  // Version 0.5.0 has printed no names.
  const { names: _, ...former } = contentOf(early.value);
  values.jane = encodeAccess(former);
  const rules = ['*.example.test', 'old.example.test', 'shop.example.test'].map((host) => ({ host }));
  const path = '/apis/networking.k8s.io/v1/namespaces/shop/ingresses';
  await cluster.client.json({ method: 'POST', path, body: { metadata: { name: 'web' }, spec: { rules } } });
  const { notes, value } = await grant('ci');
  values.ci = value;
  expect(notes).toMatch(/looks for others at old.example.test, shop.example.test\. .*Cloudflare/);
  expect(contentOf((await grant('ci', { dnsName: ['a.example.test'] })).value).names).toEqual(['a.example.test']);
  await expect(grant('ci', { dnsName: ['-oPort=1'] })).rejects.toThrow('--dns-name expects');
  expect(() => decodeAccess(encodeAccess({ ...former, names: ['-oPort=1'] }))).toThrow('must be the whole line');
});

test('values with and without names reach the listed server', async () => {
  for (const value of Object.values(values)) await expect.poll(() => use(value)).toMatchObject({ kind: 'PodList' });
});

test('a new server gets the keys once, and none of a revoked user that a server still has', async () => {
  await grant('eve');
  await revokeAccount(cluster.client, terminal, { name: 'eve', accountType: 'user' });
  expect(terminal.take().err.join()).toContain('no SSH login for server-1');
  expect(await keysOn('one')).toContain(accountOf('eve'));
  for (const _ of [1, 2]) await copyAccounts(admin('one', 'two'), terminal, 'two');
  expect(terminal.take()).toEqual({ out: Array(2).fill('two accepts the SSH keys of ci, jane.'), err: [] });
  const expected = (await keysOn('one')).split('\n').filter((line) => !line.includes(accountOf('eve')));
  expect((await keysOn('two')).split('\n').toSorted()).toEqual(expected.toSorted());
});

test('a listed server keeps its host key, also if a name leads to it', async () => {
  const { servers, ...rest } = contentOf(values.ci);
  const hostKeys = [(await machines.two.run('cut -d " " -f 1,2 /etc/ssh/ssh_host_ed25519_key.pub')).trim()];
  const changed = servers.map((each) => ({ ...each, ...(each.account && { account: { ...each.account, hostKeys } }) }));
  await expect(use(encodeAccess({ ...rest, servers: changed }), 'one')).rejects.toThrow(
    /Host key verification failed.*shop.example.test: it has no other address/s,
  );
});

test('without a cache, a value passes the lost server, a silent address and a machine without its key', async () => {
  await machines.one.stop();
  for (const address of [addresses.one, addresses.silent]) {
    const listener = createServer((socket) => socket.on('error', () => undefined).resume());
    await once(listener.listen(port, address), 'listening');
    onTestFinished(() => void listener.close());
  }
  emptyCache();
  for (const _ of ['first', 'remembered'])
    expect(await use(values.ci, 'one', 'silent', 'three', 'two')).toMatchObject({ kind: 'PodList' });
});

test('the error names every route and name', async () => {
  emptyCache();
  await expect(use(values.ci, 'three')).rejects.toThrow(
    /old.example.test: ENOTFOUND.*127.0.0.23: .*Permission denied/s,
  );
});

test('a machine that accepts the key, but leads to another cluster, gets no request', async () => {
  await using other = await openCluster();
  const { ca = '' } = other.client.access;
  await expect(use(encodeAccess({ ...contentOf(values.ci), ca }), 'two')).rejects.toThrow(/127.0.0.22: .*not trusted/);
});

test('a value of 0.5.0 finds a later server at a name that its computer has learned', async () => {
  await expect(use(values.jane, 'two')).rejects.toThrow('no route works');
  decodeAccess(values.jane).search?.remember(['*.example.test', 'shop.example.test']);
  expect(await use(values.jane, 'two')).toMatchObject({ kind: 'PodList' });
});

test('the accounts of a server are completed while another is lost, and a revocation reaches the copies', async () => {
  await copyAccounts(admin('one', 'two', 'three'), terminal, 'three');
  expect(terminal.take().err.join()).toMatch(/the accounts of one cannot be read.*repeat this command/);
  expect(await use(values.ci, 'three')).toMatchObject({ kind: 'PodList' });
  expect(await revokeAccount(admin('two', 'three'), terminal, { name: 'ci', accountType: 'user' })).toBe(0);
  await expect(use(values.ci, 'two', 'three')).rejects.toThrow(/(Permission denied.*){2}/s);
});
