import { buildVersionAnnotation } from '@berth/api';
import { releaseVersion } from '@berth/api/basics';
import type { HealthProblem } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { askNodeAs } from '../../../test/support/control-plane/peer-client.ts';
import { openHollowNode } from '../../../test/support/node-agent/hollow-node.ts';
import { memoryEpoch } from '../../../test/support/node-agent/memory-epoch.ts';
import { renew } from '../../node-agent/src/identity/certificate-renewal.ts';
import { newPrivateKey } from '../../node-agent/src/identity/certificate-request.ts';
import { joinAt } from '../../node-agent/src/identity/join-cluster.ts';
import { IdentityFiles, type NodeIdentity } from '../../node-agent/src/identity/node-identity.ts';
import { ServerSession } from '../../node-agent/src/session/server-session.ts';
import { readMembers } from '../src/client/members.ts';
import { lookForSurvivors, recover } from '../src/commands/recover.ts';
import { recordingTerminal } from './cluster-fixture.ts';
import { EmbeddedServers } from './embedded-servers.ts';

// The tests form one scenario and depend on their order.

const epoch = memoryEpoch();
const terminal = recordingTerminal();
let servers: EmbeddedServers;
let identity: NodeIdentity;
let joined: NodeIdentity;

beforeAll(async () => {
  servers = await EmbeddedServers.open();
  const first = await servers.start('s1');
  await first.ready();
  using client = servers.client('s1');
  const tokenFor = async (role: string) =>
    (await client.json<{ token: string }>({ method: 'POST', path: '/berth/v1/tokens', body: { role } })).token;
  joined = await joinAt(first.url, { nodeName: 'n1', token: await tokenFor('agent'), privateKey: newPrivateKey() });
  identity = joined;
  await (await servers.start('s2', ['--join', first.url, '--token', await tokenFor('server')])).ready();
  await eventually(async () => {
    expect((await readMembers(client)).items.map(({ role }) => role)).toEqual(['voter', 'voter']);
  });
});
afterAll(() => servers[Symbol.asyncDispose]());

async function recovered(name: string, flags: { afterRevision?: number } = {}): Promise<string> {
  await servers.stop(name);
  await recover(terminal, realWorld, { dataDir: [servers.dataDir(name)], yes: true, ...flags });
  const server = await servers.start(name);
  await server.ready();
  return server.url;
}

/** As an agent does with its `--server`. */
function discover(url: string, own = identity): Promise<void> {
  const files = new IdentityFiles(servers.dataDir('n1'));
  const onRenewed = (renewed: NodeIdentity): void => {
    identity = renewed;
  };
  const { signal } = new AbortController();
  return renew({ identity: () => own, admit: epoch.admit, files, onRenewed, onServers: () => undefined, signal }, [
    url,
  ]);
}

async function connectTo(name: string, own = identity): Promise<void> {
  const server = { name, apiAddress: '', gatewayAddress: servers.gatewayAddress(name) };
  await using _node = await openHollowNode({
    identity: { ...own, servers: [server] },
    epoch,
    capacity: {},
    onRemoved: () => undefined,
  });
}

async function abandonedServers(name: string): Promise<string> {
  using client = servers.client(name);
  const { problems } = await client.json<{ problems: HealthProblem[] }>({ path: '/berth/v1/health' });
  return problems.flatMap(({ code, message }) => (code === 'AbandonedServer' ? [message] : [])).join('\n');
}

test('a server with a new address is found and recovered, and its node follows', async () => {
  await servers.move('s1');
  await servers.stop('s2');
  await servers.stop('s1');
  await servers.start('s1');
  using client = servers.client('s1');
  await eventually(async () => expect(await lookForSurvivors(client, terminal)).toBe(0));
  expect(terminal.take().out.join('\n')).toContain('On the machine of s1, run: berth recover');
  // As if its clock were years ahead.
  const url = await recovered('s1', { afterRevision: 1e13 });
  await eventually(async () => {
    await discover(url);
    expect(identity.servers).toMatchObject([{ gatewayAddress: servers.gatewayAddress('s1') }]);
  });
  expect(epoch.current.revision).toBeGreaterThan(1e13);
  await connectTo('s1');
  expect(await abandonedServers('s1')).toBe('');
});

test('a lost server is reported for as long as it runs, before any node meets it', async () => {
  // The record of a repeated recovery no longer lists the lost server.
  await recovered('s1');
  await servers.start('s2');
  await expect.poll(() => abandonedServers('s1')).toContain(`server s2 at ${servers.gatewayAddress('s2')} runs`);
  await servers.stop('s2');
  await expect.poll(() => abandonedServers('s1')).toBe('');
});

test('a lost server cannot reach a node through the recovered one', async () => {
  const ask = (from: string) => askNodeAs(servers.dataDir(from), servers.gatewayAddress('s1'));
  await expect(ask('s2')).rejects.toThrow('not a member of the recovered cluster');
  expect(await ask('s1')).toMatchObject({ asked: false });
});

test('a node refuses an epoch that starts before its own, and both sides report that', async () => {
  const url = await recovered('s2');
  const remedy = `--after-revision ${epoch.current.revision}`;
  await eventually(async () => {
    const hello = {
      nodeName: 'n1',
      processId: 'p',
      protocolVersion: 1,
      agentVersion: '',
      node: Buffer.from(
        JSON.stringify({
          metadata: { annotations: { [buildVersionAnnotation]: releaseVersion } },
          spec: {},
          status: {},
        }),
      ),
    };
    const ignored = { onWelcome: () => undefined, onMessage: () => undefined, onDrain: () => undefined };
    const address = servers.gatewayAddress('s2');
    const session = new ServerSession({
      ...ignored,
      address,
      identity: joined,
      hello,
      epoch,
      connectMs: 10_000,
      world: realWorld,
    });
    expect((await session.ended).reason).toContain(remedy);
    expect(await abandonedServers('s2')).toContain(remedy);
  });
  await expect(discover(url, joined)).rejects.toThrow(remedy);
  await servers.stop('s2');
  await connectTo('s1');
  await expect
    .poll(() => abandonedServers('s1'))
    .toContain(`node n1 has refused the server at ${servers.gatewayAddress('s2')}`);
});

test('the remedy makes the node accept that state', async () => {
  const afterRevision = epoch.current.revision;
  await recovered('s2', { afterRevision });
  await connectTo('s2', joined);
  expect(epoch.current.revision).toBeGreaterThan(afterRevision);
});
