import { type EndpointSlice, type Node, type Pod, resources } from '@berth/api';
import { allControllers, defaultTimings, type View } from '@berth/controllers';
import { createRegistry } from '@berth/registry';
import { dice } from '@berth/testing';
import { realWorld } from '@berth/world';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { admin } from '../../../../test/support/registry/registry-fixture.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';

let fixture: GatewayFixture;
let objects: PlainObjects;
let logged: string[];
beforeEach(async () => {
  logged = [];
  const log = pino({ level: 'warn' }, { write: (line: string) => void logged.push(line) });
  fixture = await openGatewayFixture({
    log,
    registryOver: (store) => createRegistry({ store, world: realWorld, admission: [] }),
  });
  objects = new PlainObjects(createRegistry({ store: fixture.store, world: realWorld, admission: [] }));
  await objects.create('namespaces', undefined, { metadata: { name: 'default' } }, admin);
});
afterEach(() => fixture[Symbol.asyncDispose]());

const isReady = ({ status }: Node): boolean => status?.conditions?.some(({ type }) => type === 'Ready') === true;

/** Joins a node with a realistic description. */
async function join(
  name: string,
  address: string,
  metadata: object = {},
): Promise<{ agent: ScriptedAgent; block: string }> {
  const agent = await fixture.agent(name);
  agent.keepAlive();
  agent.hello({}, { metadata, status: { addresses: [{ type: 'InternalIP', address }] } });
  const node = await fixture.settled<Node>('nodes', name, isReady);
  return { agent, block: node.spec.podCIDR ?? '' };
}

async function run(name: string, nodeName: string): Promise<{ namespace: string; name: string; uid: string }> {
  const spec = { nodeName, containers: [{ name: 'c', image: 'web' }] };
  const pod = { metadata: { name, labels: { app: 'web' } }, spec };
  const made = await objects.create('pods', 'default', pod, admin);
  await fixture.settled<Pod>('pods', `default/${name}`, () => true);
  return { namespace: 'default', name, uid: made.metadata.uid };
}

const nonsense: readonly unknown[] = [
  null,
  -1,
  1e300,
  '',
  'no address',
  'fd00::3',
  '127.0.0.1',
  '10.1.0.2',
  '10.244.250.9',
  'x'.repeat(5_000),
  '10.0.0.1\nflush ruleset',
  [],
  {},
  [[]],
  [null],
  [{}],
  { cpu: 'much' },
  { cpu: '-4' },
  [{ type: 'Ready' }],
  [{ type: 'InternalIP', address: 'fd00::3' }],
  [{ type: 'InternalIP', address: '10.1.0.2' }],
  [{ ip: '127.0.0.1' }],
  [{ name: 'c', restartCount: 'often' }],
];
const nodeFields = [
  'addresses',
  'capacity',
  'allocatable',
  'conditions',
  'nodeInfo',
  'images',
  'daemonEndpoints',
  'phase',
  'x',
];
const podFields = [
  'podIP',
  'podIPs',
  'hostIP',
  'hostIPs',
  'conditions',
  'containerStatuses',
  'phase',
  'startTime',
  'message',
  'qosClass',
  'x',
];

test('a node that reports a thousand invalid values affects no others, and is logged once', async () => {
  const seed = 20_260_502;
  const roll = dice(seed);
  const pick = <T>(from: readonly T[]): T => from[roll(from.length)] as T;
  const { agent: good, block } = await join('good', '10.1.0.2');
  const { agent: liar, block: own } = await join('liar', '10.1.0.1');
  const mine = await run('of-liar', 'liar');
  const never = await run('of-liar-too', 'liar');
  const other = await run('of-good', 'good');
  const goodIp = block.replace(/0\/24$/, '7');
  const ready = (podIP: string): object => ({
    phase: 'Running',
    podIP,
    podIPs: [{ ip: podIP }],
    conditions: [{ type: 'Ready', status: 'True' }],
  });
  good.podStatus(other, ready(goodIp));

  for (let reported = 0; reported < 1_000; reported += 1) {
    const text = (fields: readonly string[]): Buffer =>
      roll(20) === 0
        ? Buffer.from('{"a')
        : Buffer.from(JSON.stringify({ [pick(fields)]: pick(nonsense), [pick(fields)]: pick(nonsense) }));
    if (roll(2) === 0) liar.send({ $case: 'nodeStatus', value: { status: text(nodeFields) } });
    else
      liar.send({ $case: 'podStatus', value: { ...pick([mine, mine, other]), status: text(podFields), gone: false } });
    if (reported % 100 === 0) await liar.roundTrip();
  }

  // Its valid values are still accepted.
  const liarIp = own.replace(/0\/24$/, '9');
  liar.podStatus(mine, ready(liarIp));
  liar.send({ $case: 'nodeStatus', value: { status: Buffer.from('{"capacity":{"cpu":"7"}}') } });
  await fixture.settled<Pod>('pods', 'default/of-liar', ({ status }) => status?.podIP === liarIp);
  const node = await fixture.settled<Node>('nodes', 'liar', ({ status }) => status?.capacity?.['cpu'] === '7');
  expect(node.status?.addresses).toEqual([{ type: 'InternalIP', address: '10.1.0.1' }]);
  expect((await fixture.settled<Pod>('pods', 'default/of-good', () => true)).status?.podIP).toBe(goodIp);

  for (const ip of ['127.0.0.1', goodIp]) {
    liar.podStatus(never, ready(ip));
    const { status } = await fixture.settled<Pod>(
      'pods',
      'default/of-liar-too',
      (pod) => pod.status?.phase === 'Running',
    );
    expect(status?.podIP).toBeUndefined();
  }

  const { agent: late } = await join('late', '10.1.0.3');
  const table = await late.next('network', ({ routes }) => routes.length === 3);
  expect(table.routes.map(({ nodeIp }) => nodeIp).sort()).toEqual(['10.1.0.1', '10.1.0.2', '10.1.0.3']);
  const service = { metadata: { name: 'web' }, spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } };
  await objects.create('services', 'default', service, admin);
  await fixture.settled('services', 'default/web', () => true);
  const view = { of: fixture.cache.of.bind(fixture.cache) } as Pick<View, 'of'> as View;
  const now = { wallMs: 0, monotonicMs: 0, observingSinceMonotonicMs: 0 };
  const loops = allControllers({
    ...defaultTimings,
    rootCaPem: '',
    kubernetesServiceIp: '10.96.0.1',
    serviceCidr: '10.96.0.0/16',
  });
  const [write] = loops.find(({ name }) => name === 'endpoint-slice')?.reconcile(view, 'default/web', now).writes ?? [];
  if (write?.kind !== 'create') throw new Error('no EndpointSlice was created');
  const slice = await objects.create(resources.endpointSlices.resource, 'default', write.object, admin);
  const { endpoints } = slice as unknown as EndpointSlice;
  expect(endpoints?.flatMap(({ addresses }) => addresses).sort()).toEqual([goodIp, liarIp].sort());

  expect(
    logged.filter((line) => line.includes('"liar"')),
    `seed ${seed}`,
  ).toHaveLength(1);
  expect(fixture.events.filter(({ about, reason }) => about.name === 'liar' && reason === 'ReportLeftOut')).not.toEqual(
    [],
  );
  expect(fixture.events.filter(({ about }) => about.name === 'good')).toEqual([]);
});

test('a node cannot set labels reserved for administrators, and does not change theirs', async () => {
  const labels = { 'node-role.kubernetes.io/control-plane': '', 'topology.kubernetes.io/zone': 'a', disk: 'ssd' };
  const { agent } = await join('n1', '10.1.0.1', { labels });
  const labelsNow = async (holds: (labels: Readonly<Record<string, string>>) => boolean) =>
    (await fixture.settled<Node>('nodes', 'n1', ({ metadata }) => holds(metadata.labels ?? {}))).metadata.labels;
  expect(await labelsNow(() => true)).toEqual({
    'kubernetes.io/hostname': 'n1',
    'topology.kubernetes.io/zone': 'a',
    disk: 'ssd',
  });
  expect(fixture.events.map(({ message }) => message)).toEqual([
    expect.stringContaining('node-role.kubernetes.io/control-plane'),
  ]);

  const { resourceVersion: _any, ...metadata } = (await fixture.settled<Node>('nodes', 'n1', isReady)).metadata;
  await objects.update(
    { resource: 'nodes', name: 'n1' },
    { metadata: { ...metadata, labels: { ...metadata.labels, disk: 'slow' } } },
    admin,
  );
  await labelsNow(({ disk }) => disk === 'slow');
  agent[Symbol.dispose]();
  // Reconnect with one label changed. Only that label is written, because the others are as reported before.
  await join('n1', '10.1.0.1', { labels: { ...labels, 'topology.kubernetes.io/zone': 'b' } });
  expect(await labelsNow((now) => now['topology.kubernetes.io/zone'] === 'b')).toMatchObject({ disk: 'slow' });
});

test("extended resources that a client writes to a node's status are kept", async () => {
  const { agent } = await join('n1', '10.1.0.1');
  const stored = await fixture.settled<Node>('nodes', 'n1', isReady);
  const devices = { 'example.com/gpu': '2' };
  await objects.updateStatus(
    { resource: 'nodes', name: 'n1' },
    { ...stored, metadata: { name: 'n1' }, status: { ...stored.status, capacity: devices } },
    admin,
  );
  agent.send({ $case: 'nodeStatus', value: { status: Buffer.from('{"capacity":{"cpu":"8"}}') } });
  const node = await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.capacity?.['cpu'] === '8');
  expect(node.status?.capacity).toEqual({ cpu: '8', ...devices });
});

test("an IPv6 address is kept only after an IPv4 one, and not if it is another node's", async () => {
  const kept = async (name: string, ...reported: readonly string[]) => {
    const agent = await fixture.agent(name);
    agent.keepAlive();
    agent.hello(
      {},
      { metadata: {}, status: { addresses: reported.map((address) => ({ type: 'InternalIP', address })) } },
    );
    return (await fixture.settled<Node>('nodes', name, isReady)).status?.addresses?.map(({ address }) => address);
  };
  expect(await kept('n1', '10.1.0.1', '2001:db8::1')).toEqual(['10.1.0.1', '2001:db8::1']);
  expect(await kept('n2', '2001:db8::2', '10.1.0.2', '2001:db8::1', '2001:db8::01', '::1')).toEqual(['10.1.0.2']);
});

test('a provider ID is set once and belongs to one node, and --remove-after follows the agent', async () => {
  let hellos = 0;
  const report = async (name: string, providerID?: string, removeAfter?: string) => {
    const agent = await fixture.agent(name);
    const hello = String(++hellos);
    agent.keepAlive();
    agent.hello(
      {},
      { metadata: { annotations: { hello, 'berth.dev/remove-after': removeAfter } }, spec: { providerID } },
    );
    const { metadata, spec } = await fixture.settled<Node>(
      'nodes',
      name,
      (node) => isReady(node) && node.metadata.annotations?.['hello'] === hello,
    );
    return [spec.providerID, metadata.annotations?.['berth.dev/remove-after']];
  };
  expect(await report('n1', 'cloud://1', '15m')).toEqual(['cloud://1', '15m']);
  expect(await report('n1', 'cloud://other')).toEqual(['cloud://1', undefined]);
  expect(await report('n2', 'cloud://1', '1s')).toEqual([undefined, undefined]);
  expect(await report('n2', 'cloud://2', '1h')).toEqual(['cloud://2', '1h']);
  expect(logged.join()).toMatch(/cannot be changed; remove the node.*must be a duration from 1m/s);
});
