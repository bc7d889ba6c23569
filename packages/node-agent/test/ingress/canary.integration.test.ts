// Requires: haproxy

import { once } from 'node:events';
import { Agent, createServer, type RequestOptions, request } from 'node:http';
import type { ProxyRoute } from '@berth/api';
import { sumOfRequests } from '@berth/api/rollout';
import { expect, test } from 'vitest';
import {
  type Entries,
  echoing,
  endpoints,
  ProxyLab,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { nothingMeasured } from '../../src/network/endpoint-choice.ts';

const sticky = route('web', { affinity: { type: 'cookie', name: 'pod' } });
const hashed = route('web', { affinity: { type: 'hash', key: '$request_uri' } });

/** Two stable pods and a canary. The result serves them as the servers would send them for a share. */
async function openCanary(lab: ProxyLab, served: ProxyRoute = route('web'), more: Entries = {}) {
  const names = ['stable', 'stable', 'canary'];
  const entry = endpoints('web', await Promise.all(names.map((name) => lab.listen(createServer(echoing(name))))));
  const pods = entry.endpoints.map((each, at) => ({
    ...each,
    group: 'web',
    nodeName: names[at] ?? '',
    revision: names[at] ?? '',
  }));
  return (share: number | undefined, preview?: string): Promise<void> => {
    const canary = pods
      .slice(2)
      .map((each) => ({ ...each, ...(share !== undefined && { share }), ...(preview && { preview }) }));
    const web = {
      ...entry,
      endpoints: [...pods.slice(0, 2), ...(share === 0 ? [] : canary)],
      ...(preview && { previews: canary.flatMap((each) => [{ ...each, pod: 'p'.repeat(253) }, each]) }),
    };
    return lab.serve({ ...site('shop.test', served), ...more, web });
  };
}

/** Rejects if a request fails. */
async function atCanary(lab: ProxyLab, requests: number, options: RequestOptions = {}): Promise<number> {
  const agent = new Agent({ keepAlive: true });
  let count = 0;
  for (let sent = 0; sent < requests; sent++)
    count += Number((await lab.echo('shop.test', `/${sent}`, { ...options, agent })).name === 'canary');
  agent.destroy();
  return count;
}

test('5% gives 4 to 6% of 10,000 requests, and no step needs a reload', async () => {
  await using lab = await ProxyLab.open();
  const serve = await openCanary(lab);
  await serve(0);
  const worker = await lab.haproxy.worker();
  await serve(5);
  const first = await atCanary(lab, 40);
  expect(first).toBeLessThanOrEqual(3);
  const count = first + (await atCanary(lab, 9_960));
  expect(Math.abs(count - 500)).toBeLessThanOrEqual(100);
  await lab.proxy.measure();
  const readings = lab.report?.revisions?.filter(({ revision }) => revision === 'canary');
  expect(readings?.[0]).toMatchObject({ namespace: 'shop', errors: 0 });
  for (const share of [50, 100, 0, 1]) {
    await serve(share);
    expect(Math.abs((await atCanary(lab, 1_000)) - 10 * share), `${share}%`).toBeLessThanOrEqual(share % 100);
  }
  expect([await lab.haproxy.worker(), lab.warnings]).toEqual([worker, []]);
});

test('when only one revision is reachable it gets everything, unless it is a canary at 0%', async () => {
  await using lab = await ProxyLab.open();
  const serve = await openCanary(lab);
  const without = async (node: string, share: number) => {
    lab.reach.measured({ ...nothingMeasured, unreachableNodes: new Set([node]) });
    await serve(share, 'x-preview=1');
    return atCanary(lab, 20);
  };
  expect([await without('stable', 5), await without('stable', 0), await without('canary', 100)]).toEqual([20, 0, 0]);
});

test('a sticky cookie keeps a client on the canary only until the abort', async () => {
  await using lab = await ProxyLab.open();
  const serve = await openCanary(lab, sticky);
  await serve(100, 'x-preview=1');
  const headers = { cookie: (await lab.get('shop.test', '/')).headers['set-cookie']?.[0]?.split(';')[0] };
  await serve(5, 'x-preview=1');
  expect(await atCanary(lab, 20, { headers })).toBe(20);
  await serve(0, 'x-preview=1');
  expect(await atCanary(lab, 20, { headers })).toBe(0);
});

test('a sticky cookie keeps its pod when the steps end', async () => {
  await using lab = await ProxyLab.open();
  const serve = await openCanary(lab, sticky);
  await serve(100);
  const headers = { cookie: (await lab.get('shop.test', '/')).headers['set-cookie']?.[0]?.split(';')[0] };
  await serve(undefined);
  expect([await atCanary(lab, 20, { headers }), lab.warnings]).toEqual([20, []]);
});

test('a route that hashes a key follows the share', async () => {
  await using lab = await ProxyLab.open();
  const serve = await openCanary(lab, hashed);
  await serve(0);
  await serve(10);
  expect(Math.abs((await atCanary(lab, 2_000)) - 200)).toBeLessThan(80);
  expect(lab.warnings).toEqual([]);
});

test.each([route('web'), sticky, hashed])(
  'a preview reaches a canary at 0% behind the access rules, until the abort: %#',
  async (served) => {
    await using lab = await ProxyLab.open();
    const closed = site('closed.test', route('web', { filters: [{ type: 'sources', allow: ['192.0.2.0/24'] }] }));
    const serve = await openCanary(lab, served, closed);
    const value = '}"\'#$HOME%[src],\\;'.padEnd(128, '=');
    await serve(0);
    const cookie = (await lab.get('shop.test', '/')).headers['set-cookie']?.[0]?.split(';')[0] ?? '';
    const headers = { 'x-preview': value, cookie };
    await serve(0, `X-Preview=${value}`);
    const worker = await lab.haproxy.worker();
    expect(await atCanary(lab, 20, { headers })).toBe(20);
    expect(await atCanary(lab, 50, { headers: { 'x-preview': value.toLowerCase() } })).toBe(0);
    expect((await lab.get('shop.test', '/', { headers })).headers['set-cookie']).toBeUndefined();
    expect((await lab.get('closed.test', '/', { headers })).status).toBe(403);
    await serve(5, `X-Preview=${value}`);
    expect(await atCanary(lab, 20, { headers })).toBe(20);
    await serve(0);
    expect(await atCanary(lab, 20, { headers })).toBe(0);
    await lab.proxy.measure();
    expect(await atCanary(lab, 20, { headers })).toBe(0);
    expect([await lab.haproxy.worker(), lab.warnings]).toEqual([worker, []]);
  },
);

test('refused, open and abandoned requests count as sent, and streams and WebSockets as answered', async () => {
  await using lab = await ProxyLab.open();
  const refusing = createServer();
  const server = createServer(({ url }, response) => url === '/stream' && response.write('first'));
  server.on('upgrade', (_request, socket) =>
    socket
      .on('error', () => {})
      .write(
        'HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n',
      ),
  );
  const ports = [await lab.listen(refusing), await lab.listen(server)];
  refusing.close();
  const web = endpoints('web', ports);
  const grouped = web.endpoints.map((each) => ({ ...each, group: 'web' }));
  await lab.serve({ ...site('shop.test', route('web')), web: { ...web, endpoints: grouped } });
  const send = (path: string, headers = {}) =>
    request({ host: '127.0.0.1', port: lab.httpPort, path, agent: false, headers: { host: 'shop.test', ...headers } })
      .on('error', () => {})
      .end();
  const abandoned = send('/');
  await once(server, 'request');
  abandoned.destroy();
  send('/');
  await once(server, 'request');
  await once(send('/stream'), 'response');
  const upgrade = { connection: 'upgrade', upgrade: 'websocket', 'sec-websocket-key': `${'A'.repeat(22)}==` };
  const [, socket] = await once(send('/', upgrade), 'upgrade');
  await lab.proxy.measure();
  socket.destroy();
  for (const rows of [lab.report?.traffic ?? [], lab.report?.revisions ?? []]) {
    const [refused, reached] = ports.map((port) => sumOfRequests(rows.filter((row) => row.revision === `r${port}`)));
    expect(reached).toMatchObject({ sent: 4, retried: 0, requests: 2, errors: 0 });
    expect(refused).toMatchObject({ sent: refused?.retried, requests: 0, errors: 0 });
    expect(refused?.retried).toBeGreaterThan(1);
  }
});

test('an abandoned request becomes an error at the timeout of its route', async () => {
  await using lab = await ProxyLab.open();
  const client = new AbortController();
  const web = await lab.service('web', () => client.abort());
  await lab.serve({ ...site('shop.test', route('web', { timeoutMs: 500 })), ...web });
  await expect(lab.get('shop.test', '/', { signal: client.signal })).rejects.toThrow('aborted');
  const counted = () => lab.proxy.measure().then(() => lab.report?.traffic);
  await expect.poll(counted).toMatchObject([{ sent: 1, requests: 1, errors: 1 }]);
});
