import { once } from 'node:events';
import { type ClientRequest, type IncomingMessage, request } from 'node:http';
import { expect, test } from 'vitest';
import { addNode, admin, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { placementRoutes } from '../../src/rest/placement-routes.ts';
import type { ApiServerOptions } from '../../src/rest/server-options.ts';
import type { PlacementQuestions } from '../../src/scheduling/placement-questions.ts';
import { openServer } from '../http/server-fixture.ts';

const configMaps = '/api/v1/namespaces/default/configmaps';

/** A listening server with small limits. Every bearer token is the name of a user who may do everything; `admin` is exempt. */
async function openShared(options: Partial<ApiServerOptions>) {
  const server = await openServer({
    authenticate: async ({ authorization = '' }) => {
      const user = authorization.replace('Bearer ', '');
      return { user, groups: user === 'admin' ? ['system:masters'] : ['system:authenticated'] };
    },
    authorize: async () => ({ allowed: true }),
    ...options,
  });
  const address = await server.listen('127.0.0.1', 0);
  const opened: ClientRequest[] = [];
  const begin = (user: string, path: string, method = 'GET', headers = {}): ClientRequest => {
    const call = request({
      ...address,
      path,
      method,
      agent: false,
      headers: { authorization: `Bearer ${user}`, ...headers },
    });
    opened.push(call.on('error', () => undefined));
    return call;
  };
  return {
    server,
    begin,
    /** Resolves with the response, whose body is not read. */
    open: async (user: string, path: string) =>
      ((await once(begin(user, path).end(), 'response')) as [IncomingMessage])[0],
    metric: async (line: RegExp): Promise<number> => Number(line.exec(await server.metrics.metrics())?.[1] ?? 0),
    async [Symbol.asyncDispose]() {
      for (const call of opened) call.destroy();
      await server[Symbol.asyncDispose]();
    },
  };
}

async function codesOf(count: number, open: (index: number) => Promise<IncomingMessage>): Promise<readonly number[]> {
  const codes: number[] = [];
  for (let index = 0; index < count; index += 1) codes.push((await open(index)).statusCode ?? 0);
  return codes;
}

test('the service accounts of a namespace get half of the watches, and others the rest', async () => {
  await using shared = await openShared({ limits: { longRunningRequests: 4 } });
  const watch = (user: string) => shared.open(user, `${configMaps}?watch=true`);
  const first = await watch('system:serviceaccount:a:first');
  expect(first.headers).toHaveProperty('x-kubernetes-pf-flowschema-uid');
  expect(await codesOf(2, (index) => watch(`system:serviceaccount:a:n${index}`))).toEqual([200, 429]);
  expect(await codesOf(1, () => watch('ann'))).toEqual([200]);
  expect(await codesOf(5, () => watch('admin'))).toEqual([200, 200, 200, 200, 429]);
  first.destroy();
  await expect.poll(async () => (await watch('system:serviceaccount:a:next')).statusCode).toBe(200);
});

test('a user gets half of the streams to one node', async () => {
  await using shared = await openShared({
    openTunnel: async (_node, _request, signal) =>
      (async function* () {
        yield Buffer.from('line');
        await once(signal, 'abort');
      })(),
  });
  const { registry, store } = shared.server;
  const status = store.status();
  // With 300 servers, each may open 3 streams to a node.
  store.status = () => ({ ...status, members: Array(300).fill(status.members[0]) });
  for (const node of ['n1', 'n2']) {
    await addNode(registry, node);
    const { metadata } = await registry.create('pods', 'default', pod(`on-${node}`), admin);
    await registry.bind('default', `on-${node}`, metadata.uid, node, admin);
  }
  const follow = (user: string, node: string) =>
    shared.open(user, `/api/v1/namespaces/default/pods/on-${node}/log?follow=true`);
  const first = await follow('mallory', 'n1');
  expect(await codesOf(2, () => follow('mallory', 'n1'))).toEqual([200, 429]);
  const others = [await follow('mallory', 'n2'), await follow('ann', 'n1'), await follow('admin', 'n1')];
  expect(others.map(({ statusCode }) => statusCode)).toEqual([200, 200, 200]);
  for (const each of [first, ...others]) each.destroy();
  await expect.poll(async () => (await follow('mallory', 'n1')).statusCode).toBe(200);
});

test('large bodies wait for memory, in a separate queue for each user', async () => {
  await using shared = await openShared({ limits: { bodyBytesInFlight: 800_000 } });
  const body = (name: string) => JSON.stringify({ metadata: { name }, data: { text: 'x'.repeat(200_000) } });
  const begin = (user: string, name: string) =>
    shared.begin(user, configMaps, 'POST', { 'content-length': body(name).length, 'content-type': 'application/json' });
  const codeOf = async (call: ClientRequest) =>
    ((await once(call, 'response')) as [IncomingMessage])[0].resume().statusCode;
  const inFlight = () => shared.metric(/^berth_api_bytes_in_flight\{direction="bodies"\} (\d+)/m);
  const unfinished = ['a', 'b'].map((name) => begin('mallory', name));
  for (const call of unfinished) call.write('{');
  await expect.poll(inFlight).toBe(400_000);
  const waiting = codeOf(begin('mallory', 'c').end(body('c')));
  await expect
    .poll(() => shared.metric(/^apiserver_current_inflight_requests\{request_kind="mutating"\} (\d+)/m))
    .toBe(3);
  expect(await codeOf(begin('ann', 'd').end(body('d')))).toBe(201);
  expect((await shared.server.call('GET', `${configMaps}/c`)).code).toBe(404);
  for (const call of unfinished) call.destroy();
  expect(await waiting).toBe(201);
  await expect.poll(inFlight).toBe(0);
});

test('large lists wait until earlier ones are read, also for an administrator', async () => {
  await using shared = await openShared({ limits: { responseBytesInFlight: 40_000_000 } });
  for (let index = 0; index < 12; index += 1)
    await shared.server.call('POST', configMaps, {
      metadata: { name: `c${index}` },
      data: { text: 'x'.repeat(1_000_000) },
    });
  const unread = [await shared.open('admin', configMaps), await shared.open('admin', configMaps)];
  let isAnswered = false;
  const third = shared.open('admin', configMaps).finally(() => {
    isAnswered = true;
  });
  await expect
    .poll(() => shared.metric(/^apiserver_current_inflight_requests\{request_kind="readOnly"\} (\d+)/m))
    .toBe(3);
  expect((await shared.open('ann', configMaps)).statusCode).toBe(200);
  expect(isAnswered).toBe(false);
  unread[0]?.resume();
  expect((await third).statusCode).toBe(200);
});

test('a request keeps its seat until it is done, even if its client has disconnected', async () => {
  await using shared = await openShared({});
  const { store } = shared.server;
  const [reached, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const { txn } = store;
  store.txn = async (write) => {
    reached.resolve();
    await gate.promise;
    return await txn.call(store, write);
  };
  const executing = () =>
    shared.metric(/^apiserver_flowcontrol_current_executing_requests\{flow_schema="global-default".*\} (\d+)/m);
  const call = shared
    .begin('ann', configMaps, 'POST', { 'content-type': 'application/json' })
    .end('{"metadata":{"name":"a"}}');
  await reached.promise;
  call.destroy();
  await expect.poll(() => shared.metric(/^apiserver_request_total\{verb="POST".*\} (\d+)/m)).toBe(1);
  expect(await executing()).toBe(1);
  gate.resolve();
  await expect.poll(executing).toBe(0);
});

test('a user can have at most four pending explanations', async () => {
  const computed = Promise.withResolvers<undefined>();
  let asked = 0;
  const explain = () => {
    asked += 1;
    return computed.promise;
  };
  const questions = { explain } as Partial<PlacementQuestions> as PlacementQuestions;
  await using shared = await openShared({
    extend: { guarded: (app, parts) => placementRoutes(app, parts, questions) },
  });
  const ask = async (user: string) => (await shared.open(user, '/berth/v1/explain/default/web')).statusCode;
  const waiting = Array.from({ length: 4 }, () => ask('mallory'));
  await expect.poll(() => asked).toBe(4);
  const further = [ask('mallory'), ask('ann')];
  await expect.poll(() => asked).toBeGreaterThan(4);
  await expect.poll(() => shared.metric(/^berth_api_share_rejections_total\{limit="explanations"\} (\d+)/m)).toBe(1);
  computed.resolve(undefined);
  expect(await Promise.all([...waiting, ...further])).toEqual([404, 404, 404, 404, 429, 404]);
});
