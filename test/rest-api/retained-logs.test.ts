import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Readable, Writable } from 'node:stream';
import { type AssignedPod, given, type JsonClient, type PolicyRule, ruleAllows } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { type ApiClient, ApiFailure, type ApiRequest } from '../../packages/cli/src/client/api-client.ts';
import { type LogsOptions, logs } from '../../packages/cli/src/commands/logs.ts';
import { stackLogs } from '../../packages/cli/src/stack/stack-logs.ts';
import { NodeAssignment } from '../../packages/control-plane/src/gateway/node-assignment.ts';
import { type Outbound, refusingOutbound } from '../../packages/control-plane/src/http/outbound-port.ts';
import { lastLineOf } from '../../packages/control-plane/src/stacks/job-output.ts';
import { openServer } from '../../packages/control-plane/test/http/server-fixture.ts';
import { serveEndedRuns } from '../../packages/node-agent/src/retained-logs/run-endpoints.ts';
import { RetainingNode } from '../support/node-agent/retaining-node.ts';
import { addNode, admin } from '../support/registry/registry-fixture.ts';

const pods = '/api/v1/namespaces/default/pods';
const jobs = '/apis/batch/v1/namespaces/default/jobs';
const spec = { restartPolicy: 'Never', containers: [{ name: 'c', image: 'a' }] };
const ownedBy = (kind: string, name: string, uid: string) => [
  { apiVersion: 'batch/v1', kind, name, uid, controller: true },
];

/** The Job `nightly` of the CronJob `report` has the pod `live`, and had the pod `gone`. The guest has the given rule. */
async function openCluster(rule: PolicyRule = { verbs: [] }) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const time = new FakeWorld();
  const world = { ...realWorld, timers: time.timers };
  const node = stack.use(new RetainingNode(world));
  const state = { agent: 'current', asked: [] as object[] };
  const agent = createServer((request, response) => {
    if (state.agent === 'failing') response.writeHead(500).end();
    else if (state.agent === 'silent') void time.advance(5_000);
    else void serveEndedRuns(node.logs, request, response);
  });
  await once(stack.use(agent).listen(0, '127.0.0.1'), 'listening');
  const { port } = agent.address() as AddressInfo;
  const outbound: Outbound = {
    ...refusingOutbound,
    connectToTarget: async ({ route }, signal) => {
      state.asked.push(route);
      return connect({ host: '127.0.0.1', port, signal });
    },
  };
  const server = await openServer({
    world,
    authorize: async ({ user }, access) => ({ allowed: user !== 'guest' || ruleAllows(rule, access) }),
    outbound,
    openTunnel: async () => Readable.from([Buffer.from('running\n')]),
  });
  await addNode(stack.use(server).registry);
  const metadata = { name: 'nightly', ownerReferences: ownedBy('CronJob', 'report', 'u') };
  const job = (await server.call('POST', jobs, { metadata, spec: { template: { spec } } })).json;
  const place = async (name: string): Promise<AssignedPod> => {
    const labels = { ...job.spec.selector.matchLabels, 'berth.dev/stack': 'shop', 'berth.dev/service': name };
    const ownerReferences = ownedBy('Job', 'nightly', job.metadata.uid);
    const made = await server.call('POST', pods, { metadata: { name, labels, ownerReferences }, spec });
    await server.registry.bind('default', name, made.json.metadata.uid, 'n1', admin);
    const pod = (await server.call('GET', `${pods}/${name}`)).json;
    const containerStatuses = [
      { name: 'c', image: 'a', imageID: '', ready: true, restartCount: 1, state: { running: {} } },
    ];
    await server.call('PUT', `${pods}/${name}/status`, { ...pod, status: { ...pod.status, containerStatuses } });
    const sent = new NodeAssignment('n1', server.cache).pod(`default/${name}`).find((each) => each.$case === 'pod');
    return JSON.parse(String(sent?.value.pod));
  };
  const [gone, live] = [await place('gone'), await place('live')];
  await node.remove(node.run(gone, ['prepared\n'], { container: 'init' }));
  await node.remove(node.run(gone, ['one\n', 'two']));
  await node.remove(node.run(live, ['earlier\n']));
  await server.call('DELETE', `${pods}/gone?gracePeriodSeconds=0`);
  const get = async ({ accept = 'application/json', path, query = {} }: ApiRequest) => {
    const url = `${path}?${new URLSearchParams(given(query) as never)}`;
    const reply = await server.call('GET', url, undefined, { accept });
    if (reply.code >= 400) throw new ApiFailure(reply.code, reply.json.reason, reply.json.message);
    return reply;
  };
  const client = {
    namespace: 'default',
    withRetries: () => client,
    json: async (request: ApiRequest) => (await get(request)).json,
    open: async (request: ApiRequest) => Readable.from([Buffer.from((await get(request)).text)]),
  } as unknown as ApiClient;
  const printed: string[] = [];
  const line = (text: string) => void printed.push(`${text}\n`);
  const output = new Writable({ write: (bytes, _, done) => done(void printed.push(String(bytes))) });
  const terminal = { output, line, error: line, style: (_: string, text: string) => text } as never;
  const take = () => printed.splice(0).join('');
  return {
    server,
    node,
    state,
    live,
    lastLine: (containers: readonly object[], author: JsonClient = client) =>
      lastLineOf({ cache: server.cache, outbound, world }, author, {
        ...job,
        spec: { template: { spec: { containers } } },
      }),
    print: (target: string, options: LogsOptions) => logs(client, terminal, target, options).then(take),
    printService: (name: string) =>
      stackLogs({ client, terminal, world, stack: 'shop', namespace: 'default' }, [name], {}).then(take),
  };
}

test('berth logs prints each run of a workload once, also after the workload is deleted', async () => {
  const { live, node, print, printService, server } = await openCluster();
  expect(await print('job/nightly', {})).toBe('running\n');
  expect(await print('job/nightly', { since: 3600 })).toBe('one\ntwo\nearlier\nrunning\n');
  expect(await print('cronjob/report', { since: 3600, follow: true, tail: 1 })).toBe('two\nearlier\nrunning\n');
  expect(await print('gone', {})).toBe('one\ntwo');
  const revision = { selector: 'berth.dev/service=gone', allPods: true, allContainers: true };
  expect(await print('job/nightly', revision)).toBe('[pod/gone/init] prepared\n[pod/gone/c] one\n[pod/gone/c] two\n');
  expect(await printService('gone')).toBe('gone gone | prepared\ngone gone | one\ngone gone | two\n');
  node.run(live, [], { attempt: 1 });
  expect(await print('live', { since: 3600 })).toBe('earlier\nfrom the engine\n');
  await server.call('DELETE', `${jobs}/nightly?propagationPolicy=Background`);
  expect(await print('job/nightly', {})).toBe('one\ntwo\nearlier\nfrom the engine\n');
  await expect(print('job/other', { since: 3600 })).rejects.toThrow('"other" not found');
});

test.each([
  [{ agent: 'failing' }, /node n1 .* responded with 500\nrunning\n$/],
  [{ agent: 'silent' }, /node n1 .* within 5 s\nrunning\n$/],
])('with %j, berth logs says what is missing and prints the rest', async (change, expected) => {
  const { print, state } = await openCluster();
  Object.assign(state, change);
  expect(await print('job/nightly', { since: 3600 })).toMatch(expected);
});

test('ready nodes are asked before lost ones, which could use up the time for the list', async () => {
  const { print, server, state } = await openCluster();
  const node = (await server.call('POST', '/api/v1/nodes', { metadata: { name: 'n2' } })).json;
  await server.call('PUT', '/api/v1/nodes/n2/status', {
    ...node,
    status: { conditions: [{ type: 'Ready', status: 'True' }] },
  });
  await print('job/nightly', { since: 3600 });
  expect(state.asked.slice(0, 2)).toMatchObject([{ nodeName: 'n2' }, { nodeName: 'n1' }]);
});

const podsLog = { verbs: ['get'], apiGroups: [''], resources: ['pods/log'] };
test.each([
  [podsLog, [200, 200, 200, 404]],
  [{ ...podsLog, resourceNames: ['gone'] }, [403, 200, 200, 403]],
  [{ ...podsLog, resourceNames: ['live'] }, [403, 403, 403, 404]],
  [{ ...podsLog, resources: ['pods'] }, [403, 403, 403, 403]],
  [{ verbs: ['get'], nonResourceURLs: ['*'] }, [403, 403, 403, 403]],
])('the rule %j gives the rights of pods/log', async (rule, codes) => {
  const { server } = await openCluster(rule);
  const paths = [
    '/berth/v1/logs/default',
    '/berth/v1/logs/default/gone',
    `${pods}/gone/log?run=n1/id2`,
    `${pods}/live/log?run=n1/id2`,
  ];
  const replies = await Promise.all(
    paths.map((path) => server.call('GET', path, undefined, { authorization: 'Bearer guest' })),
  );
  expect(replies.map(({ code }) => code)).toEqual(codes);
});

test('the logs of an earlier namespace of the same name are neither listed nor read', async () => {
  const { live, node, server } = await openCluster();
  const metadata = { namespace: 'default', name: 'old', uid: 'old' };
  const id = node.run({ ...live, metadata, origin: { namespaceUid: 'earlier', owners: [] } }, ['secret\n']);
  await node.remove(id);
  expect((await server.call('GET', '/berth/v1/logs/default/old')).json).toEqual({
    items: [],
    omitted: 0,
    unreachable: [],
  });
  expect((await server.call('GET', `${pods}/old/log?run=n1/${id}`)).code).toBe(404);
});

test('the last line of a Job is masked, and read only for an author who may read logs', async () => {
  const { lastLine, live, node, server } = await openCluster();
  const secret = { metadata: { name: 'db' }, stringData: { URL: 'postgres://app:s3cr3t-word@db/app' } };
  await server.call('POST', '/api/v1/namespaces/default/secrets', secret);
  await node.remove(node.run(live, ['first\n', 'login with s3cr3t-word failed, token=abcd1234\n', '\n']));
  const containers = [{ name: 'c', envFrom: [{ secretRef: { name: 'db' } }] }];
  await expect.poll(() => lastLine(containers)).toBe('login with *** failed, token=***');
  const refused = { json: () => Promise.reject(new ApiFailure(403, 'Forbidden', 'no')) };
  expect(await lastLine(containers, refused)).toBeUndefined();
});
