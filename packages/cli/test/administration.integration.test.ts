import { copyFileSync, readFileSync } from 'node:fs';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { ApiClient } from '../src/client/api-client.ts';
import { findKubeconfig, loadKubeconfig } from '../src/client/kubeconfig.ts';
import { createToken, listTokens, revokeToken } from '../src/client/token.ts';
import { addAccount, listAccounts, revokeAccount } from '../src/commands/account.ts';
import { dashboard } from '../src/commands/dashboard.ts';
import { kubeconfigText, untilAdminKubeconfig } from '../src/commands/kubeconfig.ts';
import { removeNode } from '../src/commands/node-removal.ts';
import { status } from '../src/commands/status.ts';
import { finalize } from '../src/upgrade/upgrade-actions.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';

// These tests use processes and sockets, and the machine may be busy.

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

test('a token is shown once, listed without its secret, and gone when revoked', async () => {
  const { id, token } = await createToken(cluster.client, { role: 'agent', ttlSeconds: 600, description: 'rack 7' });
  const terminal = recordingTerminal();
  await listTokens(cluster.client, terminal);
  const listed = terminal.take().out;
  expect(listed[0]).toMatch(/^ID +ROLE +EXPIRES +STATE +DESCRIPTION$/);
  expect(listed[1]).toMatch(new RegExp(`^${id} +agent +20.* +valid +rack 7$`));
  expect(listed.join()).not.toContain(token);
  await revokeToken(cluster.client, terminal, id);
  expect(terminal.take().out[0]).toContain(`token ${id} revoked`);
  await listTokens(cluster.client, terminal);
  expect(terminal.take().out).toHaveLength(1);
  await expect(revokeToken(cluster.client, terminal, id)).rejects.toThrow(`there is no join token "${id}"`);
});

test('finalizing needs no confirmation if the cluster version cannot rise', async () => {
  const terminal = recordingTerminal();
  await expect.poll(() => finalize({ client: cluster.client, terminal, world: realWorld }, false)).toBe(0);
  expect(terminal.take().out.at(-1)).toMatch(/^The cluster version is \d+\.$/);
});

test('a dashboard link signs in one browser and prints the certificate fingerprint', async () => {
  const terminal = recordingTerminal();
  await dashboard(cluster.client, terminal);
  const { err, out } = terminal.take();
  expect(out).toEqual([
    expect.stringMatching(new RegExp(`^${cluster.client.server}/dashboard/#enter=[0-9a-f]{16}\\.[0-9a-f]{32}$`)),
  ]);
  expect(err.join('\n')).toMatch(
    /^This link works once and expires at 20.*Z\.[\s\S]*SHA-256[\s\S]*\n(?:[0-9A-F]{2}:){31}[0-9A-F]{2}$/,
  );
});

test("an administrator's kubeconfig is shown once and is valid until it is revoked", async () => {
  const terminal = recordingTerminal();
  await addAccount(
    cluster.client,
    terminal,
    { name: 'jane', accountType: 'admin' },
    { ttl: 3_600, server: 'https://127.0.0.1:6443' },
  );
  const made = terminal.take();
  expect(made.err[0]).toMatch(/^jane has full access until 20.*Z; "berth admin revoke jane" revokes it earlier\.$/);
  const file = await cluster.file('jane.kubeconfig', made.out.join('\n'));
  expect(loadKubeconfig(file).server).toBe('https://127.0.0.1:6443');
  using jane = new ApiClient({ ...loadKubeconfig(file), server: cluster.client.server });
  expect(await status(jane, recordingTerminal())).toBe(0);
  const states = async (): Promise<readonly string[]> => {
    await listAccounts(cluster.client, terminal, 'admin');
    return terminal.take().out.map((line) => line.split(/ +/).slice(0, 2).join(' '));
  };
  await expect.poll(states).toEqual(['NAME STATE', 'berth-admin@server-1 valid', 'jane valid']);
  await revokeAccount(cluster.client, terminal, { name: 'jane', accountType: 'admin' });
  expect(terminal.take().out[0]).toContain('jane is revoked');
  using again = new ApiClient({ ...loadKubeconfig(file), server: cluster.client.server });
  await expect(status(again, recordingTerminal())).rejects.toThrow(/^the kubeconfig of jane was revoked at 20/);
  await expect.poll(states).toEqual(['NAME STATE', 'berth-admin@server-1 valid', 'jane revoked']);
  await expect(revokeAccount(cluster.client, terminal, { name: 'joe', accountType: 'admin' })).rejects.toThrow(
    'there is no administrator "joe"',
  );
});

test.each([
  ['Jane', {}, 'name must be lower-case letters'],
  ['berth-admin', {}, 'is reserved for the kubeconfigs of the servers: choose another name'],
  ['jane', { ttl: 1 }, 'ttlSeconds: must be an integer from 60 to 31536000, got 1'],
  ['jane', { server: '10.0.0.1' }, '--server must look like https://10.0.0.1:6443, got "10.0.0.1"'],
])('admin add %s with %j reports the error', async (name, flags, message) => {
  await expect(addAccount(cluster.client, recordingTerminal(), { name, accountType: 'admin' }, flags)).rejects.toThrow(
    message,
  );
});

test('kubeconfig prints the one in use or the one in a data directory, optionally with another address', () => {
  const own = readFileSync(cluster.kubeconfig, 'utf8');
  expect(kubeconfigText(() => cluster.kubeconfig, {})).toBe(own);
  expect(kubeconfigText(() => '', { dataDir: cluster.dataDir })).toBe(own);
  const moved = parse(kubeconfigText(() => '', { dataDir: cluster.dataDir, server: 'https://127.0.0.1:1234' }));
  expect(moved.clusters[0].cluster.server).toBe('https://127.0.0.1:1234');
  expect(moved.users).toEqual(parse(own).users);
});

test.each([
  [{ dataDir: '/nowhere' }, '/nowhere/admin.kubeconfig does not exist: it is created when a server'],
  [{ server: '127.0.0.1:1' }, '--server must look like https://127.0.0.1:6443, got "127.0.0.1:1"'],
  [{ server: 'http://127.0.0.1' }, '--server must look like'],
])('kubeconfig with %j reports the error', (options, message) => {
  expect(() => kubeconfigText(() => cluster.kubeconfig, options)).toThrow(message);
});

test('kubeconfig waits for a starting server, and says so on standard error', async () => {
  await using directory = await temporaryDirectory('starting');
  const terminal = recordingTerminal();
  const file = `${directory.path}/admin.kubeconfig`;
  const printed = untilAdminKubeconfig(directory.path, realWorld, terminal).then(() =>
    kubeconfigText(() => '', { dataDir: directory.path }),
  );
  await expect.poll(() => terminal.take()).toMatchObject({ out: [], err: [`Waiting until a server creates ${file}`] });
  copyFileSync(cluster.kubeconfig, file);
  expect(await printed).toBe(readFileSync(file, 'utf8'));
});

test('status reports servers, nodes and pods, and that the cluster is healthy', async () => {
  const terminal = recordingTerminal();
  expect(await status(cluster.client, terminal)).toBe(0);
  const { out } = terminal.take();
  expect(out[0]).toMatch(/^Cluster \S+, revision \d+, reported by server-1$/);
  expect(out.find((line) => line.startsWith('server-1'))).toMatch(/ready +leader/);
  expect(out).toContain('Nodes: 0 of 0 ready');
  expect(out).toContain('Pods: none');
  expect(out.at(-1)).toBe('The cluster is healthy.');
});

test('status exits with 1 and reports an unschedulable pod and a node without heartbeats', async () => {
  await cluster.client.json({
    method: 'POST',
    path: '/api/v1/nodes',
    body: { metadata: { name: 'silent' } },
  });
  await cluster.client.json({
    method: 'POST',
    path: '/api/v1/namespaces/default/pods',
    body: { metadata: { name: 'homeless' }, spec: { containers: [{ name: 'a', image: 'a:1' }] } },
  });
  await untilUnschedulable();
  const terminal = recordingTerminal();
  expect(await status(cluster.client, terminal)).toBe(1);
  const { out } = terminal.take();
  expect(out).toContain('Nodes: 0 of 1 ready');
  expect(out).toContain('Pods: 1 Pending');
  expect(out).toContainEqual(expect.stringMatching(/^! Warning node silent: the node is not ready: /));
  expect(out).toContainEqual(
    expect.stringMatching(
      /^! Warning pod default\/homeless: pod homeless cannot be scheduled: 0\/\d nodes are available/,
    ),
  );
});

/** The scheduler reports this shortly after the pod is created. */
async function untilUnschedulable(): Promise<void> {
  const path = '/api/v1/namespaces/default/pods';
  const stream = await cluster.client.open({ path, query: { watch: true, fieldSelector: 'metadata.name=homeless' } });
  for await (const chunk of stream) if (String(chunk).includes('"PodScheduled"')) break;
}

test('node remove drains and removes a node, and lists the join tokens that are still valid', async () => {
  const { client } = cluster;
  await client.json({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name: 'old' } } });
  const pods = '/api/v1/namespaces/default/pods';
  const spec = {
    nodeName: 'old',
    containers: [{ name: 'a', image: 'a:1', envFrom: [{ secretRef: { name: 'db' } }] }],
    terminationGracePeriodSeconds: 0,
  };
  await client.json({ method: 'POST', path: pods, body: { metadata: { name: 'moving' }, spec } });
  const { id } = await createToken(client, { role: 'agent' });
  const terminal = recordingTerminal();
  expect(await removeNode(client, terminal, realWorld, 'old', { drain: true, timeout: 60 })).toBe(0);
  const { err, out } = terminal.take();
  expect(out).toEqual([
    'default/moving evicted',
    expect.stringMatching(/^old was removed: /),
    expect.stringContaining('replace what it has held'),
    '  the Secrets of its pods: default/db',
    expect.stringContaining('the passwords of basic authentication'),
  ]);
  expect(err[0]).toContain(`can still join: ${id}`);
  await expect(client.json({ path: '/api/v1/nodes/old' })).rejects.toThrow('not found');
  await expect(removeNode(client, terminal, realWorld, 'new', { drain: false, timeout: 1 })).rejects.toThrow(
    'there is no node "new": "berth get nodes" lists them',
  );
});

test('an unreachable server is named in the error', async () => {
  using client = new ApiClient({ ...loadKubeconfig(cluster.kubeconfig), server: 'https://127.0.0.1:1' });
  await expect(status(client, recordingTerminal())).rejects.toThrow(
    /^https:\/\/127\.0\.0\.1:1 is not responding: .*ECONNREFUSED/,
  );
});

const kubeconfig = (user: string): string =>
  `{current-context: c, contexts: [{name: c, context: {cluster: k, user: u, namespace: n}}], clusters: [{name: k, cluster: {server: "https://a:1/"}}], users: [{name: u, user: ${user}}]}`;

test('a kubeconfig is read with inline data, relative file paths or a token', async () => {
  const file = await cluster.file('k', kubeconfig('{client-certificate: cert.pem, client-key-data: a2V5}'));
  await cluster.file('cert.pem', 'certificate');
  expect(loadKubeconfig(file)).toMatchObject({
    server: 'https://a:1',
    clientCertificate: 'certificate',
    clientKey: 'key',
    namespace: 'n',
  });
  expect(loadKubeconfig(await cluster.file('t', kubeconfig('{token: secret}'))).token).toBe('secret');
});

test.each([
  ['invalid YAML', '{', /cannot be read: /],
  ['not a map', 'hello', /is not a kubeconfig/],
  ['no such context', '{current-context: x, contexts: []}', /context "x" not found in contexts/],
  ['an exec plugin', kubeconfig('{exec: {command: x}}'), /requires an authentication plugin/],
])('a kubeconfig with %s is rejected with its path', async (_title, content, message) => {
  const file = await cluster.file('broken', content);
  expect(() => loadKubeconfig(file)).toThrow(message);
  expect(() => loadKubeconfig(file)).toThrow(file);
});

test('the file given with --kubeconfig must exist', () => {
  expect(() => findKubeconfig('/nowhere/k', '/nowhere/dev')).toThrow('--kubeconfig: file /nowhere/k does not exist');
});

test('removing a node that holds the only copy of a volume lists the claim and requires confirmation', async () => {
  const { client } = cluster;
  await client.json({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name: 'holder' } } });
  const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: ['holder'] };
  const spec = {
    capacity: { storage: '5Gi' },
    accessModes: ['ReadWriteOnce'],
    local: { path: '/srv/db' },
    claimRef: { namespace: 'default', name: 'data-db-0' },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
  };
  await client.json({ method: 'POST', path: '/api/v1/persistentvolumes', body: { metadata: { name: 'db' }, spec } });
  const terminal = recordingTerminal();
  const flags = { drain: true, timeout: 60 };
  await expect(removeNode(client, terminal, realWorld, 'holder', flags)).rejects.toThrow('--yes');
  expect(terminal.take().out).toContain('  claim default/data-db-0 (volume db, 5Gi)');
  expect(await client.json({ path: '/api/v1/nodes/holder' })).not.toMatchObject({ spec: { unschedulable: true } });
  expect(await removeNode(client, terminal, realWorld, 'holder', { ...flags, yes: true })).toBe(0);
});
