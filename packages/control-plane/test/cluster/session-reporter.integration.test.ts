import type { Leadership, MemberAddress } from '@berth/store';
import { realWorld } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { SessionDirectory } from '../../src/cluster/session-directory.ts';
import { startSessionReporter } from '../../src/cluster/session-reporter.ts';
import type { SessionChange } from '../../src/gateway/agent-gateway.ts';
import { type GatewayFixture, openGatewayFixture } from '../gateway/gateway-fixture.ts';

let leader: GatewayFixture;
let follower: GatewayFixture;
let reporters: Disposable[];
beforeEach(async () => {
  leader = await openGatewayFixture({ name: 's1' });
  follower = await openGatewayFixture({ name: 's2', ca: leader.ca });
  follower.store.elect({ follow: memberOf(leader) });
  reporters = [report(leader, 's1'), report(follower, 's2')];
});
afterEach(async () => {
  for (const reporter of reporters) reporter[Symbol.dispose]();
  await follower[Symbol.asyncDispose]();
  await leader[Symbol.asyncDispose]();
});

function report(bench: GatewayFixture, serverName: string): Disposable {
  const { clients, directory, gateway, store } = bench;
  return startSessionReporter({ store, gateway, directory, clients, world: realWorld, serverName });
}

function memberOf({ address }: GatewayFixture): MemberAddress {
  return { memberId: '1', name: 's1', apiAddress: '', gatewayAddress: address, peerAddress: '' };
}

function known(directory: SessionDirectory, nodeName: string, connected: boolean): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const look = (): void => (directory.get(nodeName)?.connected === connected ? resolve() : undefined);
  const listening = directory.onChange(look);
  look();
  return promise.finally(() => listening[Symbol.dispose]());
}

test('the leader immediately learns of agents on every server', async () => {
  for (const [bench, name] of [
    [leader, 'n1'],
    [follower, 'n2'],
  ] as const) {
    const agent = await bench.agent(name);
    agent.hello();
    await known(leader.directory, name, true);
    agent.leave();
    await known(leader.directory, name, false);
  }
});

test('a new leader learns of existing sessions', async () => {
  const agent = await follower.agent('n2');
  agent.hello();
  await known(leader.directory, 'n2', true);
  leader.store.elect({ leaderless: 'election' });
  follower.store.elect({ leaderless: 'election' });
  expect(leader.directory.get('n2')).toBeUndefined();
  leader.store.elect('lead');
  follower.store.elect({ follow: memberOf(leader) });
  await known(leader.directory, 'n2', true);
});

test('a report is retried if the server was not the leader yet', async () => {
  leader.store.elect({ leaderless: 'election' });
  follower.store.elect({ follow: memberOf(leader) });
  const agent = await follower.agent('n2');
  agent.hello();
  await agent.next('synced').catch(() => undefined);
  leader.store.elect('lead');
  await known(leader.directory, 'n2', true);
});

test('the agents of a stopped server are disconnected', async () => {
  const agent = await follower.agent('n2');
  agent.hello();
  await known(leader.directory, 'n2', true);
  for (const reporter of reporters) reporter[Symbol.dispose]();
  await known(leader.directory, 'n2', false);
});

test('a repeated leadership notification keeps all sessions', async () => {
  const agent = await follower.agent('n2');
  agent.hello();
  await known(leader.directory, 'n2', true);
  const listeners: ((leadership: Leadership) => void)[] = [];
  const leadership: Leadership = { kind: 'leader', fence: { token: 'term 1' } };
  const store = {
    onLeadership(listener: (leadership: Leadership) => void) {
      listeners.push(listener);
      listener(leadership);
      return { [Symbol.dispose]: () => undefined };
    },
  };
  const { clients, directory, gateway } = follower;
  using _reporter = startSessionReporter({ store, gateway, directory, clients, world: realWorld, serverName: 's2' });
  const before = directory.get('n2');
  expect(before?.connected).toBe(true);
  for (const listener of listeners) listener(leadership);
  expect(directory.get('n2')).toEqual(before);
  for (const listener of listeners) listener({ kind: 'leader', fence: { token: 'term 2' } });
  expect(directory.get('n2')?.connected).toBe(true);
});

test('a burst of a thousand connections reaches the leader in a few reports', async () => {
  for (const reporter of reporters) reporter[Symbol.dispose]();
  const sessions: SessionChange[] = [];
  let notify: (change: SessionChange) => void = () => undefined;
  const gateway = {
    sessions: () => sessions,
    onSession(listener: typeof notify) {
      notify = listener;
      return { [Symbol.dispose]: () => undefined };
    },
  };
  let reports = 0;
  using _reporter = startSessionReporter({
    ...{ store: follower.store, gateway, directory: follower.directory, clients: follower.clients },
    ...{ world: realWorld, serverName: 's2', onAcknowledged: () => void reports++ },
  });
  for (let at = 0; at < 1_000; at++) {
    const change = { nodeName: `n${at}`, processId: 'first', connected: true };
    sessions.push(change);
    notify(change);
  }
  sessions.shift();
  notify({ nodeName: 'n0', processId: 'first', connected: false });
  await known(leader.directory, 'n999', true);
  await known(leader.directory, 'n0', false);
  expect(sessions.filter(({ nodeName }) => leader.directory.get(nodeName)?.connected !== true)).toEqual([]);
  expect(reports).toBeLessThan(100);
});
