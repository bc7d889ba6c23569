import { resources } from '@berth/api';
import { realWorld, type World } from '@berth/world';
import { expect, test } from 'vitest';
import { readBodyText, type TextFormat } from '../../src/http/body-text.ts';
import { LargeBodies } from '../../src/rest/bodies/large-bodies.ts';
import { generateBody } from './generated-bodies.ts';
import { openServer } from './server-fixture.ts';

const seeds = Array.from({ length: 16 }, (_, index) => index + 1);

test('a large body is decoded in the worker thread with the same result as on the main thread', async () => {
  await using bodies = new LargeBodies(realWorld.timers);
  for (const seed of seeds) {
    const { bytes, contentType, shape } = generateBody(seed);
    if (contentType === 'application/vnd.kubernetes.protobuf') continue;
    const format: TextFormat = contentType === 'application/json' ? 'json' : 'yaml';
    const given = new Uint8Array(bytes);
    const reading = bodies.read(format, given);
    expect(given.byteLength, 'the bytes have left this thread').toBe(0);
    const outcome = await reading.then(
      ({ text }) => text,
      (error: Error) => error.message,
    );
    let wanted: unknown;
    try {
      wanted = readBodyText(format, bytes);
    } catch (error) {
      wanted = (error as Error).message;
    }
    expect(outcome, `seed ${seed}, ${shape}`).toEqual(wanted);
  }
});

test.each<TextFormat>(['json', 'yaml'])('a %s map may have 30,000 keys, a list more elements', (format) => {
  const keys = (count: number): Buffer =>
    Buffer.from(`{${Array.from({ length: count }, (_, key) => `"${key}": [0, 0]`).join(', ')}}`);
  expect(readBodyText(format, keys(30_000))).not.toHaveProperty('repeatedKeys');
  expect(() => readBodyText(format, keys(30_001))).toThrow('more than 30000 keys in one map');
  expect(readBodyText(format, Buffer.from(`[${'0, '.repeat(50_000)}0]`)).json).toContain('0');
});

test('bodies of the maximum size are stored or rejected, and the server keeps working', async () => {
  await using server = await openServer();
  for (const seed of seeds) {
    const { bytes, contentType, path, shape } = generateBody(seed);
    const { code } = await server.call('POST', path, bytes, { 'content-type': contentType });
    expect([201, 400, 413, 422], `seed ${seed}, ${shape}`).toContain(code);
  }
  expect((await server.call('GET', '/livez')).code).toBe(200);
});

test('other requests run between the steps of a large write, and a small write does not wait', async () => {
  let turns = 0;
  const timers: World['timers'] = {
    ...realWorld.timers,
    sleep: (delayMs, signal) => {
      turns++;
      return realWorld.timers.sleep(delayMs, signal);
    },
  };
  await using server = await openServer({ world: { ...realWorld, timers } });
  const write = async (method: string, name: string, length: number): Promise<number> => {
    const before = turns;
    const url = `/api/v1/namespaces/default/${resources.configMaps.plural}${method === 'POST' ? '' : `/${name}`}`;
    const body = { metadata: { name }, data: { k: 'x'.repeat(length) } };
    expect((await server.call(method, url, body)).code).toBeLessThan(300);
    return turns - before;
  };
  expect(await write('POST', 'small', 10)).toBe(0);
  expect(await write('PUT', 'small', 20)).toBe(0);
  expect(await write('POST', 'large', 500_000)).toBeGreaterThanOrEqual(3);
  expect(await write('PUT', 'large', 500_001)).toBeGreaterThanOrEqual(3);
});

test('an object that defaulting makes too large is rejected, also in a dry run', async () => {
  await using server = await openServer();
  const containers = Array.from({ length: 4_000 }, (_, at) => ({ name: `c${at}`, image: 'x'.repeat(320) }));
  const rejection = await server.call('POST', '/api/v1/namespaces/default/pods?dryRun=All', {
    metadata: { name: 'a' },
    spec: { containers },
  });
  expect([rejection.code, rejection.json.reason]).toEqual([413, 'RequestEntityTooLarge']);
});

test('a response larger than one chunk arrives complete, with its length', async () => {
  await using server = await openServer();
  const data = { k: 'äöü'.repeat(150_000) };
  const path = '/api/v1/namespaces/default/configmaps';
  await server.call('POST', path, { metadata: { name: 'a' }, data });
  const { headers, json, text } = await server.call('GET', `${path}/a`);
  expect(json.data).toEqual(data);
  expect(headers['content-length']).toBe(String(Buffer.byteLength(text)));
});
