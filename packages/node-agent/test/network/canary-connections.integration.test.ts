// Requires: root, nft

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { type Ruleset, rulesetChange, rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';

function rulesetAt(share: number, affinitySeconds: number): Ruleset {
  const stable = ['10.244.1.2', '10.244.1.3'].map((ip) => endpoint(ip, { group: 'web', ready: share < 100 }));
  const canary = endpoint('10.244.1.4', { group: 'web', share, ready: share > 0, serving: share > 0 });
  return serviceRuleset({
    services: [{ ...service([port([...stable, canary])]), affinitySeconds }],
    podCidrs: ['10.244.0.0/16'],
    localNodes: [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: 'a' }],
    createdAddresses: [],
    serviceCidr: '10.96.0.0/16',
    isTaken: () => false,
  });
}

/** Runs in an empty network namespace, in which the addresses of the pods are local. */
const client = `
  import { execSync } from 'node:child_process';
  import { once } from 'node:events';
  import { connect, createServer } from 'node:net';
  execSync('ip link set lo up && ip address add 10.244.1.1/24 dev lo && ip route add 10.96.0.0/16 dev lo src 10.244.1.1');
  const server = createServer((socket) => socket.end(socket.localAddress)).listen(8080, '0.0.0.0');
  await once(server, 'listening');
  const counts = [];
  for (const [rules, connections] of JSON.parse(process.argv[1])) {
    execSync('cat | nft -f -', { input: rules });
    let count = 0;
    for (let made = 0; made < connections; made++)
      count += Number(String(await once(connect(80, '10.96.0.10'), 'data')) === '10.244.1.4');
    counts.push(count);
  }
  console.log(JSON.stringify(counts));
  server.close();
`;

/** The connections to the cluster IP that reach the canary in each step. */
async function atCanary(
  steps: readonly (readonly [share: number, connections: number])[],
  affinitySeconds = 0,
): Promise<number[]> {
  const scripts = steps.map(([share, connections], at) => {
    const [before, after] = [steps[at - 1], rulesetAt(share, affinitySeconds)];
    const lines = before
      ? rulesetChange('t', rulesetAt(before[0], affinitySeconds), after)
      : rulesetReplacement('t', after);
    return [`${lines.join('\n')}\n`, connections];
  });
  const args = ['--net', process.execPath, '--input-type=module', '-e', client, JSON.stringify(scripts)];
  return JSON.parse((await promisify(execFile)('unshare', args)).stdout) as number[];
}

test('5% gives 4 to 6% of 10,000 connections to a cluster IP', async () => {
  const [none, some = 0, all] = await atCanary([
    [0, 200],
    [5, 10_000],
    [100, 200],
  ]);
  expect([none, all]).toEqual([0, 200]);
  // That is 4.6 standard deviations.
  expect(Math.abs(some - 500)).toBeLessThanOrEqual(100);
});

test('ClientIP affinity keeps a client on the canary only until the abort', async () => {
  expect(
    await atCanary(
      [
        [100, 20],
        [5, 20],
        [0, 20],
        [50, 20],
      ],
      600,
    ),
  ).toEqual([20, 20, 0, 0]);
});
