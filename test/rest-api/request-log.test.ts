import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { given, type PolicyRule, ruleAllows } from '@berth/api';
import type { RequestHistory, RequestList } from '@berth/api/requests';
import { FakeWorld } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { type ApiClient, ApiFailure, type ApiRequest } from '../../packages/cli/src/client/api-client.ts';
import { requestLogSettings } from '../../packages/cli/src/commands/network-proxies.ts';
import { type RequestFlags, showRequests } from '../../packages/cli/src/requests/request-commands.ts';
import { type RouteRequestFlags, showRouteRequests } from '../../packages/cli/src/requests/route-requests.ts';
import { refusingOutbound } from '../../packages/control-plane/src/http/outbound-port.ts';
import { openServer } from '../../packages/control-plane/test/http/server-fixture.ts';
import { serveRequests } from '../../packages/node-agent/src/request-log/request-endpoint.ts';
import { loggedNamespace, RecordingNode } from '../support/node-agent/recording-node.ts';

const base = '/berth/v1/requests/default';
const target = 'default/Ingress/web/web';
const readsLogs: PolicyRule = { verbs: ['get'], apiGroups: [''], resources: ['pods/log'] };

/** The nodes `n1` and `n2` serve the stack `shop` in the namespace `default`. The guest has the given rule. */
async function openCluster(rule: PolicyRule = { verbs: [] }) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const time = new FakeWorld();
  const ports = new Map<string, number>();
  const state = { n2: 'answers' as 'answers' | 'hangs' | object };
  const server = await openServer({
    world: { ...realWorld, timers: time.timers },
    authorize: async ({ user }, access) => ({ allowed: user !== 'guest' || ruleAllows(rule, access) }),
    outbound: {
      ...refusingOutbound,
      connectToTarget: async ({ route }, signal) =>
        connect({ host: '127.0.0.1', port: ports.get('nodeName' in route ? route.nodeName : '') ?? 0, signal }),
    },
  });
  stack.use(server);
  const { uid } = (await server.call('GET', '/api/v1/namespaces/default')).json.metadata;
  const nowMs = Math.floor(Date.now() / 1000) * 1000 - 600_000;
  const releases = [{ stack: 'shop', release: 3, beganMs: nowMs, hasServed: true }];
  const addNode = async (name: string): Promise<RecordingNode> => {
    const node = stack.use(
      new RecordingNode([loggedNamespace('default', { uid, stacks: { 'Ingress/web': 'shop' }, releases })]),
    );
    node.nowMs = nowMs;
    const agent = createServer((request, response) => {
      const answer = name === 'n2' ? state.n2 : 'answers';
      if (answer === 'hangs') void time.advance(5_000);
      else if (answer !== 'answers') response.end(JSON.stringify(answer));
      else
        void serveRequests({ answer: (asked) => node.ask({ namespaceUid: undefined, ...asked }) }, request, response);
    });
    await once(stack.use(agent).listen(0, '127.0.0.1'), 'listening');
    ports.set(name, (agent.address() as AddressInfo).port);
    await server.call('POST', '/api/v1/nodes', { metadata: { name } });
    return node;
  };
  const [n1, n2] = [await addNode('n1'), await addNode('n2')];
  const client = {
    namespace: 'default',
    withRetries: () => client,
    async json({ body, contentType = 'application/json', method = 'GET', path, query = {} }: ApiRequest) {
      const url = `${path}?${new URLSearchParams(given(query) as never)}`;
      const { code, json } = await server.call(
        method,
        url,
        body as object,
        body ? { 'content-type': contentType } : {},
      );
      if (code >= 400) throw new ApiFailure(code, json.reason, json.message, [], json.details?.kind);
      return json;
    },
  } as unknown as ApiClient;
  const printed: string[] = [];
  const line = (text: string) => void printed.push(text);
  const terminal = { line, error: line, style: (_: string, text: string) => text } as never;
  const run = async (command: Promise<number>) => ({ code: await command, lines: printed.splice(0) });
  const scope = { client, terminal, world: realWorld, namespace: 'default', stack: 'shop' };
  return {
    ...{ server, state, n1, n2, nowMs, client, terminal, scope, printed, run },
    print: (flags: RequestFlags = {}) => run(showRequests(scope, flags)),
    printRoute: (route: string | undefined, flags: RouteRequestFlags = {}) =>
      run(showRouteRequests(scope, route, flags)),
  };
}

const pathsIn = ({ lines }: { readonly lines: readonly string[] }): readonly string[] =>
  lines.flatMap((line) => (line.startsWith('{') ? JSON.parse(line).path : []));

test('the requests of all nodes come in order, in pages of any size and with every filter', async () => {
  const { client, n1, n2, nowMs, print, printRoute } = await openCluster();
  const all = Array.from({ length: 30 }, (_, at) => `/p/${at}`);
  for (const [at, path] of all.entries())
    (at % 3 === 0 ? n1 : n2).send({
      target,
      path,
      timeMs: nowMs + at * 1000,
      durationMs: at * 100,
      status: at === 7 ? 502 : 200,
    });
  n1.send({ target, path: '/caf%C3%A9', host: 'b.test', client: '2001:db8::1', timeMs: nowMs + 30_000, status: 404 });
  all.push('/caf%C3%A9');
  for (const limit of [1, 4, 31]) {
    const found: string[] = [];
    for (
      let list: Partial<RequestList> = { hasMore: true };
      list.hasMore;
      found.push(...(list.items ?? []).map(({ path }) => path))
    )
      list = await client.json<RequestList>({ path: `${base}/records`, query: { limit, after: list.next } });
    expect(found).toEqual(all);
  }
  const at = (seconds: number): string => new Date(nowMs + seconds * 1000).toISOString();
  const cases: readonly (readonly [RequestFlags, readonly string[]])[] = [
    [{ since: '1h' }, all],
    [{ since: '1m' }, []],
    [{ tail: 3 }, all.slice(-3)],
    [{ tail: 0 }, []],
    [{ since: at(2), until: at(4) }, ['/p/2', '/p/3']],
    [{ status: '5xx,404' }, ['/p/7', '/caf%C3%A9']],
    [{ path: '/p/*9' }, ['/p/9', '/p/19', '/p/29']],
    [{ path: '/p' }, []],
    [{ path: '/café' }, ['/caf%C3%A9']],
    [{ host: 'B.*' }, ['/caf%C3%A9']],
    [{ client: '2001:db8::/32' }, ['/caf%C3%A9']],
    [{ client: '198.51.100.7', slower: 2800 }, ['/p/28', '/p/29']],
  ];
  for (const [flags, wanted] of cases)
    expect(pathsIn(await print({ ...flags, output: 'json' })), JSON.stringify(flags)).toEqual(wanted);
  expect(pathsIn(await printRoute('ingress/web', { output: 'json' }))).toEqual(all);
  expect((await print({ status: '502' })).lines.map((line) => line.slice(22))).toEqual([
    'CLIENT         STATUS   DURATION   SIZE     RELEASE   ANSWERED BY   REQUEST',
    '198.51.100.7   502      700ms      1000 B   3         web-1         GET shop.test/p/7',
  ]);
});

test('the command names the dates and the namespace that it has assumed', async () => {
  const { client, print, run, terminal } = await openCluster();
  const [since, until] = [new Date(2026, 2, 4, 23).toISOString(), new Date(2026, 2, 4, 1).toISOString()];
  await expect(print({ since, until })).rejects.toThrow(
    '--since "2026-03-04 23:00:00" is not before --until "2026-03-04 01:00:00"',
  );
  expect((await run(showRouteRequests({ client, terminal, world: realWorld }, undefined, {}))).lines).toEqual([
    'No request was found.',
    'Only the namespace default was searched; -n selects another.',
  ]);
});

test('a follower gets each new request once, also from a node that was away', async () => {
  const { n1, n2, printed, scope, state } = await openCluster();
  const send = (node: RecordingNode, path: string) => node.send({ target, path, timeMs: Date.now() });
  n1.send({ target, path: '/old' }, { target, path: '/last' });
  n2.send({ target, path: '/long-ago' });
  state.n2 = 'hangs';
  const steps = [
    () => [send(n1, '/a'), send(n2, '/b')],
    () => Object.assign(state, { n2: 'answers' }),
    () => send(n2, '/c'),
    () => undefined,
  ];
  const sleep = async (): Promise<void> => void (steps.shift() ?? expect.unreachable)('interrupted' as never);
  const world = { ...realWorld, timers: { ...realWorld.timers, sleep } };
  await expect(showRequests({ ...scope, world }, { follow: true, tail: 1, output: 'json' })).rejects.toThrow(
    'interrupted',
  );
  expect(pathsIn({ lines: printed })).toEqual(['/last', '/a', '/b', '/c']);
  expect(printed.filter((line) => line.startsWith('Warning'))).toHaveLength(1);
});

test('a summary, the history and the usual pages add up the nodes', async () => {
  const { client, n1, n2, nowMs, print } = await openCluster();
  for (const node of [n1, n2]) {
    node.send({ target, path: '/app.js' }, { target, path: '/app.js' }, { target }, { target });
    node.send({ target, path: '/orders/1', method: 'POST', status: 500, durationMs: 2048, client: '192.0.2.1' });
  }
  n2.send({ target, path: '/orders/2', method: 'POST', status: 503, reason: 'no-replica', timeMs: nowMs + 120_000 });
  const { lines } = await print({ summary: true });
  expect(lines.join('\n').replace(/\d{4}-\d\d-\d\d \S+/, 'YYYY-MM-DD hh:mm:ss')).toMatchInlineSnapshot(`
    "11 requests in the last 24h, of which 3 failed with 5xx (27 %). Half had their response within 10ms, and 95 % within 2.0s.

    RELEASE   BEGAN                 REQUESTS   4XX   5XX   P50    P95    P99
    3         YYYY-MM-DD hh:mm:ss   11         0     3     10ms   2.0s   2.0s

    REQUESTS   4XX   5XX   P50    P95    P99    PATH
    3          0     3     2.0s   2.0s   2.0s   POST shop.test/orders/*
    4          0     0     10ms   10ms   10ms   GET shop.test/app.js
    4          0     0     10ms   10ms   10ms   GET shop.test/

    REQUESTS   ANSWERED BY THE PROXY
    1          no-replica              The service has no ready replica.

    REQUESTS   4XX   5XX   SIZE      CLIENT
    9          0     1     8.8 KiB   198.51.100.7
    2          0     2     2.0 KiB   192.0.2.1"
  `);
  const history = await client.json<RequestHistory>({ path: `${base}/history`, query: { stack: 'shop', since: '1h' } });
  const busy = history.steps.flatMap(({ errors, requests }, at) =>
    requests ? [[history.startMs + at * history.stepMs, requests, errors]] : [],
  );
  const minute = nowMs - (nowMs % 60_000);
  expect(busy).toEqual([
    [minute, 10, 2],
    [minute + 120_000, 1, 1],
  ]);
  expect(history.releases).toMatchObject([{ release: 3 }]);
  expect(await client.json({ path: `${base}/history` })).toMatchObject({ stepMs: 1_800_000, steps: { length: 337 } });
  expect((await print({ pages: true })).lines).toEqual([
    'WEIGHT   TYPE    SERVICE   PAGE',
    '4        page    web       shop.test/',
    '4        asset   web       shop.test/app.js',
  ]);
});

test('the command says what is missing, and a node cannot write to the terminal', async () => {
  const { n1, print, server, state } = await openCluster();
  n1.lineNumber = 5;
  n1.send({ target });
  n1.record();
  const warnings = async () => {
    const { code, lines } = await print();
    return [code, ...lines.slice(2)];
  };
  const lost = expect.stringMatching(
    /^Warning: Node n1 has lost at least 5 records of this or other sites, last at 20/,
  );
  const missing = (reason: string) => `Warning: The requests through node n2 are missing: ${reason}.`;
  expect(await warnings()).toEqual([0, lost]);
  state.n2 = 'hangs';
  expect(await warnings()).toEqual([1, missing('its agent did not respond within 5 s'), lost]);
  state.n2 = { fault: 'cannot record requests: ENOSPC\u001b[2J' };
  expect(await warnings()).toEqual([1, missing('it cannot record requests: ENOSPC?[2J'), lost]);
  const [record] = await n1.records({
    namespaceUid: (await server.call('GET', '/api/v1/namespaces/default')).json.metadata.uid,
  });
  state.n2 = { records: [{ ...record, path: '/\u001b[31m\u202e\n' }] };
  expect((await print()).lines[2]).toMatch(/ GET shop\.test\/%1B\[31m%3F%0A$/);
});

test('the settings are in the default Entrance, and a log that is off says so', async () => {
  const { client, print, run, server, terminal } = await openCluster();
  const set = async (change: Parameters<typeof requestLogSettings>[2]) =>
    (await run(requestLogSettings(client, terminal, change))).lines.slice(0, 2).join(', ');
  const entrances = '/apis/berth.dev/v1/entrances';
  expect(await set({ state: 'on' })).toBe('request log: on, client addresses: full');
  await set({ clients: 'short' });
  await set({ state: 'off' });
  expect(await set({})).toBe('request log: off, client addresses: short');
  expect((await print()).lines[0]).toContain('The request log is off');
  await set({ state: 'on', clients: 'full' });
  expect((await server.call('GET', `${entrances}/default`)).json.spec ?? {}).toEqual({});
  const other = await server.call('POST', entrances, {
    metadata: { name: 'b' },
    spec: { requestLog: { disabled: true } },
  });
  expect(other.json.message).toContain('set the field in the Entrance "default"');
});

test.each([
  ['records?status=6xx', 'status: expected statuses or classes'],
  ['records?client=me', 'client: expected an address'],
  ['records?host=https://shop.test', 'host: expected a name without a scheme'],
  ['records?host=shop.test:443', 'host: expected a name without a scheme'],
  ['records?path=cart', 'path: expected a path'],
  ['summary?since=yesterday', 'since: expected a time'],
  ['summary?since=1h&until=2h', 'since: expected a time before until'],
  ['records?limit=5001', 'limit: expected 0 to 5000'],
  ['records?after=x', 'after: expected the field next'],
  ['records?stack=../x', 'stack: expected the name'],
  ['history?status=500', 'status: only records and summaries'],
])('%s is refused', async (query, message) => {
  const { code, json } = await (await openCluster()).server.call('GET', `${base}/${query}`);
  expect([code, json.message]).toEqual([400, expect.stringContaining(message)]);
});

test.each([
  ['pods/log', readsLogs, 200],
  ['the log of one pod', { ...readsLogs, resourceNames: ['web'] }, 403],
  ['pods', { ...readsLogs, resources: ['pods'] }, 403],
  ['only the path', { verbs: ['get'], nonResourceURLs: ['/berth/v1/requests/*'] }, 403],
])('a user with %s may or may not read the requests', async (_title, rule, code) => {
  const { server } = await openCluster(rule);
  const codeOf = async (path: string) =>
    (await server.call('GET', path, undefined, { authorization: 'Bearer guest' })).code;
  for (const view of ['records', 'summary', 'history', 'pages'])
    expect(await codeOf(`${base}/${view}`), view).toBe(code);
  expect(await codeOf('/berth/v1/unrouted-requests/records')).toBe(403);
});
