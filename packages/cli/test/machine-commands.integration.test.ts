import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { addNode, type NodeAdditionFlags } from '../src/remote/node-addition.ts';
import { writeSupportBundle } from '../src/support/support-bundle.ts';
import { type ClusterFixture, openCluster, recordingTerminal } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const post = (path: string, body: object) => cluster.client.json({ method: 'POST', path, body });

function standInMachine() {
  const machine = sshStandIn();
  const { berth, root, sshProgram } = machine;
  const add = (name: string, flags: Partial<NodeAdditionFlags> = {}, version = '1.2.3', destination = 'me@example') =>
    addNode(
      {
        client: cluster.client,
        terminal: recordingTerminal(),
        world: realWorld,
        local: { version, directory: dirname(berth) },
      },
      destination,
      { name, sshProgram, prefix: join(root, "pre fix'"), timeout: 40, agentFlags: [], ...flags },
    );
  return { ...machine, add };
}

const tokens = async () => (await cluster.client.json<{ items: object[] }>({ path: '/berth/v1/tokens' })).items;

test('node add copies the installation, joins with a token that is on no command line, and waits', async () => {
  const { add, read, root } = standInMachine();
  const label = `note=it's $(touch ${root}/expanded) "x"`;
  let isDone = false;
  const adding = add('new', {
    agentFlags: ['--label', label],
    offlineStart: '7d',
    providerId: 'hcloud://1',
    removeAfter: '15m',
    sshOption: ['Port=2222'],
  }).finally(() => {
    isDone = true;
  });
  await expect.poll(() => isDone || read('token'), { timeout: 40_000 }).toMatch(/^berth1\.agent\./);
  await expect.poll(tokens).toEqual([]);
  expect(isDone).toBe(false);
  await post('/api/v1/nodes', {
    metadata: { name: 'new' },
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  expect(await adding).toBe(0);
  const words = read('arguments').trim().split('\n');
  const own = ['agent', 'install', '--remote-wait=40', '--name', 'new', '--server', cluster.server.url];
  expect(words.slice(0, -1)).toEqual([
    ...own,
    '--offline-start',
    '7d',
    '--provider-id',
    'hcloud://1',
    '--remove-after',
    '15m',
    '--label',
    label,
    '--token-file',
  ]);
  expect(read('ssh-arguments')).toMatch(/^-T\n-o\nPort=2222\n(-o\n.*\n)*--\nme@example\n/);
  expect(read('ssh-arguments')).not.toMatch(/berth1\.|StrictHostKeyChecking/);
  expect([existsSync(words.at(-1) ?? ''), existsSync(join(root, 'expanded'))]).toEqual([false, false]);
  expect(await tokens()).toEqual([]);
  await expect(add('new')).rejects.toThrow('the cluster already has a node new');
});

test('node add installs packages, and revokes the token after a failure', async () => {
  const debian = standInMachine();
  const deb = join(debian.root, 'berth.deb');
  writeFileSync(deb, readFileSync(debian.berth));
  await expect(debian.add('n', { package: deb, agentFlags: ['--zone=fail'] })).rejects.toThrow('1 check failed');
  expect(await tokens()).toEqual([]);
  const other = standInMachine();
  const tgz = join(other.root, 'berth.tgz');
  execFileSync('tar', ['-czf', tgz, '-C', other.root, 'package']);
  await expect(other.add('n', { package: tgz }, '2.0.0')).rejects.toThrow('has berth 1.2.3 after the installation');
  await expect(other.add('n', { timeout: 0 })).rejects.toThrow('waiting until node n is Ready');
});

test('node add refuses a package of another architecture, and keeps the present installation', async () => {
  const { add, berth, read, root, script } = standInMachine();
  const [deb, tgz] = [join(root, 'berth.deb'), join(root, 'berth.tgz')];
  writeFileSync(deb, readFileSync(berth));
  script('tools/dpkg-deb', 'echo arm64');
  await expect(add('n', { package: deb })).rejects.toThrow('the package is for arm64: pass the one for amd64');
  expect(existsSync(join(root, 'tools/berth'))).toBe(false);
  script('usr/lib/berth/berth', 'echo present');
  script('package/berth', 'echo "this package is for arm64" >&2; exit 1');
  execFileSync('tar', ['-czf', tgz, '-C', root, 'package']);
  await expect(add('n', { package: tgz, prefix: join(root, 'usr') })).rejects.toThrow('this package is for arm64');
  expect(read('usr/lib/berth/berth')).toContain('echo present');
});

test('node add rejects bad input and reports the errors of ssh', async () => {
  const { add, script } = standInMachine();
  await expect(add('n', {}, '1.2.3', '-oPort=1')).rejects.toThrow('must look like USER@HOST');
  await expect(add('n', { agentFlags: ['--token=x'] })).rejects.toThrow('--token cannot be passed');
  const sshProgram = script('refusing', 'echo "Host key verification failed." >&2; exit 255');
  await expect(add('n', { sshProgram })).rejects.toThrow('cannot connect to me@example: Host key verification failed.');
});

test('a support bundle has state, metrics and logs, and none of the planted secrets', async () => {
  const { root, sshProgram } = standInMachine();
  const core = '/api/v1/namespaces/default';
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{"a":"MARKER"}', 'a.example/b': 'MARKER' };
  const metadata = { name: 'planted', annotations };
  await post(`${core}/secrets`, { metadata, stringData: { key: 'MARKER-secret', lines: 'first\nMARKER-line' } });
  await post(`${core}/configmaps`, { metadata, data: { config: 'MARKER-config' } });
  const container = {
    name: 'web',
    image: 'visible-image',
    command: ['sh', '-c', 'MARKER-command'],
    args: ['MARKER-argument'],
    env: [{ name: 'VISIBLE_NAME', value: 'MARKER-environment' }],
    readinessProbe: { httpGet: { port: 80, httpHeaders: [{ name: 'Authorization', value: 'MARKER-header' }] } },
  };
  const labels = { app: 'planted' };
  const template = { metadata: { labels }, spec: { containers: [container] } };
  await post(`${core}/pods`, { metadata, spec: template.spec });
  const spec = { selector: { matchLabels: labels }, template };
  await post('/apis/apps/v1/namespaces/default/statefulsets', { metadata, spec });
  const involvedObject = { kind: 'Pod', name: 'planted', namespace: 'default' };
  await post(`${core}/events`, { metadata, involvedObject, message: 'visible event MARKER-environment' });
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  await post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'things.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'things', kind: 'Thing' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  const thing = {
    apiVersion: 'example.com/v1',
    kind: 'Thing',
    metadata: { name: 'visible-thing' },
    spec: { a: 'MARKER' },
  };
  await expect.poll(() => post('/apis/example.com/v1/things', thing), { timeout: 40_000 }).toBeDefined();
  const key = readFileSync(join(cluster.dataDir, 'pki/server.key'), 'utf8');
  const log = `visible log MARKER-line berth1.agent.MARKER Bearer MARKER-token https://u:MARKER@host eyJa.MARKER.c\n${key}`;
  const file = join(root, 'bundle.tar.gz');
  const localLogs = () => [['local.log', async () => log] as const];
  const context = { client: cluster.client, terminal: recordingTerminal(), version: '1.2.3', localLogs };
  expect(await writeSupportBundle(context, { file, ssh: ['me@example'], sshProgram, podLogs: ['default'] })).toBe(0);

  const content = gunzipSync(readFileSync(file)).toString();
  expect(content.match(/.*MARKER.*/g)).toBeNull();
  for (const secret of [btoa('MARKER-secret'), key.split('\n')[1] ?? '']) expect(content.includes(secret)).toBe(false);
  const wanted = ['visible-image', 'VISIBLE_NAME', 'visible event', 'visible-thing', 'visible log', 'remote log with'];
  const files = ['metrics/servers/server-1.txt', 'cluster/health.json', 'objects/secrets.json', 'errors.txt'];
  expect([...wanted, ...files].filter((text) => !content.includes(text))).toEqual([]);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  await expect(writeSupportBundle(context, { file })).rejects.toThrow('already exists');
});
