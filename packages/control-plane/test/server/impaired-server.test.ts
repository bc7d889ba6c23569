import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { joinCluster } from '../../src/join/join-client.ts';

test('a server without a leader notifies its agents, accepts only agents without a session, and reports its recovery', async () => {
  await using directory = await temporaryDirectory();
  const ports = await freePorts(3);
  const { openStore, store } = inMemory();
  await using server = await startTestServer({ name: 's1', dataDir: directory.path, ports, openStore });
  await server.ready();
  const admin = await ApiClient.admin(server);
  const { body } = await admin.send('/berth/v1/tokens', { method: 'POST', body: { role: 'agent' } });
  const join = (name: string) => joinCluster({ url: server.url, token: body.token, name });
  const identities = { n1: await join('n1'), n2: await join('n2') };
  const connect = (name: 'n1' | 'n2', hello: { readonly hasSession: boolean }) => {
    const agent = new ScriptedAgent(`127.0.0.1:${ports[1]}`, name, identities[name]);
    agent.hello(hello);
    agent.keepAlive();
    return agent;
  };
  using connected = connect('n1', { hasSession: false });
  await connected.next('synced');

  store().elect({ leaderless: 'cut off' });
  expect(await connected.next('impairment')).toEqual({ reason: 'the server has no leader' });
  using moving = connect('n2', { hasSession: true });
  expect(await moving.end()).toMatchObject({ code: status.UNAVAILABLE, details: 'the server has no leader' });
  using fresh = connect('n2', { hasSession: false });
  expect(await fresh.next('impairment')).toEqual({ reason: 'the server has no leader' });

  store().elect('lead');
  expect(await connected.next('impairment')).toEqual({ reason: '' });
});
