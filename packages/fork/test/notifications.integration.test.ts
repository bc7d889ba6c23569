import { formatTime, resources, zoneLabel } from '@berth/api';
import { notificationSecret } from '@berth/api/health';
import { realWorld, withFailureRegistry } from '@berth/world';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { startReceiver } from '../../../test/support/control-plane/test-receiver.ts';
import { applyAll, deployment, stateOf } from '../../../test/support/fork/forked-state.ts';
import { ControlPlaneMonitor } from '../../control-plane/src/health/control-plane-monitor.ts';
import { workCheck } from '../../control-plane/src/health/server-checks.ts';
import { whileLeader } from '../../control-plane/src/loops/while-leader.ts';
import { startNotifications } from '../../control-plane/src/notifications/notification-loop.ts';
import { type CallReceiver, receiverClient } from '../../control-plane/src/notifications/receiver-client.ts';
import { initialUpgradeState, type Upgrade } from '../../upgrade/src/index.ts';
import { machinesOf, modelContext, setPower } from '../src/fork/machines.ts';
import { type ForkState, openFork, openSimulatedCluster } from '../src/forks.ts';
import { edited } from './compared-shop.ts';

let state: ForkState;
beforeAll(async () => {
  const topology = { dataCenters: 3, nodesPerDataCenter: 2, servers: 3, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1));
  const inZone = { 'pod/nodeSelector': { [zoneLabel]: 'dc-1' } };
  await applyAll(cluster, 'default', [
    deployment('web', 6),
    edited(deployment('pinned', 1), inZone),
    edited(deployment('db', 1), { ...inZone, kind: 'StatefulSet', 'spec/serviceName': 'db' }),
  ]);
  await cluster.world.runFor(30_000);
  state = await stateOf(cluster);
});

/** A fork with the monitor and the notifications of a real leader. Virtual time stops during a call. */
async function openCluster() {
  const [fork, receiver] = [await openFork(state, { seed: 1 }), await startReceiver()];
  const { core, servers } = fork;
  const { clock, random, timers } = fork.world;
  const facts = { timers: 0, isDiskFull: false, upgrade: undefined as Upgrade | undefined };
  const after: typeof timers.after = (...timer) => {
    facts.timers++;
    return timers.after(...timer);
  };
  const world = withFailureRegistry({ clock, random, timers: { ...timers, after } });
  const store: Pick<typeof core.store, 'clusterId' | 'range' | 'status' | 'txn'> = {
    clusterId: core.store.clusterId,
    range: (request) => core.store.range(request),
    status: () => core.store.status(),
    txn: (request) => (facts.isDiskFull ? Promise.reject(new Error('no space')) : core.store.txn(request)),
  };
  const monitor = new ControlPlaneMonitor({
    ...{ store, world, self: core.self, observedProblems: () => [] },
    fetchProblems: async ({ name }) =>
      servers.servers.some((each) => each.name === name && each.isUp) ? [] : Promise.reject(new Error('timed out')),
  });
  monitor.add(workCheck(world));
  const calls: Promise<void>[] = [];
  const call: CallReceiver = (...request) => {
    const called = receiverClient(realWorld.timers)(...request);
    calls.push(called);
    return called;
  };
  const upgradeState = async () => ({ ...initialUpgradeState, upgrade: facts.upgrade });
  const options = { ...core, store, world, monitor, call, upgradeState, traffic: () => [] };
  const loop = whileLeader(core.store, (fence) => startNotifications({ ...options, fence }));
  onTestFinished(async () => {
    await loop[Symbol.asyncDispose]();
    await fork[Symbol.asyncDispose]();
    receiver[Symbol.dispose]();
  });
  return {
    ...{ fork, receiver, facts },
    problems: async () => (await fork.world.run(monitor.check())).problems.map(({ message }) => message),
    power: (zone: string, power: 'on' | 'off') => setPower(fork, machinesOf(fork, { kind: 'zone', name: zone }), power),
    set: (more: object = {}) =>
      applyAll(fork, 'kube-system', [
        { apiVersion: 'v1', kind: 'Secret', metadata: notificationSecret, stringData: { url: receiver.url, ...more } },
      ]),
    /** The bodies of the requests that arrive in this time. */
    async within(minutes: number): Promise<readonly string[]> {
      for (let step = 0; step < minutes * 12; step++) {
        await fork.world.runFor(5_000);
        do {
          await Promise.allSettled(calls.splice(0));
          await fork.world.runFor(0);
        } while (calls.length > 0);
      }
      return receiver.requests.splice(0).map(({ body, url }) => body || `GET ${url}`);
    },
    async backup(name: string, phase: string): Promise<void> {
      const { backups } = resources;
      const sent = { metadata: { name }, spec: { target: 'default' } };
      const created = await fork.world.run(core.registry.create(backups, 'default', sent, modelContext));
      const value = JSON.stringify({ ...created.object(), status: { phase, finishedAt: formatTime(clock.wallMs()) } });
      const key = `/registry/${backups.resource}/default/${name}`;
      await fork.world.run(core.store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from(value) }] }));
    },
  };
}

test('a lost zone with its consequences is one message, also after a leader change, and its recovery is one', async () => {
  const { fork, power, set, within } = await openCluster();
  await set();
  expect(await within(1)).toEqual([]);
  power('dc-1', 'off');
  const messages = await within(3);
  expect(messages).toHaveLength(1);
  for (const part of ['ZoneDown, zone dc-1', 'ServerUnreachable', 'WorkloadUnavailable, statefulset default/db'])
    expect(messages[0]).toContain(part);
  expect(await within(15)).toEqual([]);
  fork.servers.moveLeader();
  expect(await within(15)).toEqual([]);
  power('dc-1', 'on');
  expect(await within(3)).toEqual([expect.stringContaining('Resolved ZoneDown, zone dc-1')]);
  fork.servers.moveLeader();
  expect(await within(10)).toEqual([]);
});

test('a failed backup is one message, and only a good backup resolves it', async () => {
  const { backup, set, within } = await openCluster();
  await set({ format: 'alertmanager' });
  await backup('monday', 'Failed');
  const firing = (await within(2)).map((body) => JSON.parse(body));
  const labels = { alertname: 'BackupFailed', severity: 'warning', namespace: 'default', name: 'monday' };
  expect(firing).toMatchObject([{ version: '4', status: 'firing', alerts: [{ status: 'firing', labels }] }]);
  await backup('tuesday', 'Failed');
  expect(await within(3)).toEqual([]);
  await backup('wednesday', 'Completed');
  const [{ alerts, groupKey }] = firing;
  expect((await within(3)).map((body) => JSON.parse(body))).toMatchObject([
    { status: 'resolved', groupKey, alerts: [{ status: 'resolved', labels, fingerprint: alerts[0].fingerprint }] },
  ]);
});

test('a good rollout and the restarts of an upgrade send nothing, but a server that stays down does', async () => {
  const { facts, fork, set, within } = await openCluster();
  await set();
  await applyAll(fork, 'default', [deployment('web', 6, { image: 'web:2' })]);
  expect(await within(3)).toEqual([]);
  facts.upgrade = { phase: 'running' } as Upgrade;
  for (const { name } of fork.servers.servers) {
    fork.servers.setPower([name], false);
    expect(await within(1.5)).toEqual([]);
    fork.servers.setPower([name], true);
  }
  expect(await within(3)).toEqual([]);
  fork.servers.setPower([fork.servers.leader?.name ?? ''], false);
  expect(await within(6)).toEqual([expect.stringContaining('ServerUnreachable')]);
});

test('a failing receiver is a problem, and the next leader delivers its messages in order', async () => {
  const { backup, fork, problems, receiver, set, within } = await openCluster();
  await set();
  receiver.status = 503;
  await backup('monday', 'Failed');
  await within(2);
  expect(await problems()).toEqual(['cannot send notifications: the receiver failed with status 503; expected 2xx']);
  await backup('tuesday', 'Completed');
  await within(3);
  receiver.status = 200;
  fork.servers.moveLeader();
  expect((await within(3)).flatMap((body) => /\w+ BackupFailed/.exec(body) ?? [])).toEqual([
    'Warning BackupFailed',
    'Resolved BackupFailed',
  ]);
  expect(await problems()).toEqual([]);
});

test('a large outage fits into a message for Discord', async () => {
  const { fork, receiver, set, within } = await openCluster();
  receiver.rejects = (body) => JSON.parse(body).text.length > 2000;
  await set({ format: 'slack' });
  const nowhere = { 'pod/nodeSelector': { [zoneLabel]: 'none' } };
  await applyAll(
    fork,
    'default',
    Array.from({ length: 15 }, (_, at) => edited(deployment(`app-${at}`, 1), nowhere)),
  );
  const [first] = await within(5);
  expect(first).toMatch(/app-.*app-.*And \d+ more/);
  expect(first).not.toContain('rejected');
});

test('a rejected message is reported, does not block the next, and arrives in a short form if that is accepted', async () => {
  const { backup, problems, receiver, set, within } = await openCluster();
  await set();
  receiver.rejects = (body) => body.includes('Warning');
  await backup('day-1', 'Failed');
  expect(await within(4)).toEqual([]);
  expect(await problems()).toEqual([expect.stringContaining('status 400')]);
  await backup('day-2', 'Completed');
  expect(await within(5)).toContainEqual(expect.stringContaining('Resolved BackupFailed'));
  receiver.rejects = (body) => body.includes('Warning') && !body.includes('rejected the full message');
  await backup('day-3', 'Failed');
  expect(await within(4)).toContainEqual(expect.stringContaining('Warning BackupFailed'));
  expect(await problems()).toEqual([]);
});

test('the heartbeat needs a committed write, and a leader that cannot write still reports that', async () => {
  const { facts, power, receiver, set, within } = await openCluster();
  await set({ heartbeat: `${receiver.url}/alive` });
  expect(await within(1.5)).toEqual(['GET /alive', 'GET /alive']);
  facts.isDiskFull = true;
  expect(await within(2)).toEqual([expect.stringContaining('Critical WritesFailing')]);
  facts.isDiskFull = false;
  expect(await within(2.5)).toContain('GET /alive');
  for (const zone of ['dc-2', 'dc-3']) power(zone, 'off');
  expect(await within(3)).toEqual([]);
});

test('no timer is set while there is no URL, and an invalid Secret is a problem', async () => {
  const { facts, fork, problems, set, within } = await openCluster();
  await within(2);
  expect(facts.timers).toBe(0);
  await set({ url: 'private' });
  await within(1);
  expect(await problems()).toEqual([expect.stringContaining('data.url of Secret kube-system/berth-notifications')]);
  await set();
  await within(1);
  await fork.world.run(fork.core.registry.delete(resources.secrets, notificationSecret, {}, modelContext));
  await within(0.25);
  facts.timers = 0;
  await within(2);
  expect(facts.timers).toBe(0);
});
