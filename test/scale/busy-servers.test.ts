import { agentV1 } from '@berth/wire';
import { ServerCredentials, status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import type { SessionCall } from '../../packages/control-plane/src/gateway/agent-session.ts';
import { endWithStatus } from '../../packages/control-plane/src/gateway/rpc-caller.ts';
import { simulatedServer } from '../../packages/simulation/src/cluster/machine/rpc-server.ts';
import { ModelNodes } from './model-nodes.ts';
import { ModelServers } from './model-servers.ts';

/** Runs one agent for a minute. The servers of a large cluster give it one session, after this delay. */
async function connect({ impairment = '', welcomeAfterMs = 0 }) {
  const servers = new ModelServers({ seed: 1, mbitPerSecond: 0, cpuFactor: 0, runsControllers: false });
  const nodes = new ModelNodes(servers, 1, 1);
  let attempts = 0;
  const session = async (call: SessionCall): Promise<void> => {
    attempts++;
    await servers.virtual.timers.sleep(welcomeAfterMs);
    if (call.cancelled || nodes.sessions > 0) return endWithStatus(call, status.UNAVAILABLE, 'busy');
    const acknowledge = () =>
      call.write({ message: { $case: 'heartbeatAck', value: { sequence: 0, intervalFactor: 17 } } });
    call.write({
      message: { $case: 'welcome', value: { ...agentV1.Welcome.decode(Buffer.alloc(0)), sendsParts: true } },
    });
    acknowledge();
    call.on('data', acknowledge).write({ message: { $case: 'impairment', value: { reason: impairment } } });
  };
  for (const { host, member } of servers.all) {
    const server = simulatedServer(servers.network, servers.processOn(host), {});
    server.addService(agentV1.AgentGatewayService, { session });
    server.bindAsync(member.gatewayAddress, ServerCredentials.createInsecure(), () => undefined);
  }
  for (const host of nodes.hosts) nodes.start(host);
  await servers.virtual.runFor(60_000);
  return { attempts, sessions: nodes.sessions };
}

test('a new agent gets a session from servers that take 10 s to welcome it', async () => {
  expect(await connect({ welcomeAfterMs: 10_000 })).toEqual({ attempts: 3, sessions: 1 });
});

test('in a large cluster, the agent of an impaired server pauses for seconds between its attempts to move', async () => {
  const { attempts } = await connect({ impairment: 'the server has no leader' });
  expect(attempts).toBeGreaterThanOrEqual(9);
  expect(attempts).toBeLessThanOrEqual(17);
});
