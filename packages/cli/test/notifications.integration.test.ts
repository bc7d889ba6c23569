import { once } from 'node:events';
import { createServer as createPlainServer } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { FakeWorld, freePort, until } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../../../test/support/control-plane/running-server.ts';
import { startReceiver } from '../../../test/support/control-plane/test-receiver.ts';
import { receiverClient } from '../../control-plane/src/notifications/receiver-client.ts';
import {
  type NotificationFlags,
  removeNotifications,
  setNotifications,
  showNotifications,
  testNotifications,
} from '../src/commands/notifications.ts';
import { type ClusterFixture, openCluster, recordingTerminal, serverTls } from './cluster-fixture.ts';

let cluster: ClusterFixture;
beforeAll(async () => {
  cluster = await openCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const terminal = recordingTerminal();
const set = (url: string | undefined, flags: NotificationFlags = {}, input = '') =>
  setNotifications(cluster.client, terminal, url, flags, Readable.from([Buffer.from(input)]));

test('the server sends a test message in each format, to a URL from an argument, a file or standard input', async () => {
  using receiver = await startReceiver();
  await set(`${receiver.url.replace('//', '//jane:p%40ss@')}/a?b=c`);
  await set('-', { format: 'slack' }, `${receiver.url}/input\n`);
  await set(undefined, { format: 'alertmanager', urlFile: await cluster.file('url', `${receiver.url}/file\n`) });
  expect(receiver.requests).toMatchObject([
    { url: '/a?b=c', method: 'POST', headers: { authorization: `Basic ${btoa('jane:p@ss')}` } },
    { url: '/input', body: expect.stringMatching(/^{"text":"Berth cluster \S+: test message/) },
    { url: '/file', headers: { 'content-type': 'application/json' }, body: expect.stringContaining('TestMessage') },
  ]);
});

test('the leader calls the heartbeat URL, and neither the output nor the export for a fork has the URLs', async () => {
  using receiver = await startReceiver();
  const url = `${receiver.url}/private`;
  await set(url, { heartbeat: url });
  await until(() => receiver.requests.filter(({ method }) => method === 'GET').length === 2);
  await showNotifications(cluster.client, terminal);
  const { body } = await (await ApiClient.admin(cluster.server)).get('/berth/v1/export?withSecrets=kube-system');
  const seen = JSON.stringify([terminal.take(), body]);
  for (const part of ['Heartbeat: on', 'secrets/kube-system/berth-notifications']) expect(seen).toContain(part);
  for (const part of [url, btoa(url)]) expect(seen).not.toContain(part);
  await removeNotifications(cluster.client, terminal);
  await expect(testNotifications(cluster.client, terminal)).rejects.toThrow('Notifications are off');
});

test('errors give the cause without the URL, and a redirect is not followed', async () => {
  using receiver = await startReceiver();
  receiver.status = 307;
  await using untrusted = createServer(await serverTls());
  await once(untrusted.listen(0, '127.0.0.1'), 'listening');
  const url = `${receiver.url}/private`;
  for (const [given, flags, expected] of [
    [url, {}, 'status 307; redirects are not followed'],
    [`http://127.0.0.1:${await freePort()}/private`, {}, 'ECONNREFUSED'],
    [`https://127.0.0.1:${(untrusted.address() as AddressInfo).port}/private`, {}, /CERT|SIGNATURE/],
    ['private', {}, 'the URL is not valid'],
    [`${url}\nsecond`, {}, 'the URL is not valid'],
    [url, { heartbeat: '' }, '--heartbeat is empty'],
    [undefined, { urlFile: url }, '--url-file cannot be read'],
    [url, { urlFile: 'file' }, 'expected one of them'],
    [undefined, {}, 'the URL is missing'],
  ] as const) {
    const error = await set(given, flags).catch(String);
    expect(error).toMatch(expected);
    expect(error).not.toMatch(/private|127/);
  }
  expect(receiver.requests).toHaveLength(1);
});

test('a call to a receiver that does not respond times out', async () => {
  using receiver = await startReceiver();
  receiver.status = 0;
  const world = new FakeWorld();
  const called = receiverClient(world.timers)(receiver.url).catch(String);
  await until(() => receiver.requests.length === 1);
  await world.advance(10_000);
  expect(await called).toContain('did not respond within 10 s');
});

test("the error for Discord's plain webhook names its other form", async () => {
  using receiver = await startReceiver();
  receiver.status = 400;
  await expect(set(`${receiver.url}/api/webhooks/1/a`, {})).rejects.toThrow('append /slack');
});

test('a heartbeat URL that Healthchecks.io does not know fails the test', async () => {
  using receiver = await startReceiver();
  await using checks = createPlainServer((_request, response) => response.end('OK (not found)'));
  await once(checks.listen(0, '127.0.0.1'), 'listening');
  const heartbeat = `http://127.0.0.1:${(checks.address() as AddressInfo).port}/typo`;
  await expect(set(receiver.url, { heartbeat })).rejects.toThrow('has no check with this URL');
});
