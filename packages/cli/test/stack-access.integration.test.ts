import { execFile } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type AccessValue, decodeAccess, encodeAccess } from '../src/client/access-value.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { addAccount, type NewAccountFlags, revokeAccount } from '../src/commands/account.ts';
import { workload } from './ci-cluster.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

// test/long/debian/team-access.test.ts covers the accounts and keys of a real sshd.

const main = fileURLToPath(new URL('../src/main.ts', import.meta.url));
const terminal = recordingTerminal();
let cluster: ClusterFixture;

beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function grant(name: string, flags: NewAccountFlags): Promise<string> {
  terminal.take();
  await addAccount(cluster.client, terminal, { name, accountType: 'user' }, flags);
  const { out } = terminal.take();
  expect(out).toEqual([expect.stringMatching(/^[\w.-]+$/)]);
  return out.join();
}

/** The status code of a request with the value. */
async function codeOf(value: string, path: string, body?: object): Promise<number> {
  using client = new ApiClient(decodeAccess(value));
  return await client.json({ path, ...(body && { method: 'POST', body }) }).then(
    () => 200,
    ({ code }) => code,
  );
}

function berth(value: string, ...args: readonly string[]): Promise<{ readonly code: number; readonly output: string }> {
  const env = { HOME: dirname(cluster.dataDir), KUBECONFIG: cluster.kubeconfig, BERTH_ACCESS: value };
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], { env }, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
    );
  });
}

const core = (namespace: string, plural: string) => `/api/v1/namespaces/${namespace}/${plural}`;
const deployments = (namespace: string) => `/apis/apps/v1/namespaces/${namespace}/deployments`;
const service = (stack: string, container: object = {}) => ({
  ...workload('Deployment', 'web', 'web:1', { container }),
  metadata: { name: 'web', labels: { 'berth.dev/stack': stack, 'berth.dev/service': 'web' } },
});
const privileged = { securityContext: { privileged: true } };

test('a value gives its roles in new stacks and nothing elsewhere, until they are changed or revoked', async () => {
  const value = await grant('jane', { deploy: ['shop', 'blog'], read: ['wiki'] });
  await expect.poll(() => codeOf(value, core('shop', 'secrets'))).toBe(200);
  for (const stack of ['shop', 'blog']) expect(await codeOf(value, deployments(stack), service(stack))).toBe(200);
  expect(await codeOf(value, core('wiki', 'pods'))).toBe(200);
  expect(await codeOf(value, deployments('wiki'), service('wiki'))).toBe(403);
  for (const path of [core('wiki', 'secrets'), core('default', 'pods'), '/api/v1/nodes'])
    expect(await codeOf(value, path), path).toBe(403);
  expect((await berth(value, 'stack', 'ls')).output).toMatch(/^blog .*^shop /ms);
  expect(await berth(value, 'stack', 'ps', 'other')).toEqual({
    code: 1,
    output: expect.stringContaining('no access to the stack other; it was issued for shop, blog, wiki'),
  });

  await grant('jane', { read: ['shop'] });
  for (const path of [core('shop', 'secrets'), core('blog', 'pods')])
    await expect.poll(() => codeOf(value, path)).toBe(403);
  expect(await revokeAccount(cluster.client, terminal, { name: 'jane', accountType: 'user' })).toBe(0);
  await expect.poll(() => codeOf(value, core('shop', 'pods'))).toBe(401);
  const later = await grant('jane', { read: ['wiki'] });
  await expect.poll(() => codeOf(later, core('shop', 'pods'))).toBe(403);
  expect(await codeOf(value, core('wiki', 'pods'))).toBe(401);
});

test('a pod gets the privileges of its node only with --allow-host-access', async () => {
  const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'p', image: 'p:1', ...privileged }] } };
  const value = await grant('ci', { deploy: ['tools'] });
  await expect.poll(() => codeOf(value, core('tools', 'serviceaccounts/default'))).toBe(200);
  expect(await codeOf(value, core('tools', 'pods'), pod)).toBe(403);
  await grant('ci', { deploy: ['tools'], allowHostAccess: true });
  await expect.poll(() => codeOf(value, core('tools', 'pods'), pod)).toBe(200);
  expect(await codeOf(value, deployments('tools'), service('tools', privileged))).toBe(200);
  await expect(grant('ann', { deploy: ['new', 'tools'] })).rejects.toThrow(/tools\/web violates.*--allow-host-access/s);
  await expect(cluster.client.json({ path: '/api/v1/namespaces/new' })).rejects.toMatchObject({ code: 404 });
});

test.each([
  ['a b', { read: ['shop'] }, /the name must have.*got "a b"/],
  ['bob', { deploy: ['shop,blog'] }, /--deploy expects names of stacks.*got "shop,blog"/],
  ['bob', { read: ['kube-system'] }, /--read expects.*got "kube-system"/],
  ['bob', { deploy: ['shop'], read: ['shop'] }, /both --deploy and --read/],
  ['bob', { read: ['shop'], allowHostAccess: true }, /needs --deploy/],
])('user add %s %j is refused', async (name, flags, error) => {
  await expect(grant(name, flags)).rejects.toThrow(error);
});

test('an empty, cut or altered value is refused, and no kubeconfig is used instead', async () => {
  expect(await berth('', 'get', 'pods')).toEqual({ code: 1, output: expect.stringContaining('got an empty value') });
  const account = { destination: '-oProxyCommand=x', port: 22, forward: '127.0.0.1:6443', hostKeys: [] };
  const texts = { ca: '', clientCertificate: '', clientKey: '', sshKey: '' };
  const altered: AccessValue = { ...texts, stacks: [], servers: [{ name: 'a', url: 'https://127.0.0.1', account }] };
  for (const value of [(await grant('cut', { read: ['shop'] })).slice(0, -4), encodeAccess(altered)])
    expect(() => decodeAccess(value)).toThrow(/must be the whole line.*got \d+ characters/);
});

test('the error for a reader says that the access is read-only', async () => {
  expect(await berth(await grant('reader', { read: ['shop'] }), 'stack', 'history', 'shop')).toEqual({
    code: 1,
    output: expect.stringContaining('BERTH_ACCESS only allows reading'),
  });
});

test('a closed client does not retry', async () => {
  using client = new ApiClient({ ...cluster.client.access, server: 'https://127.0.0.1:1' });
  const sleep = vi.fn(async () => client[Symbol.dispose]());
  const retrying = client.withRetries({ clock: realWorld.clock, timers: { ...realWorld.timers, sleep } });
  await expect(retrying.json({ path: '/version' })).rejects.toThrow('is not responding');
  expect(sleep).toHaveBeenCalledOnce();
});

test('ssh gives a machine that was found through DNS neither the configuration nor the agent of the user', async () => {
  const { read, root, script } = sshStandIn();
  vi.stubEnv('PATH', `${root}:${process.env['PATH']}`);
  script('ssh', `echo "$*" >>${root}/calls; exit 255`);
  const { ca = '', clientCertificate = '', clientKey = '' } = cluster.client.access;
  const account = { destination: 'berth-1@127.0.0.1', port: 22, forward: '127.0.0.1:6443', hostKeys: [] };
  const servers = [{ name: 'a', url: 'https://127.0.0.1:1', account }];
  const value = encodeAccess({ ca, clientCertificate, clientKey, sshKey: '', stacks: [], servers, names: ['a.test'] });
  using client = new ApiClient(decodeAccess(value, async () => ['127.0.0.1', '::1']));
  await expect(client.json({ path: '/version' })).rejects.toThrow('https://[::1]:1');
  const calls = read('calls').trim().split('\n');
  for (const call of calls.filter((each) => !each.endsWith('@::1')))
    expect(call).toContain('StrictHostKeyChecking=yes');
  expect(calls.find((each) => each.endsWith('@::1'))).toMatch(
    /^-F \/dev\/null .*IdentityAgent=none.*UserKnownHostsFile=\/dev\/null.*ForwardAgent=no.* -W 127.0.0.1:6443 /,
  );
});

test('a key that sshd refuses gives no access, and a server without SSH does not prevent a revocation', async () => {
  const { read, root, script } = sshStandIn();
  vi.stubEnv('PATH', `${root}:${process.env['PATH']}`);
  // It records the scripts instead of running them.
  script(
    'ssh',
    `case "$*" in
  -G*) echo hostname 127.0.0.1 ;;
  *' -W '*) echo 'Permission denied (publickey)' >&2; exit 255 ;;
  *) echo "$*" >>${root}/scripts ;;
esac`,
  );
  const ssh = { destination: 'root@one', options: [], forward: '127.0.0.1:6443' };
  using client = new ApiClient({
    ...cluster.client.access,
    servers: [{ name: 'one', url: cluster.client.server, ssh }],
  });
  const user = { name: 'eve', accountType: 'user' } as const;
  await expect(addAccount(client, terminal, user, { deploy: ['site'] })).rejects.toThrow(
    /no access was given.*Permission denied.*AllowUsers.*--server/s,
  );
  expect(read('scripts')).toMatch(/useradd.*userdel/s);
  expect(await client.text({ path: '/berth/v1/users' })).not.toContain('"eve"');

  const value = await grant('eve', { deploy: ['site'] });
  script('ssh', 'echo Connection timed out >&2; exit 255');
  expect(await revokeAccount(client, terminal, user)).toBe(1);
  expect(terminal.take().err.join('\n')).toMatch(/may be left.*one: .*timed out.*Repeat the command/s);
  await expect.poll(() => codeOf(value, core('site', 'pods'))).toBe(401);
});
