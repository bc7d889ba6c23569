import { decodeProtobufBody, resources, scaleMessage, statusMessage } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bodyBounds } from '../../src/http/json-text.ts';
import { openServer, type ServerFixture } from './server-fixture.ts';

const protobuf = 'application/vnd.kubernetes.protobuf';
const path = '/api/v1/namespaces/default/replicationcontrollers';
let server: ServerFixture;
beforeAll(async () => {
  server = await openServer();
  const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i' }] } };
  await server.call('POST', path, { metadata: { name: 'r' }, spec: { replicas: 3, template } });
});
afterAll(() => server[Symbol.asyncDispose]());

const ask = (url: string, accept = protobuf, method: 'GET' | 'DELETE' = 'GET') =>
  server.app.inject({ method, url, headers: { accept, authorization: 'Bearer admin' } });
const { message } = resources.replicationControllers;

test('a client that accepts only protobuf gets objects, scales and statuses in it', async () => {
  const { headers, rawPayload } = await ask(`${path}/r`);
  expect(headers['content-type']).toBe(protobuf);
  expect(decodeProtobufBody(message, rawPayload, bodyBounds)).toEqual((await server.call('GET', `${path}/r`)).json);
  expect(decodeProtobufBody(scaleMessage, (await ask(`${path}/r/scale`)).rawPayload, bodyBounds)).toMatchObject({
    kind: 'Scale',
    spec: { replicas: 3 },
  });
  const deleted = await ask(`${path}/r?dryRun=All&propagationPolicy=Background`, protobuf, 'DELETE');
  expect(decodeProtobufBody(statusMessage, deleted.rawPayload, bodyBounds)).toMatchObject({ status: 'Success' });
});

test('lists and watches carry the same bytes of an object', async () => {
  const { rawPayload: object } = await ask(`${path}/r`);
  const list = await ask(path);
  expect(list.rawPayload.includes('ReplicationControllerList')).toBe(true);
  expect(list.rawPayload.subarray(-200)).toEqual(object.subarray(-200));
  const { headers, rawPayload: frame } = await ask(`${path}?watch=true&timeoutSeconds=1`);
  expect(headers['content-type']).toBe(`${protobuf};stream=watch`);
  expect(frame.readUInt32BE()).toBe(frame.length - 4);
  expect(frame.subarray(4, 11).toString()).toBe('\x0a\x05ADDED');
  expect(frame.subarray(-object.length)).toEqual(object);
});

test('a client that also accepts JSON gets JSON, and a kind without protobuf is not acceptable', async () => {
  expect((await ask(`${path}/r`, `${protobuf}, application/json`)).headers['content-type']).toBe('application/json');
  expect((await ask('/apis/apiextensions.k8s.io/v1/customresourcedefinitions')).statusCode).toBe(406);
});

test('a write whose response format is not acceptable changes nothing', async () => {
  expect((await ask(`${path}/r?propagationPolicy=Background`, 'text/html', 'DELETE')).statusCode).toBe(406);
  expect((await server.call('GET', `${path}/r`)).code).toBe(200);
});
