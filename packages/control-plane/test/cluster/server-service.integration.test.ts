import { channelOptions, serverV1 } from '@berth/wire';
import { credentials, type ServiceError, status } from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type GatewayFixture, openGatewayFixture } from '../gateway/gateway-fixture.ts';

let bench: GatewayFixture;
beforeEach(async () => {
  bench = await openGatewayFixture();
});
afterEach(async () => {
  await bench[Symbol.asyncDispose]();
});

async function clientOfNode(): Promise<serverV1.ServerServiceClient> {
  const { caCertificate, certificate, privateKey } = await bench.identity('n1');
  const [ca, key, cert] = [caCertificate, privateKey, certificate].map((pem) => Buffer.from(pem));
  return new serverV1.ServerServiceClient(
    bench.address,
    credentials.createSsl(ca, key, cert, { checkServerIdentity: () => undefined }),
    channelOptions({ 'grpc.ssl_target_name_override': 'kubernetes.default.svc' }),
  );
}

test('nodes are denied the calls between servers', async () => {
  const client = await clientOfNode();
  const located = new Promise<ServiceError | null>((resolve) =>
    client.askNode({ nodeName: 'n2', openTunnel: Buffer.alloc(0) }, (error) => resolve(error)),
  );
  expect((await located)?.code).toBe(status.PERMISSION_DENIED);
  const call = client.reportSessions().on('data', () => undefined);
  const ended = new Promise<ServiceError>((resolve) => call.once('error', resolve));
  expect((await ended).code).toBe(status.PERMISSION_DENIED);
  client.close();
});

test('a server that is not the leader accepts no session reports', async () => {
  bench.store.elect({ leaderless: 'election' });
  const call = bench.clients.to(bench.address).reportSessions();
  call.on('data', () => undefined);
  const ended = new Promise<ServiceError>((resolve) => call.once('error', resolve));
  expect((await ended).code).toBe(status.FAILED_PRECONDITION);
});

test('the leader refuses the reports of a server that is older than the minimum version', async () => {
  const value = Buffer.from(JSON.stringify({ name: 's1', build: { version: '0.5.0' } }));
  await bench.store.txn({ compare: [], success: [{ kind: 'put', key: '/berth/servers/s1', value }] });
  const call = bench.clients.to(bench.address).reportSessions();
  call.on('data', () => undefined);
  const ended = await new Promise<ServiceError>((resolve) => call.once('error', resolve));
  expect(ended.details).toContain('server s1 has the version 0.5.0: upgrade it');
  await bench.store.txn({ compare: [], success: [{ kind: 'delete', from: '/berth/servers/s1' }] });
});

test.each(['0.5.0+a124d61', undefined])(
  'an agent of the version %s is refused with a code that keeps its pods',
  async (version) => {
    const agent = await bench.agent('n1');
    agent.hello({}, { metadata: { annotations: { 'berth.dev/version': version } } });
    const details = expect.stringMatching(/but the agent of node n1 .*: upgrade it$/);
    expect(await agent.end()).toMatchObject({ code: status.FAILED_PRECONDITION, details });
    expect(agent.received).toEqual([]);
  },
);

test('a server whose reports stop is treated as lost', async () => {
  const call = bench.clients.to(bench.address).reportSessions();
  call.on('data', () => undefined);
  const ended = new Promise<ServiceError>((resolve) => call.once('error', resolve));
  const sessions = [{ nodeName: 'n7', processId: 'p', connected: true, silentMs: 0 }];
  const known = new Promise<void>((resolve) => bench.directory.onChange(() => resolve()));
  call.write({ serverName: 's1', whole: true, sessions });
  await known;
  expect(bench.directory.get('n7')?.connected).toBe(true);
  expect((await ended).code).toBe(status.ABORTED);
  expect(bench.directory.get('n7')?.connected).toBe(false);
});

test('a server knows which sessions it has', async () => {
  const agent = await bench.agent('n1');
  agent.hello();
  await agent.next('synced');
  const client = bench.clients.to(bench.address);
  const found = (nodeName: string): Promise<boolean | undefined> =>
    new Promise((resolve) =>
      client.askNode({ nodeName, openTunnel: Buffer.alloc(0) }, (_error, response) => resolve(response?.found)),
    );
  expect(await found('n1')).toBe(true);
  expect(await found('n2')).toBe(false);
});
