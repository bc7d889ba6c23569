import { connect, createServer, type Socket } from 'node:net';
import { type Pod, withImage, withStack } from '@berth/api';
import { checkStackName, serviceState } from '@berth/compose';
import { freePort, untilResult } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { deploy } from '../src/stack/deploy.ts';
import { showChanges } from '../src/stack/stack-changes.ts';
import type { StackContext } from '../src/stack/stack-context.ts';
import { convertStack, readStack } from '../src/stack/stack-project.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { listStacks, showStack } from '../src/stack/stack-tables.ts';
import { type ClusterFixture, openCluster, type RecordingTerminal, recordingTerminal } from './cluster-fixture.ts';
import { fakeNodes, type PodState } from './fake-nodes.ts';

let cluster: ClusterFixture;
let terminal: RecordingTerminal;
beforeAll(async () => {
  cluster = await openCluster();
  terminal = recordingTerminal();
});
afterAll(() => cluster[Symbol.asyncDispose]());

function contextOf(stack: string): StackContext {
  return { client: cluster.client, terminal, world: realWorld, stack, namespace: stack };
}

async function read(stack: string, content: string) {
  const composeFile = [await cluster.file(`${stack}.yaml`, content)];
  return readStack(stack, { composeFile }, terminal, { hasLocalNodes: true });
}

const usual = { dryRun: false, push: false, timeoutSeconds: 60, wait: true };

async function deployed(stack: string, content: string, options: Partial<typeof usual> = {}, world = realWorld) {
  terminal.take();
  const project = await read(stack, content);
  const place = { ...contextOf(stack), world };
  const code = project === undefined ? 'rejected' : await deploy(place, project, { ...usual, ...options });
  return { code, ...terminal.take() };
}

const nodes = (namespace: string, stateOf: (pod: Pod) => PodState) => fakeNodes(cluster.client, namespace, stateOf);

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
  if (project === undefined) throw new Error('rejected');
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

test('a built image counts as unchanged until it is rebuilt', async () => {
  using _nodes = nodes('built', () => 'healthy');
  const build = 'build: {dockerfile_inline: FROM scratch}, ';
  const file = (more: string): string => `services: {web: {${build}image: "example/web:dev", ${check}${more}}}`;
  // The content-addressed name that deploy uses.
  expect((await deployed('built', file('').replace(build, '').replace(':dev', ':0123456789ab'))).code).toBe(0);
  const changesOf = async (more: string): Promise<readonly string[]> => {
    const project = await read('built', file(more));
    if (project === undefined) throw new Error('rejected');
    await showChanges(contextOf('built'), project);
    return terminal.take().out.filter((line) => /^[-+] /.test(line));
  };
  expect(await changesOf('')).toEqual([]);
  expect(await changesOf(', read_only: true')).toContain('+            readOnlyRootFilesystem: true');
});

test('a failed update is rolled back if the file says so, and the exit code reports it', async () => {
  const file = (image: string): string =>
    `services: {web: {image: "${image}", ${check}, deploy: {update_config: {failure_action: rollback}}}}`;
  using _nodes = nodes('careful', (pod) => (pod.spec.containers[0]?.image === 'bad' ? 'crashing' : 'healthy'));
  expect((await deployed('careful', file('good'))).code).toBe(0);
  const { code, err } = await deployed('careful', file('bad'));
  expect([code, err.at(-1)]).toEqual([3, 'berth: the update failed and was rolled back']);
  const { items } = await cluster.client.json<{ items: Pod[] }>({ path: '/api/v1/namespaces/careful/pods' });
  expect(items.map(({ spec }) => spec.containers[0]?.image)).toEqual(['good']);
});

test('a service that cannot start fails the stack, and its dependents are not started', async () => {
  using _nodes = nodes('broken', () => 'crashing');
  const { code, out } = await deployed(
    'broken',
    'services: {db: {image: a}, web: {image: b, depends_on: {db: {condition: service_healthy}}}}',
  );
  expect(code).toBe(1);
  expect(out).toContain('✗ db: 0/1 ready: db exited with code 3, 10 times');
  expect(out).toContain('✗ web: not started: db failed');
});

test('a service without a restart policy is done when it exits successfully', async () => {
  using _nodes = nodes('once', ({ metadata }) =>
    metadata.annotations?.['restart.berth.dev/setup'] === 'OnFailure' ? 'exited' : 'healthy',
  );
  const { code, out } = await deployed('once', `services: {setup: {image: a}, web: {image: b, ${check}}}`);
  expect(code).toBe(0);
  expect(out).toContain('✓ setup: done');
  expect(out).toContain('✓ web: 1/1 ready');
});

test('without nodes, the deploy times out', async () => {
  const { code, err } = await deployed('late', 'services: {web: {image: a}}', { timeoutSeconds: 1 });
  expect([code, err.at(-1)]).toEqual([
    4,
    'berth: not ready within 1 s; the rollout continues in the background, see `berth stack ps late`',
  ]);
});

test('on timeout, the last health check failure is printed', async () => {
  const complain = ({ metadata: { name = '', namespace = '' } }: Pod): 'unhealthy' => {
    const involvedObject = { apiVersion: 'v1', kind: 'Pod', name, namespace };
    const event = {
      reason: 'Unhealthy',
      type: 'Warning',
      message: 'Startup probe failed: no database',
      involvedObject,
    };
    const body = { metadata: { name: 'complaint' }, ...event };
    void cluster.client.json({ method: 'POST', path: `/api/v1/namespaces/${namespace}/events`, body }).catch(() => 0);
    return 'unhealthy';
  };
  using _nodes = nodes('unhealthy', complain);
  // The timeout expires only after the pod is running and its probe has failed.
  let nowMs = 0;
  const listed = (plural: string) => cluster.client.text({ path: `/api/v1/namespaces/unhealthy/${plural}` });
  const sleep = async (delayMs: number): Promise<void> => {
    if ((await listed('pods')).includes('"Running"') && (await listed('events')).includes('no database'))
      nowMs += 2 * usual.timeoutSeconds * 1000;
    await realWorld.timers.sleep(delayMs);
  };
  const clock = { ...realWorld.clock, monotonicMs: () => nowMs };
  const world = { ...realWorld, clock, timers: { ...realWorld.timers, sleep } };
  const { code, err } = await deployed('unhealthy', `services: {web: {image: a, ${check}}}`, {}, world);
  expect(code).toBe(4);
  expect(err).toContain('web | Startup probe failed: no database');
});

test('a temporary server outage does not abort a deploy or a removal', async () => {
  await using proxy = await startProxy(new URL(cluster.client.server));
  const project = await read('patient', `services: {web: {image: a, ${check}}}`);
  if (project === undefined) throw new Error('rejected');
  terminal.take();
  const place = { ...contextOf('patient'), client: cluster.client.at(`https://127.0.0.1:${proxy.port}`) };
  const code = deploy(place, project, usual);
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

test('a dry run changes nothing', async () => {
  const { code, out } = await deployed('late', 'services: {web: {image: b}, other: {image: c}}', { dryRun: true });
  expect(code).toBe(0);
  expect(out).toEqual([
    'networkpolicy.networking.k8s.io/web-networks unchanged (dry run)',
    'networkpolicy.networking.k8s.io/other-networks created (dry run)',
    'service/web unchanged (dry run)',
    'service/other created (dry run)',
    'deployment.apps/web configured (dry run)',
    'deployment.apps/other created (dry run)',
  ]);
  expect((await deployed('late', 'services: {web: {image: a}}', { dryRun: true })).out).toContain(
    'deployment.apps/web unchanged (dry run)',
  );
});

test('external objects must exist, and the error shows how to create them', async () => {
  const file = 'services: {web: {image: a, secrets: [db_key]}}\nsecrets: {db_key: {external: true}}';
  await expect(deployed('outside', file, { wait: false })).rejects.toThrow(
    'secrets.db_key is external, and Secret db-key does not exist; create it first: kubectl -n outside create secret generic db-key --from-file=db_key=FILE',
  );
});

test('an object with the same name that does not belong to the stack is not changed', async () => {
  const metadata = { name: 'web', namespace: 'default' };
  const spec = { ports: [{ port: 80 }] };
  await cluster.client.json({
    method: 'POST',
    path: '/api/v1/namespaces/default/services',
    body: { apiVersion: 'v1', kind: 'Service', metadata, spec },
  });
  const project = await read('mine', 'services: {web: {image: a}}');
  if (project === undefined) throw new Error('rejected');
  await expect(deploy({ ...contextOf('mine'), namespace: 'default' }, project, usual)).rejects.toThrow(
    'service/web in the namespace default does not belong to a stack: use another namespace with -n',
  );
});

test('removing a stack deletes its namespace, and a second removal finds no stack', async () => {
  expect(await removeStack(contextOf('shop'), { volumes: false })).toBe(0);
  expect(terminal.take().out).toContain('namespace/shop deleted');
  await expect(removeStack(contextOf('none'), { volumes: false })).rejects.toThrow(
    /there is no stack none.*berth stack ls/,
  );
});

test.each([
  ['/apis/networking.k8s.io/v1', 'NetworkPolicy', 'networkpolicies', 'networkpolicy.networking.k8s.io/theirs'],
  ['/api/v1', 'ServiceAccount', 'serviceaccounts', 'serviceaccount/theirs'],
  ['/api/v1', 'ConfigMap', 'configmaps', 'configmap/theirs'],
])('the namespace of a stack is kept while it contains other objects: %s %s', async (root, kind, plural, name) => {
  await deployed(plural, 'services: {web: {image: a}}', { wait: false });
  const body = { apiVersion: root.replace(/^\/apis?\//, ''), kind, metadata: { name: 'theirs' } };
  await cluster.client.json({ method: 'POST', path: `${root}/namespaces/${plural}/${plural}`, body });
  expect(await removeStack(contextOf(plural), { volumes: true })).toBe(0);
  expect(terminal.take().out.at(-1)).toBe(`namespace/${plural} was kept: it still contains ${name}`);
  const { metadata } = await cluster.client.json<{ metadata: object }>({ path: `/api/v1/namespaces/${plural}` });
  expect(metadata).not.toHaveProperty('deletionTimestamp');
});

test.each([
  ['built', 'built', /^namespace\/built deleted$/],
  ['loaded', undefined, /^namespace\/loaded was kept: it still contains loadedimage.berth.dev\/web-\S+$/],
])('only an image that no deploy has made keeps the namespace of a stack: %s', async (stack, sender, expected) => {
  await deployed(stack, 'services: {web: {image: a}}', { wait: false });
  const { metadata } = await cluster.client.json<Pod>({ path: `/api/v1/namespaces/${stack}` });
  const image = { image: `berth.local/${stack}/web:1eb38d975509`, architecture: 'amd64', contentId: '1'.repeat(64) };
  const body = withStack(withImage(undefined, { ...image, namespaceUid: metadata.uid ?? '' }), sender);
  await cluster.client.json({ method: 'POST', path: `/apis/berth.dev/v1/namespaces/${stack}/loadedimages`, body });
  expect(await removeStack(contextOf(stack), { volumes: true })).toBe(0);
  expect(terminal.take().out.at(-1)).toMatch(expected);
});

test('an invalid file is reported with positions, and a file can be converted without a cluster', async () => {
  expect((await deployed('wrong', 'services: {web: {imag: a}}')).code).toBe('rejected');
  const good = await cluster.file('good.yaml', 'services: {web: {image: a}}');
  expect(await convertStack('good', { composeFile: [good] }, terminal)).toBe(0);
  expect(terminal.take().out.filter((line) => line.startsWith('kind:'))).toEqual([
    'kind: NetworkPolicy',
    'kind: Service',
    'kind: Deployment',
  ]);
});

test("a container start failure is reported with the engine's message", async () => {
  const terminated = { exitCode: 128, reason: 'StartError', message: 'exec: "serve": not found' };
  const container = { name: 'web', image: 'a', imageID: 'a', ready: false, restartCount: 1, state: { terminated } };
  const workload = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: {}, spec: { template: {} } } as const;
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: {}, spec: { containers: [] } } as const;
  const state = serviceState(workload as never, [{ ...pod, status: { containerStatuses: [container] } } as never]);
  expect(state.note).toBe('0/1 ready: web cannot be started: exec: "serve": not found, 2 times');
});

/** A Deployment in its second generation. */
function stateOfWeb(replicas: number, status: object, ...containerStatuses: readonly object[]) {
  const workload = {
    kind: 'Deployment',
    metadata: { generation: 2 },
    spec: { replicas },
    status: { observedGeneration: 2, ...status },
  };
  const pod = { metadata: {}, spec: { containers: [] }, status: { containerStatuses } };
  return serviceState(workload as never, [pod as never]);
}

const oneReady = { replicas: 1, updatedReplicas: 1, availableReplicas: 1 };
const stuck = { conditions: [{ type: 'Progressing', reason: 'ProgressDeadlineExceeded' }] };

test.each([
  [
    'a service is not ready while the replica that serves may be an old one',
    1,
    { ...oneReady, replicas: 2 },
    'progressing',
  ],
  ['a service with zero replicas is ready', 0, {}, 'ready'],
  ['a service that makes no progress has failed', 1, stuck, 'failed'],
  [
    'a missed progress deadline of the previous update is ignored',
    1,
    { ...stuck, observedGeneration: 1 },
    'progressing',
  ],
])('%s', (_, replicas, status, phase) => {
  expect(stateOfWeb(replicas, status).phase).toBe(phase);
});

test.each([
  [3, false, 'progressing'],
  [4, false, 'failed'],
  [4, true, 'progressing'],
])('with a replica that was restarted %i times (ready: %s) a service is %s', (restartCount, ready, phase) => {
  const web = { name: 'web', ready, restartCount, lastState: { terminated: { exitCode: 1 } } };
  expect(stateOfWeb(2, oneReady, web).phase).toBe(phase);
});

test('a service is done only when all its containers have exited successfully', () => {
  const ended = { ready: true, state: { terminated: { exitCode: 0 } } };
  const running = { ready: true, state: { running: {} } };
  expect(stateOfWeb(1, oneReady, ended, running)).toMatchObject({ isCompleted: false, note: '1/1 ready' });
  expect(stateOfWeb(1, oneReady, ended, ended)).toMatchObject({ isCompleted: true, note: 'done' });
});

test('stack names must be valid namespace names', () => {
  expect(() => checkStackName('My_Shop')).toThrow(
    'a stack name must consist of lowercase letters, digits and hyphens, e.g. my-shop; got "My_Shop"',
  );
});
