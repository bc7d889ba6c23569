// Requires: haproxy

import { once } from 'node:events';
import { createServer, type RequestOptions, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { ProxyRoute } from '@berth/api';
import { expect, test } from 'vitest';
import { echoing, endpoints, ProxyLab, route, site, target } from '../../../../test/support/node-agent/proxy-lab.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { nothingMeasured } from '../../src/network/endpoint-choice.ts';

const commands = new HostCommands(undefined);
/** Version 2.4 has no preference for near endpoints, as the manual says. */
const prefers = !(await commands.run('haproxy', ['-v'])).includes('version 2.4.');
const either = (near: string, all: string): string => (prefers ? near : all);

/** One pod for each name, on a node of that name. The first letter is the zone, and the proxy is in the zone `a`. */
async function serveZones(
  lab: ProxyLab,
  served: ProxyRoute = route('web'),
  serverOf: (name: string) => Server = (name) => createServer(echoing(name)),
  names = ['a', 'b', 'c'],
) {
  lab.reach.routesChanged([{ nodeName: 'here', zone: 'a', nodeIp: '', podCidr: '' }]);
  const servers = names.map(serverOf);
  const ports = await Promise.all(servers.map((server) => lab.listen(server)));
  const entry = endpoints('web', ports);
  const placed = entry.endpoints.map((each, at) => {
    const nodeName = names[at] ?? '';
    return { ...each, nodeName, zone: nodeName.slice(0, 1), forZones: [nodeName.slice(0, 1)] };
  });
  const entries = { ...site('shop.test', served), web: { ...entry, endpoints: placed } };
  await lab.serve(entries);
  return { servers, ports, entries };
}

async function cutOff(lab: ProxyLab, ...names: string[]): Promise<void> {
  const zoneRoundTripsMs = new Map(Object.entries({ b: 20, c: 100 }));
  lab.reach.measured({ ...nothingMeasured, zoneRoundTripsMs, unreachableNodes: new Set(names) });
  // Runs after the change, and deletes the servers that it has disabled.
  await lab.proxy.measure();
}

/** Rejects if a request fails. */
async function answering(lab: ProxyLab, options: RequestOptions = {}): Promise<string> {
  const names = new Set<string>();
  for (let count = 0; count < 40; count++) names.add((await lab.echo('shop.test', `/${count}`, options)).name);
  return [...names].sort().join(' ');
}

test('requests follow the reachable and near pods without a reload, also across a restart of the agent', async () => {
  await using lab = await ProxyLab.open();
  const { entries } = await serveZones(lab);
  const worker = await lab.haproxy.worker();
  for (let round = 0; round < 5; round++) {
    await cutOff(lab);
    expect(await answering(lab)).toBe(either('a', 'a b c'));
    await cutOff(lab, 'a');
    expect(await answering(lab)).toBe(either('b', 'b c'));
    await cutOff(lab, 'a', 'b');
    expect(await answering(lab)).toBe('c');
  }
  await lab.restartAgent();
  await cutOff(lab, 'a', 'c');
  await lab.serve(entries);
  expect(await answering(lab)).toBe('b');
  await cutOff(lab, 'a', 'b', 'c');
  expect(await answering(lab)).toBe(either('a', 'a b c'));
  expect([await lab.haproxy.worker(), lab.warnings]).toEqual([worker, []]);
});

test.each([
  { origin: 'the configuration', cut: [], at: 0, near: 'a', far: 'b c' },
  { origin: 'a runtime command', cut: ['a'], at: 1, near: 'b', far: 'c' },
])('far pods answer while a near one from $origin refuses, and it returns', async ({ cut, at, near, far }) => {
  await using lab = await ProxyLab.open();
  const { chainPem: cert, keyPem: key } = await lab.certificate('web.test');
  const served = route([target('web', { tls: { caPem: cert, serverName: 'web.test' } })]);
  const { servers, ports } = await serveZones(lab, served, (name) => createTlsServer({ cert, key }, echoing(name)));
  const worker = await lab.haproxy.worker();
  await cutOff(lab, ...cut);
  expect(await answering(lab)).toBe(either(near, `${near} ${far}`));
  await once((servers[at] as Server).close(), 'close');
  expect(await answering(lab, { method: 'POST' })).toBe(far);
  servers[at]?.listen(ports[at], '127.0.0.1');
  await expect.poll(() => answering(lab)).toBe(either(near, `${near} ${far}`));
  expect(await lab.haproxy.worker()).toEqual(worker);
});

test('no request fails when three near pods refuse at once', async () => {
  await using lab = await ProxyLab.open();
  const { servers } = await serveZones(lab, undefined, undefined, ['a1', 'a2', 'a3', 'b']);
  await answering(lab);
  await Promise.all(servers.slice(0, 3).map((server) => once(server.close(), 'close')));
  expect(await answering(lab)).toBe('b');
});

test('an open request ends normally after its pod has become unreachable', async () => {
  await using lab = await ProxyLab.open();
  const held = Promise.withResolvers<ServerResponse>();
  await serveZones(lab, undefined, () => createServer((_, response) => held.resolve(response)));
  const reply = lab.get('shop.test', '/');
  const response = await held.promise;
  await cutOff(lab, 'a');
  response.end('late');
  expect(await reply).toMatchObject({ status: 200, body: 'late' });
});

test('a cookie keeps its pod when that is far, but not when it is unreachable', async () => {
  await using lab = await ProxyLab.open();
  await serveZones(lab, route('web', { affinity: { type: 'cookie', name: 'pod' } }));
  await cutOff(lab, 'a', 'b');
  const headers = { cookie: (await lab.get('shop.test', '/')).headers['set-cookie']?.[0]?.split(';')[0] };
  await cutOff(lab);
  expect(await answering(lab, { headers })).toBe('c');
  await cutOff(lab, 'c');
  expect(await answering(lab, { headers })).toBe(either('a', 'a b'));
});

test('a hash chooses among the reachable pods of all zones', async () => {
  await using lab = await ProxyLab.open();
  await serveZones(lab, route('web', { affinity: { type: 'hash', key: '$request_uri' } }));
  await cutOff(lab, 'b');
  expect(await answering(lab)).toBe('a c');
});

test('version 2.4 uses all reachable pods', async () => {
  await using lab = await ProxyLab.open({
    run: async (program, args) =>
      (await commands.run(program, args)).replace(/Proxy version \S+/, 'Proxy version 2.4.24'),
  });
  await serveZones(lab);
  await cutOff(lab, 'b');
  expect(await answering(lab)).toBe('a c');
});
