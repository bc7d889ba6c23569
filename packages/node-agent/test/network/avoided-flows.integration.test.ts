// Requires: root, ip, conntrack

import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { avoidedFlows, releaseFlows } from '../../src/network/connection-tracking.ts';
import { unknownReach } from '../../src/network/endpoint-choice.ts';

const namespace = `berth-flows-${process.pid}`;

class NamespaceCommands extends HostCommands {
  override run(program: string, args: readonly string[]): Promise<string> {
    return super.run('ip', ['netns', 'exec', namespace, program, ...args]);
  }
}

test('UDP flows and unanswered handshakes leave an unreachable pod, and established connections stay', async () => {
  const [host, commands] = [new HostCommands(undefined), new NamespaceCommands(undefined)];
  await using cleanup = new AsyncDisposableStack();
  await host.run('ip', ['netns', 'add', namespace]);
  cleanup.defer(async () => void (await host.run('ip', ['netns', 'delete', namespace])));
  const endpoints = [endpoint('10.244.1.5'), endpoint('10.244.2.5', { nodeName: 'lost' })];
  const kinds = ['udp', 'tcp --state SYN_SENT', 'tcp --state ESTABLISHED'];
  const flows = endpoints.flatMap(({ ip }) => kinds.map((kind) => `-p ${kind} --dst-nat ${ip}:8080`));
  for (const [at, flow] of flows.entries())
    await commands.run(
      'conntrack',
      `-I ${flow} -s 10.244.0.9 -d 10.96.0.10 --sport ${4000 + at} --dport 80 -t 600`.split(' '),
    );
  const services = [service([port(endpoints), port(endpoints, { protocol: 'UDP' })])];
  const avoided = avoidedFlows(services, { ...unknownReach, unreachableNodes: new Set(['lost']) });
  await releaseFlows(commands, [...avoided.values()]);
  const left = await commands.run('conntrack', ['-L']);
  expect(flows.filter((_, at) => !left.includes(`sport=${4000 + at}`))).toEqual([
    '-p udp --dst-nat 10.244.2.5:8080',
    '-p tcp --state SYN_SENT --dst-nat 10.244.2.5:8080',
  ]);
});
