// Requires: root, docker, busybox, ip, nft, iptables, conntrack, haproxy

import { until } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type LabProcess, startInNamespace } from '../overlay/lab-calls.ts';
import { PrivateNetwork } from '../support/private-network.ts';
import type { Activity, IdleCalls } from './idle-process.ts';

// In the machine's own network, the changes of other tests would cause checks.
const network = new PrivateNetwork();
let agent: LabProcess<IdleCalls> | undefined;
const pass = (seconds: number) => (agent as LabProcess<IdleCalls>).calls.pass(seconds);

beforeAll(async () => {
  await network.add('node');
  agent = await startInNamespace(network.namespace('node'), new URL('idle-process.ts', import.meta.url));
  await agent.calls.start();
  // The verification after ten minutes then falls in the middle of a measured minute.
  await pass(210);
});

afterAll(async () => {
  await agent?.calls.stop().finally(() => agent?.kill());
  await network[Symbol.asyncDispose]();
});

test('besides its heartbeat, an idle agent wakes once a second, and starts programs once in ten minutes', async () => {
  const minutes: Activity[] = [];
  while (minutes.length < 10) minutes.push(await pass(60));
  // The others are those of the certificate and of the image cleaner.
  for (const { wakeUps } of minutes) expect(wakeUps).toSatisfy((count: number) => count >= 60 && count <= 63);
  const busy = minutes.map(({ programs }) => programs).filter((programs) => programs.length > 0);
  expect(busy).toHaveLength(1);
  expect(busy.flat().length, busy.join('\n')).toBeLessThanOrEqual(20);
});

const nodeTable = '$(nft list tables | grep -o "table ip berth-node-.*")';
const nodeRules = `nft --stateless list ${nodeTable}`;

test.each([
  ['tables and firewall rules', 'nft flush ruleset', 'nft list tables | sort; iptables -S | sort'],
  ['firewall rules', 'iptables -F', 'iptables -S | sort'],
  ['forwarding rules', 'iptables -F FORWARD', 'iptables -S | sort'],
  ['rules of a flushed table', `nft flush ${nodeTable}`, nodeRules],
  [
    'rules that a saved copy of a table lacks',
    `copy=$(${nodeRules} | grep -v ' drop$\\| dnat '); nft "delete ${nodeTable}; $copy"`,
    nodeRules,
  ],
])('it restores deleted %s, and is idle again', async (_, damage, listing) => {
  const before = await network.shell('node', listing);
  await network.shell('node', damage);
  expect(await network.shell('node', listing)).not.toBe(before);
  // The event arrives in real time. Half a minute is too short for the verification without an event.
  let seconds = 0;
  await until(async () => {
    if (seconds++ < 30) await pass(1);
    return (await network.shell('node', listing)) === before;
  });
  await pass(120 - Math.min(seconds, 30));
  expect((await pass(60)).programs).toEqual([]);
});

test('it restores a sysctl of its bridge within a minute', async () => {
  const file = '/proc/sys/net/ipv4/conf/br-*/route_localnet';
  await network.shell('node', `for file in ${file}; do echo 0 >$file; done`);
  await pass(60);
  expect(await network.shell('node', `cat ${file}`)).toBe('1');
});
