import type { Pod } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { agentV1 } from '@berth/wire';
import { describe, expect, test } from 'vitest';
import { silentLog as log } from '../../packages/node-agent/src/logging/log.ts';
import type { SimProcess } from '../../packages/simulation/src/cluster/machine/host.ts';
import { simulatedRpc } from '../../packages/simulation/src/cluster/machine/rpc-client.ts';
import { memoryEpoch } from '../support/node-agent/memory-epoch.ts';
import { describeNode, identityOf } from './model-nodes.ts';
import { ModelServers } from './model-servers.ts';

/** The shortest `berth.dev/failover-after`. The lease takes half of it. */
const failoverSeconds = 30;
const watchdogPollSeconds = 1;
const nothing = async (): Promise<undefined> => undefined;

/** Connects to `server-2`, and returns whether the agent believes that it has contact. */
type Agent = (servers: ModelServers, process: SimProcess) => Promise<() => boolean>;

function helloOf({ host }: SimProcess): agentV1.Hello {
  const node = Buffer.from(JSON.stringify(describeNode(host)));
  return { nodeName: host.name, processId: 'p', protocolVersion: 1, agentVersion: '', hasSession: false, node };
}

const currentAgent: Agent = async (servers, process) => {
  const files = { loadServers: nothing, saveServers: nothing };
  const known = await agentParts.KnownServers.open(files, [servers.all[1].member], log);
  const client: agentParts.SessionClient = new agentParts.SessionClient({
    ...{ world: process.world, log, epoch: memoryEpoch(), rpc: simulatedRpc(servers.network, process) },
    identity: () => identityOf(process.host.name, servers),
    servers: { list: known.list, learn: nothing },
    reports: new agentParts.ReportQueue(() => client.flush()),
  });
  client.needsShortTimeout = true;
  client.start({
    ...{ onWelcome: nothing, onMessage: nothing, onUnreachable: nothing, onCaBundle: nothing, onRemoved: nothing },
    hello: () => ({ ...helloOf(process), state: { hashes: {} } }),
  });
  return () => client.healthyAddress !== undefined;
};

/** Runs a real fence, and follows the deadline that it gives to its watchdog. */
function startFence({ virtual }: ModelServers, process: SimProcess, hasContact: () => boolean) {
  const state = { isEvicted: false, killAtSeconds: Number.NaN };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
  const pod: Pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'd' }, spec: { containers: [], volumes } };
  const fence = new agentParts.VolumeFence({
    commands: { readMountTable: async () => '' },
    directories: { inMemory: '/run' } as never,
    ...{ directory: '/leases', hasContact, log, ensureWatchdog: nothing, pods: () => [pod], containersOf: () => [] },
    files: {
      ...{ makeDirectory: nothing, list: async () => [], read: nothing, createEmpty: nothing, remove: nothing },
      write: async (_path, text) => void Object.assign(state, { killAtSeconds: Number(text) }),
    },
    uptimeSeconds: () => virtual.nowMs / 1_000,
    evict: () => Object.assign(state, { isEvicted: true }),
  });
  fence.assign([{ kind: 'fence', directory: 'data', claim: 'd/data', seconds: failoverSeconds / 2 }]);
  process.world.timers.every(agentParts.fenceTickMs, () => fence.tick());
  return state;
}

async function resize({ store }: ModelServers, from: number, to: number): Promise<void> {
  for (let at = Math.min(from, to); at < Math.max(from, to); at++) {
    const key = `/registry/nodes/other-${at}`;
    const value = Buffer.from(JSON.stringify({ metadata: { name: `other-${at}` }, spec: {} }));
    await store.txn({
      compare: [],
      success: [to > from ? { kind: 'put', key, value } : { kind: 'delete', from: key }],
    });
  }
}

const agents = { current: currentAgent };
const names = Object.keys(agents);
const cut = (from: string[], to: string[]) => (servers: ModelServers) => servers.network.cut({ from, to });
const faults: Record<string, (servers: ModelServers) => unknown> = {
  'nothing reaches the nodes': cut(['server-2'], names),
  'nothing reaches their server': cut(names, ['server-2']),
  'their server is cut off from the leader': cut(['server-2'], ['server-1']),
  'their server is paused': ({ all }) => all[1].running?.process.pause(),
  'their server misses an election'(servers) {
    servers.network.cut({ from: ['server-2'], to: ['server-1'] });
    servers.elect(servers.all[0]);
  },
  'their server loses the leader': ({ all }) => all[1].running?.leadership.announce({ kind: 'leaderless', reason: '' }),
};

describe.each([
  { before: 1, after: 1 },
  { before: 700, after: 700 },
  { before: 5_000, after: 5_000 },
  { before: 1, after: 5_000 },
  { before: 5_000, after: 1 },
])('with $before other nodes before the fault and $after after it', ({ after, before }) => {
  test.each(Object.entries(faults))('fenced pods are dead before the failover if %s', async (_what, fault) => {
    const servers = new ModelServers({ seed: 1, mbitPerSecond: 0, cpuFactor: 0, runsControllers: false });
    const {
      all: [leader, follower],
      virtual,
    } = servers;
    await resize(servers, 0, before);
    for (const server of [leader, follower]) await servers.start(server);
    servers.elect(leader);
    const fences = await Promise.all(
      Object.entries(agents).map(async ([name, agent], at) => {
        const process = servers.processOn(servers.addHost({ name, role: 'node', ip: `10.0.0.${at + 1}`, zone: '' }));
        return { name, fence: startFence(servers, process, await agent(servers, process)) };
      }),
    );
    await virtual.runFor(20_000);
    expect(fences.filter(({ fence }) => fence.isEvicted)).toEqual([]);

    fault(servers);
    const silentSinceSeconds = new Map<string, number>();
    virtual.timers.every(50, () => {
      for (const name of names)
        if (!leader.running?.directory.get(name)?.connected && !silentSinceSeconds.has(name))
          silentSinceSeconds.set(name, virtual.nowMs / 1_000);
    });
    await virtual.runFor(300);
    await resize(servers, before, after);
    await virtual.runFor(failoverSeconds * 1_000);
    for (const { fence, name } of fences) {
      expect(fence.isEvicted, name).toBe(true);
      expect(fence.killAtSeconds + watchdogPollSeconds, name).toBeLessThan(
        Number(silentSinceSeconds.get(name)) + failoverSeconds,
      );
    }
  });
});
