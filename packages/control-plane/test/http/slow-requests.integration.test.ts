import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { FakeWorld } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { LocalNode } from '../../../../test/support/control-plane/local-node.ts';
import { openStreamHost } from '../streams/stream-host.ts';
import { openTlsServer, type TlsServer } from './tls-server.ts';

const objects = '/api/v1/namespaces/default';

/** Resolves when the server has begun to handle the request. */
async function upload({ address, admin, ca }: TlsServer, path: string) {
  const headers = { 'content-length': 4, 'content-type': 'application/json', expect: '100-continue' };
  const call = request({ ...address, ...admin, ca, path, method: 'POST', headers, agent: false });
  const answer = once(call, 'response') as Promise<[IncomingMessage]>;
  await once(call, 'continue');
  call.on('error', () => undefined).write('{ ');
  return { call, answer: answer.then(([message]) => message) };
}

test('a body that is incomplete after a minute is answered with 408', async () => {
  const time = new FakeWorld();
  await using server = await openTlsServer({ world: { ...realWorld, timers: time.timers } });
  const [slow, stalled] = [
    await upload(server, `${objects}/configmaps`),
    await upload(server, `${objects}/configmaps`),
  ];
  await time.advance(59_000);
  slow.call.end(' }');
  expect((await slow.answer).resume().statusCode).toBe(422);
  await time.advance(1_000);
  expect((await stalled.answer).resume().statusCode).toBe(408);
});

test('an upload through a proxy may take longer', async () => {
  const time = new FakeWorld();
  await using host = await openStreamHost({ world: { ...realWorld, timers: time.timers } });
  const site = createServer(async (asked, answer) => answer.end(await text(asked))).listen(0, '127.0.0.1');
  onTestFinished(() => void site.close());
  await once(site, 'listening');
  const arrived = once(site, 'request');
  const { answer, call } = await upload(
    host.server,
    `${objects}/pods/box:${(site.address() as AddressInfo).port}/proxy/`,
  );
  await arrived;
  await time.advance(600_000);
  call.end(' }');
  expect(await text(await answer)).toBe('{  }');
  // Node's own limit runs on the real clock.
  expect(host.server.server.app.server).toMatchObject({ requestTimeout: 0, headersTimeout: 60_000 });
});

test('an image upload may take longer, and reaches the agent under the path of its namespace', async () => {
  const time = new FakeWorld();
  // After a load, the server asks for the node's images.
  const agent = createServer(async (asked, answer) =>
    answer.end(asked.method === 'GET' ? '{"items":[]}' : await text(asked)),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void agent.close());
  await once(agent, 'listening');
  const { port } = agent.address() as AddressInfo;
  const node = new LocalNode();
  await using host = await openStreamHost({
    world: { ...realWorld, timers: time.timers },
    openStream: (name, _request, signal) => node.openStream(name, { kind: 'connect', podUid: '', port }, signal),
  });
  const arrived = once(agent, 'request') as Promise<[IncomingMessage]>;
  const path = '/apis/images.berth.dev/v1/namespaces/default/nodeimages/n1/load?name=a&uid=forged';
  const { answer, call } = await upload(host.server, path);
  expect((await arrived)[0].url).toMatch(/^\/images\/default\/load\?uid=[-0-9a-f]{36}&name=a&content=image$/);
  await time.advance(600_000);
  call.end(' }');
  expect((await answer).resume().statusCode).toBe(200);
});

test.each([false, true])('the URL and the headers may have 1 MiB together (HTTP/2 offered: %s)', async (http2) => {
  await using server = await openTlsServer({}, { http2 });
  const codeOf = async (bytes: number): Promise<number | undefined> => {
    const { address, admin, ca } = server;
    const half = 'x'.repeat(bytes / 2);
    const call = request({
      ...address,
      ...admin,
      ca,
      path: `${objects}/pods?a=${half}`,
      headers: { a: half },
      agent: false,
    });
    const [answer] = await once(call.end(), 'response');
    call.on('error', () => undefined);
    return answer.resume().statusCode;
  };
  expect(await codeOf(1_000_000)).toBe(200);
  expect(await codeOf(1_049_000)).toBe(431);
});

test("a server that offers HTTP/2 keeps an idle HTTP/1 connection longer than the 90 s of Go's clients", async () => {
  await using server = await openTlsServer({}, { http2: true });
  const { address, admin, ca } = server;
  const headers = { connection: 'keep-alive' };
  const call = request({ ...address, ...admin, ca, path: `${objects}/configmaps`, headers, agent: false }).end();
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  expect(response.resume().headers['keep-alive']).toBe('timeout=120');
});
