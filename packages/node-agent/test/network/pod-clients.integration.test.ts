// Requires: root, ip, nft

import { expect, test } from 'vitest';
import { nodeRuleset } from '../../src/network/node-ruleset.ts';
import { type Ruleset, rulesetReplacement } from '../../src/network/ruleset.ts';
import { serviceRuleset } from '../../src/network/service-ruleset.ts';
import { PrivateNetwork } from '../support/private-network.ts';

const [otherNode, stranger, pod] = ['192.0.2.2', '192.0.2.99', '10.244.1.2'];

/** A node with two pod addresses and a published port, and a link with another node and a stranger. */
async function openNode(network: PrivateNetwork) {
  await network.add('node', 'link', 'pod');
  await network.link(['node', '192.0.2.1/24'], ['link', `${otherNode}/24`, `${stranger}/24`]);
  await network.link(['node', '10.244.1.1/24'], ['pod', `${pod}/24`, '10.244.1.3/24']);
  await network.shell('node', 'echo 1 >/proc/sys/net/ipv4/ip_forward');
  await network.shell('link', 'ip route add default via 192.0.2.1');
  await network.shell('pod', 'ip route add default via 10.244.1.1');
  const apply = (table: string, rules: Ruleset) =>
    network.shell('node', `nft '${rulesetReplacement(table, rules).join('; ')}'`);
  const openedPorts = [{ protocol: 'tcp', hostIp: '', hostPort: 80, containerPort: 80, podIp: pod }] as const;
  await apply('node', nodeRuleset({ bridge: 'to-pod', openedPorts, nodeIps: [] }));
  return {
    apply,
    run: async (host: string, code: string) =>
      (await network.commands(host).run(process.execPath, ['-e', code])).trim(),
  };
}

test.each([
  ['none', false],
  ['198.51.100.0/24', false],
  ['not a range', false],
  ['198.51.100.0/24, 192.0.2.96/28', true],
  ['all', true],
  [undefined, true],
])('with podClients=%s, a stranger reaches pod and cluster IPs: %s', async (podClients, isOpen) => {
  await using network = new PrivateNetwork();
  const { apply, run } = await openNode(network);
  const localNodes = [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: '', podClients }];
  const host = { podCidrs: ['10.244.0.0/16'], serviceCidr: '10.96.0.0/16', hostAddresses: [otherNode], localNodes };
  await apply('services', serviceRuleset({ ...host, createdAddresses: [], services: [], isTaken: () => false }));
  await network.shell('node', `ip route add default via ${pod}`);
  // Nothing listens, so a connection that passes the filter is refused at once.
  const calls = [
    [otherNode, pod],
    [stranger, '192.0.2.1'],
    [stranger, pod],
    [stranger, '10.96.0.5'],
  ];
  const code = `Promise.all(${JSON.stringify(calls)}.map(([localAddress, host]) => new Promise((done) =>
    net.connect({ localAddress, host, port: 80 }).on('error', ({ code }) => done(code === 'ECONNREFUSED'))
      .setTimeout(1000, () => setImmediate(done, false)),
  ))).then((all) => process.stdout.write(JSON.stringify(all), () => process.exit()))`;
  expect(JSON.parse(await run('link', code))).toEqual([true, true, isOpen, isOpen]);
});

test("a flood of DNS queries is dropped, and those of the pod's neighbour are not", async () => {
  await using network = new PrivateNetwork();
  const { apply, run } = await openNode(network);
  const rules = [pod, '10.244.1.3'].map((ip) => `ip saddr ${ip} udp dport 53 counter drop`);
  await apply('count', {
    sets: new Map(),
    chains: new Map([['c', { hook: 'type filter hook input priority 0;', rules }]]),
  });
  await run(
    'pod',
    `const [flood, calm] = ['${pod}', '10.244.1.3'].map((ip) => dgram.createSocket('udp4').bind(0, ip));
    (async () => {
      for (let at = 0; at < 60000; at++) await new Promise((done) => (at % 100 ? flood : calm).send('?', 53, '10.244.1.1', done));
      process.exit();
    })()`,
  );
  const [flood, calm] = [...(await network.shell('node', 'nft list table count')).matchAll(/packets (\d+)/g)].map(
    ([, count]) => Number(count),
  );
  expect(calm).toBe(600);
  expect(flood).toBeGreaterThanOrEqual(4000);
  expect(flood).toBeLessThan(59_400);
});
