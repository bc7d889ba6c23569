import type { Pod } from '@berth/api';
import { withImage, withStack } from '@berth/api/images';
import { checkStackName, serviceState } from '@berth/stack';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { deploy } from '../src/stack/deploy.ts';
import { convertStack } from '../src/stack/stack-project.ts';
import { removeStack } from '../src/stack/stack-removal.ts';
import { fakeNodes, type PodState } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { terminal } = user;
const { contextOf, deployed, read } = stackCommands(cluster, user);
const nodes = (namespace: string, stateOf: (pod: Pod) => PodState) => fakeNodes(cluster.background, namespace, stateOf);

const check = 'healthcheck: {test: "true"}';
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
    void cluster.background.client
      .json({ method: 'POST', path: `/api/v1/namespaces/${namespace}/events`, body })
      .catch(() => 0);
    return 'unhealthy';
  };
  using _nodes = nodes('unhealthy', complain);
  const { code, err } = await deployed('unhealthy', `services: {web: {image: a, ${check}}}`);
  expect(code).toBe(4);
  expect(err).toContain('web | Startup probe failed: no database');
});

test('a dry run changes nothing', async () => {
  const { code, out } = await deployed('late', 'services: {web: {image: b}, other: {image: c}}', { dryRun: true });
  expect(code).toBe(0);
  expect(out).toEqual([
    'Changes to late (dry run):',
    '  ~ service web restarts: new image b',
    '  + service other',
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
  const flags = { dryRun: false, push: false, timeoutSeconds: 60, wait: true };
  await expect(deploy({ ...contextOf('mine'), namespace: 'default' }, project, flags)).rejects.toThrow(
    'service/web in the namespace default does not belong to a stack: deploy this stack into another namespace',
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
  await expect(deployed('wrong', 'services: {web: {imag: a}}')).rejects.toThrow('the file was rejected');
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
  checkStackName('a'.repeat(53));
  expect(() => checkStackName('a'.repeat(54))).toThrow('must have at most 53 characters; got one with 54');
});
