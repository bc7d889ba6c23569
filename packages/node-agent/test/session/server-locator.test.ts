import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import type { KnownServer, ServerList } from '../../src/identity/node-identity.ts';
import { silentLog } from '../../src/logging/log.ts';
import { withReachableApi } from '../../src/network/api-endpoints.ts';
import { ConnectionLog } from '../../src/session/connection-log.ts';
import { KnownServers } from '../../src/session/known-servers.ts';
import type { ServerHandshake } from '../../src/session/server-handshake.ts';
import { ServerLocator } from '../../src/session/server-locator.ts';

const server = (n: number): KnownServer => ({
  name: `s${n}`,
  apiAddress: `10.0.0.${n}:6443`,
  gatewayAddress: `10.0.0.${n}:6444`,
});
const forwarded = { ...server(2), publicApiAddress: '192.0.2.2:1443', publicGatewayAddress: '192.0.2.2:1444' };

/** `hosts` names the server that responds at each host. All others are silent. */
async function locate(
  servers: readonly KnownServer[],
  urls: string[],
  hosts: Record<string, string>,
  saved?: ServerList,
) {
  const world = new FakeWorld();
  const [tried, warnings] = [[] as string[], [] as object[]];
  const log = { ...silentLog, warn: (fields: object) => void warnings.push(fields) };
  const known = await KnownServers.open(
    { loadServers: async () => saved, saveServers: async () => undefined },
    servers,
    log,
  );
  const handshake: ServerHandshake = async (name, address, signal) => {
    tried.push(address);
    const [host = ''] = address.split(':');
    if (hosts[host] === name) return host;
    await world.timers.sleep(5000, signal);
    throw new Error('no response');
  };
  const locator = new ServerLocator({ known, urls, handshake, timers: world.timers, log });
  const gateways = () => locator.list.current.map(({ gatewayAddress }) => gatewayAddress);
  return { world, locator, known, gateways, tried, warnings };
}

test('servers without a second address cost no connection', async () => {
  const { world, locator, tried } = await locate([server(1), server(2)], ['https://10.0.0.1:6443'], {});
  locator.failed('10.0.0.1:6444');
  await world.advance(600_000);
  expect(tried).toEqual([]);
});

test('the agent and its pods reach each server at the address at which it responds', async () => {
  const servers = [server(1), forwarded, server(3)];
  const { world, locator, gateways } = await locate(servers, ['https://192.0.2.3'], {
    '192.0.2.2': 's2',
    '192.0.2.3': 's3',
  });
  await world.advance(500);
  expect(gateways()).toEqual(['10.0.0.1:6444', '192.0.2.2:1444', '192.0.2.3:6444']);
  await world.advance(5000);
  expect(gateways().at(-1)).toBe('10.0.0.1:6444');
  const ports = [port([1, 2, 3].map((n) => endpoint(`10.0.0.${n}`, { port: 6443 })))];
  const [api, other] = ['kubernetes', 'web'].map((name) => withReachableApi(service(ports, { name }), locator));
  expect(api?.ports[0]?.endpoints).toMatchObject([
    { ip: '192.0.2.2', port: 1443 },
    { ip: '192.0.2.3', port: 443 },
  ]);
  expect(other).toEqual(service(ports));
});

test('the last working address is used after a restart and during an outage, while it is a candidate', async () => {
  const first = await locate([forwarded], [], { '192.0.2.2': 's2' });
  await first.world.advance(500);
  const { world, locator, gateways, warnings } = await locate([forwarded], [], {}, first.known.list);
  expect(gateways()).toEqual(['192.0.2.2:1444']);
  await world.advance(600_000);
  expect(gateways()).toEqual(['192.0.2.2:1444']);
  expect(warnings).toEqual([
    { server: 's2', failures: ['10.0.0.2:6443: no response', '192.0.2.2:1443: no response'] },
    { server: 's2', failures: ['10.0.0.2:6444: no response', '192.0.2.2:1444: no response'] },
  ]);
  locator.learn([server(2)]);
  expect(gateways()).toEqual(['10.0.0.2:6444']);
});

test('a node leaves the advertised address only after a failure, and returns to it', async () => {
  const hosts = { '10.0.0.2': 's2', '192.0.2.2': 's2' };
  const { world, locator, gateways, tried } = await locate([forwarded], [], hosts);
  await world.advance(600_000);
  expect(tried).toEqual(['10.0.0.2:6443', '10.0.0.2:6444']);
  hosts['10.0.0.2'] = '';
  locator.failed('10.0.0.2:6444');
  await world.advance(500);
  expect(locator.addressOf('10.0.0.2:6443')).toBe('192.0.2.2:1443');
  hosts['10.0.0.2'] = 's2';
  await world.advance(60_000);
  expect(gateways()).toEqual(['10.0.0.2:6444']);
});

test('failed sessions are logged once in five minutes for each address', () => {
  const [world, warnings] = [new FakeWorld(), [] as object[]];
  const log = new ConnectionLog({ ...silentLog, warn: (fields) => void warnings.push(fields) }, world.clock);
  for (let second = 0; second < 600; second += 1) {
    for (const address of ['a:6444', 'b:6444']) log.failed(address, 'refused');
    world.stall(1000);
  }
  expect(warnings).toEqual(['a', 'b', 'a', 'b'].map((host) => ({ server: `${host}:6444`, reason: 'refused' })));
});
