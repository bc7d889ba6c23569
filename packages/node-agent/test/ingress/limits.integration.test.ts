// Requires: haproxy

import { once } from 'node:events';
import { connect } from 'node:http2';
import { parseBuild } from '@berth/proxy';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Entries,
  filtered,
  filteredInBlog,
  ProxyLab,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { HostCommands } from '../../src/host/host-commands.ts';

const { version } = parseBuild(await new HostCommands(undefined).run('haproxy', ['-vv']));
/** Version 2.4 applies only a limit that fits into its buffer, as the manual says. */
const limits = version.major === 2 && version.minor === 4 ? [1024] : [1024, 1_000_000];

let lab: ProxyLab;
let entries: Entries;
/** The lengths of the complete bodies that the pod has received. */
const received: number[] = [];

beforeAll(async () => {
  // Each further thread loads the filter itself.
  lab = await ProxyLab.open(undefined, 8);
  entries = {
    ...(await lab.service('a')),
    ...(await lab.service('upload', (request, response) => {
      const { url, headers } = request;
      let length = 0;
      request.on('data', (part: Buffer) => (length += part.length));
      request.on('end', () => {
        received.push(length);
        response.end(JSON.stringify({ url, headers }));
      });
    })),
    ...filtered('rate.test', { type: 'rateLimit', requests: 1, periodMs: 3_600_000, burst: 3 }),
  };
  for (const bodyBytesMax of limits)
    Object.assign(
      entries,
      site(
        `${bodyBytesMax}.test`,
        route('upload', { filters: [{ type: 'bodyLimit', bytesMax: bodyBytesMax }], keepPath: true }),
      ),
    );
  await lab.serve(entries);
  expect(lab.warnings).toEqual([]);
});

afterAll(() => lab[Symbol.asyncDispose]());

function chunked(limit: number, length: number, path = '/', headers = {}) {
  const options = {
    method: 'POST',
    headers: { 'transfer-encoding': 'chunked', ...headers },
    localAddress: '127.0.0.2',
  };
  return lab.get(`${limit}.test`, path, { ...options, body: 'a'.repeat(length) });
}

async function streamed(limit: number, length: number, method = 'POST'): Promise<number> {
  const session = connect(`http://127.0.0.1:${lab.httpPort}`);
  try {
    const stream = session.request({ ':authority': `${limit}.test`, ':method': method }, { endStream: length === 0 });
    if (length > 0) stream.end('a'.repeat(length));
    const [headers] = await once(stream, 'response');
    return headers[':status'];
  } finally {
    session.destroy();
  }
}

test.each(limits)('a body without a declared length may have %i bytes, and no more', async (limit) => {
  received.length = 0;
  expect([(await chunked(limit, limit)).status, (await chunked(limit, limit + 1)).status]).toEqual([200, 413]);
  expect([await streamed(limit, limit), await streamed(limit, limit + 1)]).toEqual([200, 413]);
  expect(received).toEqual([limit, limit]);
});

test.each(limits.slice(1))('a body that is cut at %i bytes never reaches the pod as a complete one', async (limit) => {
  received.length = 0;
  // The pod's connection may close before or after the proxy has ended the request.
  for (let round = 0; round < 20; round += 1)
    expect([(await chunked(limit, limit + 1)).status, await streamed(limit, limit + 1)]).toEqual([413, 413]);
  expect(received).toEqual([]);
});

test.each(limits.slice(1))('no header or method lifts the limit of %i bytes', async (limit) => {
  const headers = { 'content-type': 'application/grpc', 'x-berth-body-max': `${2 * limit}` };
  expect((await chunked(limit, limit + 1, '/', headers)).status).toBe(413);
  expect([await streamed(limit, 0, 'GET'), await streamed(limit, limit + 1, 'GET')]).toEqual([200, 411]);
});

test('the pod receives a chunked request with its path and its client', async () => {
  const { url, headers } = JSON.parse((await chunked(1024, 1, '/a//%62?c')).body);
  expect([url, headers['x-forwarded-for'], headers['host']]).toEqual(['/a//%62?c', '127.0.0.2', '1024.test']);
  expect(Object.keys(headers).filter((name) => name.startsWith('x-berth'))).toEqual([]);
});

test("another namespace's route changes reset no rate limit", async () => {
  const statuses = [];
  const workers = new Set<number>();
  for (const round of [0, 1, 2]) {
    for (const _ of [0, 1]) statuses.push((await lab.get('rate.test', '/')).status);
    workers.add((await lab.haproxy.worker()).pid);
    await lab.serve({ ...entries, ...filteredInBlog(`blog-${round}.test`) });
  }
  expect([workers.size, ...statuses]).toEqual([3, 200, 200, 200, 429, 429, 429]);
});
