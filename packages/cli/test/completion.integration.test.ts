import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import { serviceLabel, stackLabel } from '@berth/compose';
import { eventually } from '@berth/testing';

import { afterAll, expect, test } from 'vitest';
import { berthCommand } from '../src/command-line.ts';
import { complete } from '../src/help/completion.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';
import { launcher } from './typing-session.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());

const create = (path: string, body: object) => cluster.client.json({ method: 'POST', path, body });
const containers = ['app', 'proxy'].map((name) => ({ name, image: 'web:1' }));
await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
await create('/api/v1/nodes', { metadata: { name: 'node-1' } });
await create('/api/v1/namespaces/default/configmaps', { metadata: { name: 'settings' } });
for (const name of ['web', 'worker'])
  await create('/apis/apps/v1/namespaces/shop/deployments', {
    metadata: { name, labels: { [stackLabel]: 'shop', [serviceLabel]: name } },
    spec: {
      replicas: 0,
      selector: { matchLabels: { name } },
      template: { metadata: { labels: { name } }, spec: { containers } },
    },
  });
await eventually(
  () => create('/api/v1/namespaces/shop/pods', { metadata: { name: 'db-0' }, spec: { containers } }),
  10,
);

async function completed(line: string, kubeconfig = cluster.kubeconfig): Promise<string> {
  const berth = await berthCommand(recordingTerminal());
  const settings = { devKubeconfig: '/nowhere', timeoutMs: 60_000 };
  const completion = await complete(berth, `berth --kubeconfig ${kubeconfig} ${line}`, settings);
  return typeof completion === 'string' ? `<${completion}>` : completion.map(({ word }) => word).join(' ');
}

test.each([
  ['st', 'status stack'],
  ['_', ''],
  ['dev s', 'status start'],
  ['help sc', 'scale'],
  ['backup target ', 'set enable limit help'],
  ['completion ', 'bash zsh fish'],
  ['completion bash ', ''],
  ['get pods --all', '--all-namespaces'],
  ['dev up --no', '--nodes'],
  ['get pods -o ', 'wide yaml json name'],
  ['get pods -Aoy', '-Aoyaml'],
  ['get pods --output=j', '--output=json'],
  ['network can-reach -o ', 'json'],
  ['apply --dry-run=c', '--dry-run=client'],
  ['apply -f ', '<files>'],
  ['apply -f a.yaml ', '<files>'],
  ['apply -f a.yaml --wai', '--wait'],
  ['apply -k ', '<directories>'],
  ['drill ', '<files>'],
  ['drill ce', 'ceiling'],
  ['drill zo', '<files>'],
  ['token create > ', '<files>'],
  ['exec db-0 -- ls --', ''],
  ['exec db-0 ls --', ''],
  ['server ins', 'install'],
  ['server --log-level ', 'trace debug info warn error silent'],
  ['server --http2 ', 'true false'],
  ['server install --data-dir ', '<directories>'],
  ['server install --zone a --ch', '--check'],
  ['agent --create-node-ip --tai', '--taint'],
  ['agent install --token-file ', '<files>'],
  ['node add host -- --tai', '--taint'],
])('"%s" completes from the command tree to "%s"', async (line, words) => {
  expect(await completed(line)).toBe(words);
});

test.each([
  ['get deploy', 'deployments'],
  ['get pods,deploy', 'pods,deployments'],
  ['get cm se', 'settings'],
  ['get deploy ', ''],
  ['get pods -n sh', 'shop'],
  ['get -n shop deploy ', 'web worker'],
  ['get -nshop deploy web ', 'worker'],
  ['describe --namespace=shop deployment/we', 'deployment/web'],
  ['delete -n shop deploy/web dep', 'deployment/'],
  ['get nothing ', ''],
  ['logs -n shop ', 'db-0'],
  ['logs -n shop dep', 'deployment/'],
  ['logs -n shop db-0 -c ', 'app proxy'],
  ['logs -n shop deployment/web -c p', 'proxy'],
  ['rollout status -n shop ', 'web worker'],
  ['node drain ', 'node-1'],
  ['volume move data --to ', 'node-1'],
  ['stack deploy --dry-run ', 'shop'],
  ['stack logs shop ', 'web worker'],
  ['stack exec shop ', 'web worker'],
  ['stack run shop -T ', 'web worker'],
  ['stack cp shop we', 'web:'],
  ['stack scale shop we', 'web='],
  ['--context missing get ', ''],
])('"%s" completes from the cluster to "%s"', async (line, words) => {
  expect((await completed(line)).split(' ').sort()).toEqual(words.split(' ').sort());
});

test('the members of the Raft group are completed', async () => {
  await using servers = await EmbeddedServers.open();
  const server = await servers.start('s1');
  await server.ready();
  expect(await completed('member remove ', server.kubeconfigPath)).toBe('s1');
});

test('the contexts of a migration come from the kubeconfig of its source', async () => {
  const source = await cluster.file('source', JSON.stringify({ contexts: [{ name: 'old' }] }));
  expect(await completed(`migrate check --from-kubeconfig ${source} --from-context `)).toBe('old');
});

test('a context with a control character is not offered', async () => {
  const contexts = ['prod', 'a\nb', 'c\u001b[2J'].map((name) => ({ name }));
  expect(await completed('--context ', await cluster.file('contexts', JSON.stringify({ contexts })))).toBe('prod');
});

async function reply(kubeconfig: string, line: string) {
  return promisify(execFile)(launcher, ['__complete', 'fish', `berth --kubeconfig ${kubeconfig} ${line}`]);
}

test('the command prints the names of a cluster', async () => {
  // A busy machine may need more than one attempt within the command's time limit.
  await eventually(
    async () => expect((await reply(cluster.kubeconfig, 'node drain ')).stdout).toBe('words\nnode-1\n'),
    10,
  );
});

test('the command ends without a message if the server never responds', async () => {
  await using silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const server = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const text = readFileSync(cluster.kubeconfig, 'utf8').replace(/https:[^\s"]+/, server);
  expect(await reply(await cluster.file('silent', text), 'get pods ')).toMatchObject({ stdout: 'words\n', stderr: '' });
});
