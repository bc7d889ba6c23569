// The stack commands over HTTPS, and the cases that start a program. The other cases run in virtual time.
import { chmod } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { delimiter, dirname } from 'node:path';
import type { Deployment, Pod, Secret } from '@berth/api';
import { found } from '@berth/client';
import { freePort, untilResult } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { deploy } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { restartStack } from '../src/stack/stack-restart.ts';
import { scaleStack } from '../src/stack/stack-scaling.ts';
import { listStacks, showStack } from '../src/stack/stack-tables.ts';
import { ClientWithImages } from './client-with-images.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';
import { fakeNodes, type PodState } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await openCluster();
afterAll(() => cluster[Symbol.asyncDispose]());
afterEach(() => void vi.unstubAllEnvs());
const terminal = recordingTerminal();
const user = { client: cluster.client, terminal, world: realWorld };
const { contextOf, deployed, read } = stackCommands(cluster, user);
const waiting = { wait: true, timeoutSeconds: 60 };
const nodes = (namespace: string, stateOf: (pod: Pod) => PodState) => fakeNodes(cluster, namespace, stateOf);
const listed = async <T>(path: string) => (await cluster.client.json<{ items: T[] }>({ path })).items;

/** Resolves when a line of stdout starts with the given text. */
async function untilPrinted(beginning: string): Promise<void> {
  let count = 0;
  await untilResult(
    () => terminal.until(++count),
    (lines) => lines.some((line) => line.startsWith(beginning)),
    () => undefined,
  );
}

/** A proxy to the server that can be closed. */
async function startProxy({ hostname, port: serverPort }: URL) {
  const clients = new Set<Socket>();
  const server = createServer((client) => {
    const upstream = connect(Number(serverPort), hostname);
    clients.add(client);
    client.on('error', () => undefined).on('close', () => upstream.destroy());
    upstream.on('error', () => undefined).on('close', () => client.destroy());
    client.pipe(upstream).pipe(client);
  });
  const listen = (port: number) => new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  const shut = async (): Promise<void> => {
    const closed = new Promise((resolve) => server.close(resolve));
    for (const client of clients) client.destroy();
    await closed;
  };
  const port = await freePort();
  await listen(port);
  return { port, open: () => listen(port), shut, [Symbol.asyncDispose]: shut };
}

const check = 'healthcheck: {test: "true"}';
const shop = `
services:
  web: {image: "web:1", ${check}, ports: ["8080:80"], depends_on: {db: {condition: service_healthy}, seed: {condition: service_completed_successfully}}}
  seed: {image: "seed:1", depends_on: [db]}
  db: {image: "db:1", ${check}}
`;

test('services start in dependency order, and the stack is ready when all are', async () => {
  const started = new Set<string | undefined>();
  using _nodes = nodes('shop', ({ metadata }) => {
    started.add(metadata.name?.split('-')[0]);
    return metadata.name?.startsWith('seed') ? 'done' : 'healthy';
  });
  const { code, out } = await deployed('shop', shop);
  expect(code).toBe(0);
  expect([...started]).toEqual(['db', 'seed', 'web']);
  // The command can learn of several services at once.
  const steps = out.filter((line) => line.startsWith('✓')).map((line) => line.replace(/:.*/, ''));
  expect(steps.sort()).toEqual(['✓ db', '✓ seed', '✓ web']);
  expect(out).toContain('✓ seed: done');
  expect(await showStack(contextOf('shop'))).toBe(0);
  expect(
    terminal
      .take()
      .out.slice(0, 4)
      .map((line) => line.split(/ {2,}/).slice(0, 4)),
  ).toEqual([
    ['SERVICE', 'STATE', 'COPIES', 'PORTS'],
    ['db', 'ready', '1/1 ready', 'db:1'],
    ['web', 'ready', '1/1 ready', '8080→80'],
    ['seed', 'ready', 'done', 'seed:1'],
  ]);
  await listStacks(contextOf('shop'));
  expect(terminal.take().out[1]).toMatch(/^shop +shop +3\/3$/);
});

test('the diff is shown, and objects that are no longer in the file are deleted', async () => {
  const smaller = `services: {web: {image: "web:2", ${check}, ports: ["8080:80"]}}`;
  const project = await read('shop', smaller);
  expect(await showChanges(contextOf('shop'), project)).toBe(1);
  const { out } = terminal.take();
  expect(out).toContain('-          image: web:1');
  expect(out).toContain('+          image: web:2');
  expect(out).toContain('deployment.apps/db will be deleted: it is not in the file');

  using _nodes = nodes('shop', () => 'healthy');
  const result = await deployed('shop', smaller);
  expect(result.code).toBe(0);
  expect(result.out).toContain('deployment.apps/db deleted: it is no longer in the file');
  expect(await showChanges(contextOf('shop'), project)).toBe(0);
});

test('a service is scaled and restarted', async () => {
  using _nodes = nodes('shop', () => 'healthy');
  const pods = async () => (await listed<Pod>('/api/v1/namespaces/shop/pods')).map(({ metadata }) => metadata.uid);
  expect(await scaleStack(contextOf('shop'), ['web=2'], waiting)).toBe(0);
  const before = await pods();
  expect(await restartStack(contextOf('shop'), [], waiting)).toBe(0);
  expect((await pods()).filter((uid) => !before.includes(uid))).toHaveLength(2);
});

test('a built image counts as unchanged until it is rebuilt', async () => {
  using _nodes = nodes('built', () => 'healthy');
  const build = 'build: {dockerfile_inline: FROM scratch}, ';
  const file = (more: string): string => `services: {web: {${build}image: "example/web:dev", ${check}${more}}}`;
  // The content-addressed name that deploy uses.
  expect((await deployed('built', file('').replace(build, '').replace(':dev', ':0123456789ab'))).code).toBe(0);
  const changesOf = async (more: string): Promise<readonly string[]> => {
    await showChanges(contextOf('built'), await read('built', file(more)));
    return terminal.take().out.filter((line) => /^[-+] /.test(line));
  };
  expect(await changesOf('')).toEqual([]);
  expect(await changesOf(', read_only: true')).toContain('+            readOnlyRootFilesystem: true');
});

test('a temporary server outage does not abort a deploy or a removal', async () => {
  await using proxy = await startProxy(new URL(cluster.client.server));
  const project = await read('patient', `services: {web: {image: a, ${check}}}`);
  terminal.take();
  const place = { ...contextOf('patient'), client: cluster.client.at(`https://127.0.0.1:${proxy.port}`) };
  const code = deploy(place, project, { dryRun: false, push: false, ...waiting });
  await untilPrinted('… web: ');
  await proxy.shut();
  await untilPrinted('… the cluster: ');
  await proxy.open();
  using _nodes = nodes('patient', () => 'healthy');
  expect(await code).toBe(0);
  expect(terminal.take().out).toContain('✓ web: 1/1 ready');
  await proxy.shut();
  const removal = removeStack(place, { volumes: false });
  await proxy.open();
  expect(await removal).toBe(0);
});

test('removing a stack deletes its namespace, and a second removal finds no stack', async () => {
  expect(await removeStack(contextOf('shop'), { volumes: false })).toBe(0);
  expect(terminal.take().out).toContain('namespace/shop deleted');
  await expect(removeStack(contextOf('none'), { volumes: false })).rejects.toThrow(
    /there is no stack none.*berth stack ls/,
  );
});

test('a first deploy whose build fails leaves no namespace behind', async () => {
  using client = new ClientWithImages(cluster.client.access);
  const { deployed } = stackCommands(cluster, { ...user, client });
  vi.stubEnv('PATH', '/nonexistent');
  await expect(deployed('unbuilt', 'services:\n  web: {restart: always, build: .}')).rejects.toThrow(
    /yaml:2:\d+: services\.web\.build: .* cannot be built/,
  );
  expect(await found(client, '/api/v1/namespaces/unbuilt')).toBeUndefined();
});

test("private images get the user's docker login for their registries only, and a user without one does not remove it", async () => {
  using client = new ClientWithImages(cluster.client.access);
  client.closed = /^(?:plain|helped)/;
  const { deployed } = stackCommands(cluster, { ...user, client });
  const helper = await cluster.file(
    'docker-credential-test',
    '#!/bin/sh\necho "{\\"Username\\": \\"$(cat)\\", \\"Secret\\": \\"s\\"}"\n',
  );
  await chmod(helper, 0o755);
  const auths = { 'https://plain.example/v2/': { auth: btoa('ann:p') }, 'unrelated.example': { auth: btoa('ann:q') } };
  await cluster.file('config.json', JSON.stringify({ auths, credHelpers: { 'helped.example:5000': 'test' } }));
  vi.stubEnv('DOCKER_CONFIG', dirname(helper));
  vi.stubEnv('PATH', `${dirname(helper)}${delimiter}${process.env['PATH']}`);
  const file =
    'services: {a: {image: plain.example/a}, b: {image: "helped.example:5000/b"}, c: {image: public.example/c}}';
  const stored = async () =>
    (await listed<Secret>('/api/v1/namespaces/private/secrets'))
      .filter(({ type }) => !type?.startsWith('berth.dev/release'))
      .map(({ data }) => JSON.parse(atob(data?.['.dockerconfigjson'] ?? '')));
  const wanted = [
    {
      auths: {
        'helped.example:5000': { auth: btoa('helped.example:5000:s') },
        'https://plain.example/v2/': { auth: btoa('ann:p') },
      },
    },
  ];
  await deployed('private', file, { wait: false, registryAuth: false });
  expect(await stored()).toEqual([]);
  await deployed('private', file, { wait: false });
  expect(await stored()).toEqual(wanted);
  expect(client.inspections.findLast(({ pull }) => pull !== 'resolve')?.pullSecrets).toHaveLength(1);
  vi.stubEnv('DOCKER_CONFIG', '/nonexistent');
  await deployed('private', file, { wait: false });
  expect(await stored()).toEqual(wanted);
  const secrets = (await listed<Deployment>('/apis/apps/v1/namespaces/private/deployments')).map(
    ({ spec }) => spec.template.spec?.imagePullSecrets?.length,
  );
  expect(secrets).toEqual([1, 1, undefined]);
});
