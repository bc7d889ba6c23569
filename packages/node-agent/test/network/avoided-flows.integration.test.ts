// Requires: root, ip, conntrack

import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { dropFlows } from '../../src/network/connection-tracking.ts';
import { unknownReach } from '../../src/network/endpoint-choice.ts';
import { ServiceFlows } from '../../src/network/service-flows.ts';
import { targetsOf } from '../../src/network/service-targets.ts';

const namespace = `berth-flows-${process.pid}`;

class NamespaceCommands extends HostCommands {
  count = 0;

  override run(program: string, args: readonly string[]): Promise<string> {
    this.count += 1;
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
  const targets = targetsOf(service([port(endpoints), port(endpoints, { protocol: 'UDP' })]));
  const outdated = new ServiceFlows();
  for (const unreachableNodes of [new Set<string>(), new Set(['lost'])]) {
    commands.count = 0;
    outdated.applied(new Map([['default/web', targets]]), [], { ...unknownReach, unreachableNodes });
    await outdated.cleanUp(commands);
  }
  const { count } = commands;
  expect(count).toBe(/v1\.4\.[0-6] /.test(await commands.run('conntrack', ['--version'])) ? 4 : 2);
  const left = await commands.run('conntrack', ['-L']);
  expect(flows.filter((_, at) => !left.includes(`sport=${4000 + at}`))).toEqual([
    '-p udp --dst-nat 10.244.2.5:8080',
    '-p tcp --state SYN_SENT --dst-nat 10.244.2.5:8080',
  ]);
  await dropFlows(commands, [
    { protocol: 'tcp', ip: '10.244.1.5', port: 8080, state: 'SYN_SENT' },
    { protocol: 'tcp', ip: '10.244.2.5', port: 8080 },
    { protocol: 'udp', ip: '10.244.1.5', port: 8081 },
  ]);
  expect((await commands.run('conntrack', ['-L'])).match(/sport=400\d/g)?.sort()).toEqual(['sport=4000', 'sport=4002']);
});
