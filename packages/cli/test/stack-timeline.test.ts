import { type Event, formatTime, type JsonRequest, serviceUnavailable } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { clusterSubject, type HealthProblem, healthProblem } from '@berth/api/health';
import { unhealthyCondition } from '@berth/api/stack';
import { readTimeline } from '@berth/stack';
import { afterAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../test/support/commands/virtual-cluster.ts';
import { whileLeader } from '../../control-plane/src/loops/while-leader.ts';
import { TimelineRecorder } from '../../control-plane/src/timeline/timeline-recorder.ts';
import { showTimeline } from '../src/stack/stack-timeline.ts';
import { fakeNodes } from './fake-nodes.ts';
import { stackCommands } from './stack-commands.ts';

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const { client, world } = cluster;
const user = cluster.contextOf();
const commands = stackCommands(cluster, user);
const minuteMs = 60_000;
const now = (): string => formatTime(world.clock.wallMs());
const patch = (path: string, body: object) =>
  client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
const said = async (stack: string) =>
  (await readTimeline(commands.contextOf(stack))).entries.map(({ count, text }) => `${count} ${text}`);

/** A stack with one replica of `web`, on a node that has the name of the stack. */
async function replicaOf(stack: string) {
  await client.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: stack } } });
  await client.json({ method: 'POST', path: '/api/v1/nodes', body: { metadata: { name: stack } } });
  const node = (status: object) => patch(`/api/v1/nodes/${stack}/status`, { status });
  await node({ conditions: [{ type: 'Ready', status: 'True' }] });
  await world.runFor(1_000);
  const pods = `/api/v1/namespaces/${stack}/pods`;
  const metadata = { name: 'web-1', labels: { 'berth.dev/stack': stack, 'berth.dev/service': 'web' } };
  const containers = [{ name: 'web', image: 'a', resources: { limits: { memory: '64Mi' } } }];
  await client.json({ method: 'POST', path: pods, body: { metadata, spec: { nodeName: stack, containers } } });
  const report = (status: object) => patch(`${pods}/web-1/status`, { status });
  let restartCount = 0;
  return {
    node,
    report,
    remove: () => client.json({ method: 'DELETE', path: `${pods}/web-1`, query: { gracePeriodSeconds: 0 } }),
    /** As an agent reports it: first the exit, and then the restart. */
    async exit(ended: object) {
      const terminated = { finishedAt: now(), ...ended };
      const container = { name: 'web', image: 'a', imageID: '', ready: false };
      await report({ containerStatuses: [{ ...container, restartCount, state: { terminated } }] });
      restartCount += 1;
      const restarted = { ...container, restartCount, state: { running: {} }, lastState: { terminated } };
      await report({ containerStatuses: [restarted] });
      await world.runFor(2_000);
    },
  };
}

test('a crash loop is one entry with few writes, and a later crash is another, also after the replica is gone', async () => {
  const { exit, remove } = await replicaOf('crash');
  const written: string[] = [];
  using _counting = cluster.core.cache.onChange(({ key }) => void written.push(key), {
    resources: ['events'],
  });
  for (let crash = 0; crash < 30; crash++) await exit({ exitCode: 3, reason: 'Error' });
  await world.runFor(16 * minuteMs);
  expect(written.filter((key) => key.startsWith('crash/crash.'))).toHaveLength(3);
  await exit({ exitCode: 3, reason: 'Error' });
  await remove();
  expect(await said('crash')).toEqual(['30 web exited with code 3', '1 web exited with code 3']);
  expect(await showTimeline(commands.contextOf('crash'), {})).toBe(1);
  const { err, out } = user.terminal.take();
  expect(out[1]).toMatch(/^[\d :-]+ \d+s +!! +crash +30 times, last: web exited with code 3$/);
  // This cluster has no request log.
  expect(err).toEqual([expect.stringMatching(/^Warning: Failed requests are missing: /)]);
  await showTimeline(commands.contextOf('crash'), { since: '5m', output: 'json' });
  expect(JSON.parse(user.terminal.take().out.join('')).entries).toMatchObject([{ service: 'web', count: 1 }]);
});

test('a kill names its cause: the memory limit, the health check or the eviction', async () => {
  const { exit, report } = await replicaOf('kill');
  await exit({ exitCode: 137, reason: 'OOMKilled' });
  const message = 'the health check of web fails (exit code 1)';
  await report({ conditions: [{ type: unhealthyCondition, status: 'True', message }] });
  await world.runFor(2_000);
  for (const output of ['first', 'second']) {
    const message = `Berth stopped the container, because its health check kept failing: ${output}`;
    await exit({ exitCode: 137, reason: 'KilledByBerth', message });
  }
  await report({ phase: 'Failed', reason: 'Evicted', message: 'the node was low on memory' });
  await world.runFor(minuteMs);
  expect(await said('kill')).toEqual([
    '1 web was killed for lack of memory: its limit is 64Mi, which mem_limit or deploy.resources.limits.memory raises',
    '1 the health check of web fails (exit code 1)',
    '2 Berth stopped container web, because its health check kept failing: second',
    '1 Berth evicted a replica of web from server kill: the node was low on memory',
  ]);
});

test('a full disk and a lost server appear only for their stacks, and the return also after the replicas have left', async () => {
  const [{ node, remove }] = [await replicaOf('lost'), await replicaOf('other')];
  const ready = { type: 'Ready', status: 'True' };
  const full = { type: 'DiskPressure', status: 'True', message: '/data is running out of space' };
  for (const conditions of [[ready, full], [ready], [{ ...ready, status: 'Unknown' }]]) {
    await node({ conditions });
    await world.runFor(2_000);
  }
  await remove();
  await node({ conditions: [ready] });
  await world.runFor(1_000);
  expect(await said('lost')).toEqual([
    '1 a disk of server lost is full: /data is running out of space',
    '1 server lost has free disk space again',
    '1 server lost is lost: it no longer reports to the cluster',
    '1 server lost is back',
  ]);
  expect(await said('other')).toEqual([]);
});

test('the full disk of the only server is named while it refuses writes, and recorded with its time afterwards', async () => {
  await replicaOf('only');
  let problems: readonly HealthProblem[] = [healthProblem('ServerDiskLow', clusterSubject, '/data has 3 MiB free')];
  const { core } = cluster;
  const create: typeof core.registry.create = (...given) =>
    problems.length > 0 ? Promise.reject(serviceUnavailable('disk full')) : core.registry.create(...given);
  const registry = { create, modify: core.registry.modify.bind(core.registry) };
  const server = { name: 'only', problems: async () => problems };
  await using _leader = whileLeader(core.store, (fence) => new TimelineRecorder({ ...core, registry, fence, server }));
  const startMs = world.clock.wallMs();
  await world.runFor(10 * minuteMs);
  const refusal = healthProblem('WritesFailing', clusterSubject, 'the disk is almost full');
  const json = <T>(request: JsonRequest) =>
    request.path === '/berth/v1/health' ? Promise.resolve({ problems: [refusal] } as T) : client.json<T>(request);
  const during = await readTimeline({ ...commands.contextOf('only'), client: { json } });
  expect(during.entries).toMatchObject([{ severity: 'critical', text: expect.stringContaining('almost full') }]);
  problems = [];
  await world.runFor(minuteMs);
  const { entries } = await readTimeline(commands.contextOf('only'));
  expect(entries).toMatchObject([
    { time: formatTime(startMs + 30_000), text: 'a disk of server only is almost full: /data has 3 MiB free' },
    { text: 'server only has free disk space again' },
  ]);
});

test('each release appears once with its result, also after its object was deleted', async () => {
  await using _nodes = fakeNodes(cluster.background, 'shop', ({ spec }) =>
    spec.containers[0]?.image?.includes('bad') ? 'crashing' : 'healthy',
  );
  for (const image of ['good', 'bad']) await commands.deployed('shop', `services: {web: {image: ${image}}}`);
  await world.runFor(1_000);
  const releases = async () => (await said('shop')).filter((text) => text.startsWith('1 release'));
  const expected = ['1 release 1 by admin has succeeded', expect.stringMatching(/^1 release 2 .* failed.*code 3/)];
  expect(await releases()).toEqual(expected);
  for (const name of ['shop.1', 'shop.2'])
    await client.json({ method: 'DELETE', path: `/apis/berth.dev/v1/namespaces/shop/stackreleases/${name}` });
  expect(await releases()).toEqual(expected);
});

test('a long pause that an agent reports is an entry of its service', async () => {
  await replicaOf('pause');
  const about = { kind: 'Pod', namespace: 'pause', name: 'web-1' };
  cluster.core.events.record({ about, type: 'Normal', reason: 'Paused', message: 'for 4 s', component: 'berth-agent' });
  await world.runFor(1_000);
  expect(await said('pause')).toEqual(['1 web: for 4 s']);
});

test('sources that cannot be read never look like a quiet week', async () => {
  const json = (): Promise<{ items: Event[] }> => Promise.reject(new ApiFailure(403, 'Forbidden', 'it is forbidden'));
  const { gaps } = await readTimeline({ ...commands.contextOf('other'), client: { json } as never });
  expect(gaps.map(({ kind, source }) => `${source} ${kind}`)).toEqual(
    ['health', 'incidents', 'releases', 'requests'].map((source) => `${source} failed`),
  );
  await expect(showTimeline(commands.contextOf('unknown'), {})).rejects.toThrow('unknown');
});
