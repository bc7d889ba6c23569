import { parseServerOptions } from '@berth/control-plane';
import { freePort } from '@berth/testing';
import { expect, test } from 'vitest';
import { readMembers } from '../src/client/members.ts';
import { createToken } from '../src/client/token.ts';
import { checkGateway } from '../src/service/network-checks.ts';
import { EmbeddedServers } from './embedded-servers.ts';

test('the other servers, clients and the install check learn the addresses of a server', async () => {
  await using servers = await EmbeddedServers.open();
  const first = await servers.start('s1');
  await first.ready();
  using client = servers.client('s1');
  const { token } = await createToken(client, { role: 'server', ttlSeconds: 600, description: 'test' });
  const closed = await freePort();
  const flags = ['--public-address', 'localhost', '--public-gateway-port', `${closed}`];
  const second = await servers.start('s2', ['--join', first.url, '--token', token, ...flags]);
  const publicApiAddress = `localhost:${new URL(second.url).port}`;
  await expect
    .poll(async () => (await readMembers(client)).items.find(({ name }) => name === 's2'))
    .toMatchObject({ role: 'voter', publicApiAddress, publicGatewayAddress: `localhost:${closed}` });
  await expect
    .poll(async () => (await client.atServer({ apiAddress: `127.0.0.1:${closed}`, publicApiAddress })).server)
    .toBe(`https://${publicApiAddress}`);
  expect(await checkGateway([second.url])).toMatchObject({
    state: 'passed',
    detail: `the port is open at ${servers.gatewayAddress('s2')}`,
  });
});

test.each(['https://a.test', '10.0.0', '0.0.0.0', 'a.test:0', 'a.test:65536', '2001:db8::1'])(
  '--public-address %s is refused',
  (text) => {
    expect(() => parseServerOptions(['--public-address', text], { readFile: () => '' })).toThrow(`got "${text}"`);
  },
);
