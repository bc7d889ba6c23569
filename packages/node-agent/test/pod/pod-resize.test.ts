import type { Pod, PodStatus, ResourceRequirements } from '@berth/api';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { aPod, FakeNode } from '../support/fake-node.ts';

let node: FakeNode;
beforeEach(() => {
  node = new FakeNode();
});
afterEach(() => node[Symbol.asyncDispose]());

const sized = (cpu: string, memory = '1Gi'): ResourceRequirements => ({
  requests: { cpu, memory },
  limits: { cpu, memory },
});

function podOf(resources: ResourceRequirements, generation = 1, more: Partial<Pod['metadata']> = {}): Pod {
  return aPod({ containers: [{ name: 'web', image: 'web', resources }] }, { generation, ...more });
}

async function assign(pod: Pod): Promise<PodStatus> {
  node.podManager.assign(pod);
  await node.world.advance(10);
  return node.status(pod.metadata.name ?? '');
}

function resizing(status: PodStatus): readonly unknown[] {
  return (status.conditions ?? [])
    .filter(({ type }) => type.startsWith('PodResize'))
    .map(({ message, reason, type }) => [type, reason, message]);
}

test('a running container is resized without a restart', async () => {
  const before = await node.run(podOf(sized('1')));
  const status = await assign(podOf(sized('2', '2Gi'), 2));
  expect(node.engine.calls.filter((call) => !call.includes('sandbox'))).toEqual([
    'create web/0',
    'start web/0',
    'resize web/0',
  ]);
  const { limits } = await node.engine.inspect(node.idOf(before, 'web'));
  expect(limits).toMatchObject({ cpuShares: 2048, cpuQuotaMicros: 200_000, memoryBytes: 2 * 2 ** 30 });
  expect(status).toMatchObject({
    observedGeneration: 2,
    containerStatuses: [
      { restartCount: 0, resources: sized('2', '2Gi'), allocatedResources: sized('2', '2Gi').requests },
    ],
  });
  expect(resizing(status)).toEqual([]);
});

test('a container with the RestartContainer policy is restarted for more memory', async () => {
  const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }];
  const pod = (memory: string): Pod =>
    aPod({ containers: [{ name: 'web', image: 'web', resizePolicy, resources: sized('1', memory) }] });
  await node.run(pod('1Gi'));
  await assign(pod('2Gi'));
  await node.world.advance(2000);
  expect(node.status('web-1').containerStatuses).toMatchObject([{ restartCount: 1, resources: sized('1', '2Gi') }]);
  expect(node.events.map(({ message }) => message)).toContain('Container web resize requires restart');
});

test('the memory limit is not reduced below the current usage', async () => {
  await node.run(podOf(sized('1', '2Gi')));
  node.memoryBytes = 1.5 * 2 ** 30;
  const status = await assign(podOf(sized('1', '1Gi'), 2));
  const why = 'attempting to set container "web" memory limit (1073741824) below current usage (1610612736)';
  expect(resizing(status)).toEqual([['PodResizeInProgress', 'Error', why]]);
  expect(status.containerStatuses).toMatchObject([{ resources: sized('1', '2Gi') }]);
  node.memoryBytes = 0;
  await node.world.advance(10_000);
  expect(resizing(node.status('web-1'))).toEqual([]);
});

test('a resize is Deferred while other pods use the capacity, and Infeasible if it can never fit', async () => {
  await node.run(podOf(sized('1')));
  const other = podOf(sized('2'), 1, { name: 'other', uid: 'u2' });
  await assign(other);
  const waiting = await assign(podOf(sized('3'), 2));
  const why = "Node didn't have enough resource: cpu, requested: 3, used: 2, capacity: 4";
  expect(resizing(waiting)).toEqual([['PodResizePending', 'Deferred', why]]);
  expect(waiting.containerStatuses).toMatchObject([{ resources: sized('1') }]);
  node.podManager.unassign('u2');
  await node.world.advance(60_000);
  expect(node.status('web-1').containerStatuses).toMatchObject([{ resources: sized('3') }]);
  const hopeless = await assign(podOf(sized('5'), 3));
  expect(resizing(hopeless)).toEqual([
    ['PodResizePending', 'Infeasible', "Node didn't have enough capacity: cpu, requested: 5, capacity: 4"],
  ]);
});

test('the pod cgroup grows before its containers and shrinks after them', async () => {
  const recorded: string[] = [];
  const limit = async (_pid: number, { cpuQuotaMicros }: { cpuQuotaMicros: number }) => {
    recorded.push(`pod ${cpuQuotaMicros}`);
  };
  const resize = node.engine.resize.bind(node.engine);
  node.engine.resize = (id, limits) => {
    recorded.push(`container ${limits.cpuQuotaMicros}`);
    return resize(id, limits);
  };
  await node.boot({ groups: { limit, memoryInUse: async () => 0, remove: async () => undefined } });
  for (const cpu of ['1', '2', '1'])
    await assign(aPod({ resources: sized(cpu), containers: [{ name: 'web', image: 'web' }] }));
  expect(recorded).toEqual(['pod 100000', 'pod 200000', 'container 200000', 'container 100000', 'pod 100000']);
  expect(node.status('web-1')).toMatchObject({ resources: sized('1'), allocatedResources: sized('1').requests });
});

test('a restarted agent knows the allocated resources of a pod', async () => {
  const pod = await node.run(podOf(sized('1')));
  await assign(podOf(sized('3'), 1, { name: 'other', uid: 'u2' }));
  const status = await assign(podOf(sized('2'), 2));
  await node.kill();
  await node.boot();
  await assign(podOf(sized('3'), 1, { name: 'other', uid: 'u2' }));
  await assign({ ...podOf(sized('2'), 2), status });
  expect((await node.engine.inspect(node.idOf(pod, 'web'))).limits).toMatchObject({ cpuShares: 1024 });
});

/** Like Docker without cgroup controllers, the engine accepts all limits and keeps none. */
function dropLimits(): void {
  const none = { cpuShares: 0, cpuQuotaMicros: 0, memoryBytes: 0 };
  const [create, resize] = [node.engine.create.bind(node.engine), node.engine.resize.bind(node.engine)];
  node.engine.create = (spec) => create({ ...spec, resources: { ...spec.resources, ...none } });
  // The delay lets the test end even if the agent repeats the update at once.
  node.engine.resize = (id) => node.world.timers.sleep(100).then(() => resize(id, none));
}

const resizes = () => node.engine.calls.filter((call) => call.startsWith('resize')).length;

test('an update without effect is reported, and repeated with growing delays', async () => {
  dropLimits();
  await node.run(aPod());
  await node.world.advance(100_000);
  // At once, and after 10, 30 and 70 s.
  expect(resizes()).toBe(4);
  expect(resizing(node.status('web-1'))).toEqual([
    ['PodResizeInProgress', 'Error', expect.stringContaining('did not apply the requests and limits')],
  ]);
});

test('a pod whose limits the node cannot enforce runs and says so, without updates or restarts', async () => {
  dropLimits();
  await node.boot({ unenforced: ['cpu-requests', 'cpu-limits', 'memory-limits'] });
  const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }];
  const resources = { requests: { memory: '1Gi' }, limits: { memory: '1Gi' } };
  await assign(aPod({ containers: [{ name: 'web', image: 'web', resizePolicy, resources }] }));
  await assign(aPod({}, { name: 'plain', uid: 'u2' }));
  await node.world.advance(60_000);
  const message =
    'memory limits are not enforced, because the container engine cannot use the cgroup controller memory';
  const condition = (name: string) => node.status(name).conditions?.find(({ type }) => type.endsWith('NotEnforced'));
  expect(condition('web-1')).toMatchObject({ status: 'True', message });
  expect(condition('plain')).toBeUndefined();
  expect(node.events.filter(({ type }) => type === 'Warning')).toMatchObject([
    { reason: 'LimitsNotEnforced', message },
  ]);
  const [status] = node.status('web-1').containerStatuses ?? [];
  expect([status?.restartCount, status?.resources, resizes()]).toEqual([0, { requests: resources.requests }, 0]);
});

test('the group OOM kill is enabled again after a resize', async () => {
  const enableOomGroupKill = async () => void node.engine.calls.push('group OOM kill');
  await node.boot({ processes: { shareNetwork: async () => true, enableOomGroupKill } });
  await assign(podOf(sized('1')));
  await assign(podOf(sized('1', '2Gi'), 2));
  expect(node.engine.calls.slice(-2)).toEqual(['resize web/0', 'group OOM kill']);
});
