// Requires: root, nft

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { agentV1 } from '@berth/wire';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { formatHostPorts, hostPortsOf, parseHostPorts, takenHostPort } from '../../src/network/host-ports.ts';
import { nodeRuleset } from '../../src/network/node-ruleset.ts';
import { emptyRuleset, type Ruleset, rulesetChange, rulesetReplacement } from '../../src/network/ruleset.ts';
import { staleFlows } from '../../src/network/service-flows.ts';
import { type PortPredicate, serviceRuleset } from '../../src/network/service-ruleset.ts';
import { usableEndpoints } from '../../src/network/service-targets.ts';
import { aPod } from '../support/fake-node.ts';
import { endpoint, port, service, withInlineEndpoints } from '../support/network-table.ts';

const localNodes = [{ nodeName: 'n1', nodeIp: '192.0.2.1', podCidr: '10.244.1.0/24', zone: 'a' }];

function ruleset(
  services: readonly agentV1.ServiceEntry[],
  isTaken: PortPredicate = () => false,
  nodes = localNodes,
): Ruleset {
  return serviceRuleset({
    services,
    podCidrs: ['10.244.0.0/16'],
    localNodes: nodes,
    createdAddresses: [],
    serviceCidr: '10.96.0.0/16',
    isTaken,
  });
}

const two = [endpoint('10.244.1.2'), endpoint('10.244.2.2', { nodeName: 'n2' })];

test('a service needs one lookup and one rule, regardless of its number of endpoints', () => {
  const { sets, chains } = withInlineEndpoints(ruleset([service([port(two)])]));
  const [[key, verdict] = ['', '']] = sets.get('addresses')?.elements ?? [];
  expect(key).toBe('10.96.0.10 . tcp . 80');
  const chain = chains.get(verdict.replace('goto ', ''));
  expect(chain?.rules).toEqual([
    'meta l4proto tcp dnat ip to numgen random mod 2 map { 0 : 10.244.1.2, 1 : 10.244.2.2 }:8080',
  ]);
});

/** The rules of the chain that a map lookup of this key jumps to. */
function rulesAt(rules: Ruleset, look: 'addresses' | 'node-ports' | 'balancers', key: string): string {
  const { sets, chains } = withInlineEndpoints(rules);
  const verdict = sets.get(look)?.elements?.get(key) ?? '';
  return chains.get(verdict.replace('goto ', ''))?.rules.join('\n') ?? '';
}

test('a service with the same port number for TCP and UDP has separate endpoints for each', () => {
  const dns = ruleset([
    service([
      port([endpoint('10.244.1.2', { port: 5353 })], { name: 'dns', protocol: 'UDP', port: 53, nodePort: 30_053 }),
      port([endpoint('10.244.1.3', { port: 5354 })], { name: 'dns-tcp', port: 53, nodePort: 30_053 }),
    ]),
  ]);
  for (const [look, place] of [
    ['addresses', (protocol: string) => `10.96.0.10 . ${protocol} . 53`],
    ['node-ports', (protocol: string) => `${protocol} . 30053`],
  ] as const) {
    expect(rulesAt(dns, look, place('udp'))).toBe('meta l4proto udp dnat ip to 10.244.1.2:5353');
    expect(rulesAt(dns, look, place('tcp'))).toBe('meta l4proto tcp dnat ip to 10.244.1.3:5354');
  }
});

test('no map has address and port pairs as values, which nft before 1.0 (Debian 11) cannot parse', () => {
  const uneven = [endpoint('10.244.1.2', { port: 81 }), endpoint('10.244.1.2', { port: 82 }), endpoint('10.244.1.3')];
  const rules = [two, uneven].flatMap((endpoints) => rulesetReplacement('t', ruleset([service([port(endpoints)])])));
  expect(rules.filter((rule) => /: \d+\.\d+\.\d+\.\d+ \. /.test(rule))).toEqual([]);
  for (const place of ['10.244.1.2:81', '10.244.1.2:82', '10.244.1.3:8080'])
    expect(rules.filter((rule) => rule.endsWith(`dnat ip to ${place}`))).toHaveLength(1);
});

describe('a service with topology hints', () => {
  const place = '10.96.0.10 . tcp . 80';
  const here = endpoint('10.244.1.2', { forZones: ['a'], forNodes: ['n1'] });
  const beside = endpoint('10.244.2.2', { forZones: ['a'], forNodes: ['n2'] });
  const far = endpoint('10.244.3.2', { forZones: ['b'], forNodes: ['n3'] });
  const withoutNodes = (endpoints: readonly agentV1.Endpoint[]) => endpoints.map((each) => ({ ...each, forNodes: [] }));

  test.each([
    ['endpoints on the same node first', [here, beside, far], ['10.244.1.2']],
    ['endpoints in the same zone if the node has none', [beside, far], ['10.244.2.2']],
    [
      'endpoints in the same zone if there are no node hints',
      withoutNodes([here, beside, far]),
      ['10.244.1.2', '10.244.2.2'],
    ],
    ['all endpoints if the node and the zone have none', [far], ['10.244.3.2']],
    ['all endpoints if one has no hints', [here, endpoint('10.244.3.3')], ['10.244.1.2', '10.244.3.3']],
  ])('uses %s', (_, endpoints, used) => {
    const rules = rulesAt(ruleset([service([port([...endpoints])])]), 'addresses', place);
    expect(rules.match(/10\.244\.\d\.\d/g)).toEqual(used);
  });

  test('distinguishes nodes that share a host', () => {
    const nodes = [...localNodes, { nodeName: 'n3', nodeIp: '192.0.2.1', podCidr: '10.244.3.0/24', zone: 'b' }];
    expect(rulesAt(ruleset([service([port([here, far])])], undefined, nodes), 'addresses', place).split('\n')).toEqual([
      'ip saddr 10.244.1.0/24 meta l4proto tcp dnat ip to 10.244.1.2:8080',
      'ip saddr 10.244.3.0/24 meta l4proto tcp dnat ip to 10.244.3.2:8080',
      'meta l4proto tcp dnat ip to numgen random mod 2 map { 0 : 10.244.1.2, 1 : 10.244.3.2 }:8080',
    ]);
  });
});

describe('a load balancer', () => {
  const balanced = (change: Partial<agentV1.ServiceEntry> = {}) => [
    service([port(two, { balancerIps: ['192.0.2.1', '192.0.2.2'] })], change),
  ];

  test('is served at the address of this host, but not at those of other hosts', () => {
    const rules = ruleset(balanced());
    expect([...(rules.sets.get('balancers')?.elements?.keys() ?? [])]).toEqual([
      '192.0.2.1 . tcp . 80',
      '127.0.0.1 . tcp . 80',
    ]);
    expect(rulesAt(rules, 'balancers', '192.0.2.1 . tcp . 80')).toBe(
      rulesAt(rules, 'addresses', '10.96.0.10 . tcp . 80'),
    );
  });

  test('applies its source ranges only at its own address', () => {
    const rules = ruleset(balanced({ sourceRanges: ['198.51.100.0/24', '203.0.113.7/32'] }));
    expect(rulesAt(rules, 'balancers', '192.0.2.1 . tcp . 80').split('\n')).toEqual([
      expect.stringMatching(/^ip saddr 198\.51\.100\.0\/24 goto svc-/),
      expect.stringMatching(/^ip saddr 203\.0\.113\.7\/32 goto svc-/),
      'drop',
    ]);
    expect(rulesAt(rules, 'addresses', '10.96.0.10 . tcp . 80')).toContain('dnat ip to');
  });

  test('does not take a port on which a host process listens', () => {
    const isTaken = (protocol: string, ip: string, number: number) =>
      `${protocol} ${ip} ${number}` === 'tcp 192.0.2.1 80';
    expect(ruleset(balanced(), isTaken).sets.get('balancers')?.elements?.size).toBe(0);
  });
});

test('only local endpoints get hairpin entries', () => {
  expect([
    ...(ruleset([service([port(two)])])
      .sets.get('hairpins')
      ?.elements?.keys() ?? []),
  ]).toEqual(['10.244.1.2 . 10.244.1.2']);
});

test('endpoints outside the pod network are tracked separately', () => {
  const { sets } = ruleset([service([port([...two, endpoint('192.0.2.7')])])]);
  expect([...(sets.get('other-endpoints')?.elements?.keys() ?? [])]).toEqual(['192.0.2.7']);
});

test('a service without endpoints rejects connections, and a headless service gets no rules', () => {
  const { sets } = ruleset([service([port([])]), service([port(two)], { name: 'bare', clusterIp: '' })]);
  expect([...(sets.get('refused')?.elements?.keys() ?? [])]).toEqual(['10.96.0.10 . tcp . 80']);
  expect(sets.get('addresses')?.elements?.size).toBe(0);
});

test('changing one service does not touch the others', () => {
  const others = Array.from({ length: 50 }, (_, index) =>
    service([port(two)], { name: `s${index}`, clusterIp: `10.96.1.${index}` }),
  );
  const before = ruleset([...others, service([port(two)])]);
  const after = ruleset([...others, service([port([endpoint('10.244.1.9')])])]);
  const change = rulesetChange('t', before, after);
  expect(change.filter((command) => command.startsWith('add rule'))).toHaveLength(1);
  expect(change.length).toBeLessThan(6);
  expect(rulesetChange('t', after, after)).toEqual([]);
});

test('session affinity entries survive the addition of an endpoint', () => {
  const sticky = { affinitySeconds: 60 };
  const before = ruleset([service([port(two)], sticky)]);
  const after = ruleset([service([port([...two, endpoint('10.244.1.9')])], sticky)]);
  const change = rulesetChange('t', before, after).join('\n');
  expect(change.match(/add set/g)).toHaveLength(1);
  expect(change).not.toMatch(/delete set/);
});

/** Applies the commands to the real kernel, in a new network namespace. */
function kernelAccepts(batches: readonly (readonly string[])[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'berth-rules-'));
  try {
    const files = batches.map((commands, index) => {
      const file = join(directory, `${index}.nft`);
      writeFileSync(file, `${commands.join('\n')}\n`);
      return file;
    });
    const script = [...files.map((file) => `nft -f ${file}`), 'nft -j list table ip t'].join(' && ');
    return execFileSync('unshare', ['--net', 'sh', '-c', script], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

const someEndpoints = fc
  .uniqueArray(fc.integer({ min: 2, max: 6 }), { maxLength: 3 })
  .map((numbers) =>
    numbers.map((number) =>
      endpoint(`10.244.${number % 2 === 0 ? 1 : 2}.${number}`, { nodeName: number % 2 === 0 ? 'n1' : 'n2' }),
    ),
  );
const someService = fc.record({
  number: fc.integer({ min: 1, max: 4 }),
  endpoints: someEndpoints,
  udp: fc.boolean(),
  affinitySeconds: fc.constantFrom(0, 0, 600),
  nodePort: fc.boolean(),
  external: fc.boolean(),
  internalLocal: fc.boolean(),
  externalLocal: fc.boolean(),
  balanced: fc.constantFrom<string[]>([], ['192.0.2.1']),
  sourceRanges: fc.constantFrom<string[]>([], ['198.51.100.0/24', '198.51.0.0/16']),
  /** A second port with the same number, the other protocol, and endpoints with differing ports. */
  second: someEndpoints.map((endpoints) => endpoints.map((each, index) => ({ ...each, port: 8080 + index }))),
});
const someTable = fc.uniqueArray(someService, { selector: ({ number }) => number, maxLength: 4 }).map((entries) =>
  entries.map((entry) =>
    service(
      [
        port(entry.endpoints, {
          protocol: entry.udp ? 'UDP' : 'TCP',
          nodePort: entry.nodePort ? 30_000 + entry.number : 0,
          balancerIps: entry.balanced,
        }),
        port(entry.second, { name: 'second', protocol: entry.udp ? 'TCP' : 'UDP', balancerIps: entry.balanced }),
      ],
      {
        name: `s${entry.number}`,
        clusterIp: `10.96.0.${entry.number}`,
        affinitySeconds: entry.affinitySeconds,
        sourceRanges: entry.sourceRanges,
        externalIps: entry.external ? [`198.51.100.${entry.number}`] : [],
        internalTrafficPolicy: entry.internalLocal ? 'Local' : 'Cluster',
        externalTrafficPolicy: entry.externalLocal ? 'Local' : 'Cluster',
      },
    ),
  ),
);

/** Normalizes a listing by removing what the kernel numbers arbitrarily. */
function normal(listing: string): string {
  const { nftables } = JSON.parse(listing) as { nftables: Record<string, { name?: string; chain?: string }>[] };
  const lines = nftables.map((entry) => JSON.stringify(entry, (key, value) => (key === 'handle' ? undefined : value)));
  return lines
    .filter((line) => !line.includes('metainfo'))
    .map(sortElements)
    .sort()
    .join('\n');
}

function sortElements(line: string): string {
  const entry = JSON.parse(line) as Record<string, { elem?: unknown[] }>;
  for (const value of Object.values(entry))
    value.elem?.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  return JSON.stringify(entry);
}

test('the kernel accepts every incremental change, with the same result as a full replacement', async () => {
  await fc.assert(
    fc.property(fc.array(someTable, { minLength: 2, maxLength: 5 }), (tables) => {
      const rulesets = tables.map((services) => ruleset(services));
      const steps = rulesets.map((to, index) => {
        const from = rulesets[index - 1];
        return from === undefined ? rulesetReplacement('t', to) : rulesetChange('t', from, to);
      });
      const last = rulesets.at(-1) ?? emptyRuleset;
      const changed = kernelAccepts(steps.filter((step) => step.length > 0));
      expect(normal(changed)).toBe(normal(kernelAccepts([rulesetReplacement('t', last)])));
    }),
    { numRuns: 12 },
  );
});

test('the kernel accepts the removal of a chain together with the map that leads to it', () => {
  const elements = new Map([['10.244.1.2', 'goto pod']]);
  const isolating: Ruleset = {
    sets: new Map([['pods', { kind: 'map', declaration: 'type ipv4_addr : verdict;', elements }]]),
    chains: new Map([['pod', { rules: ['drop'] }]]),
  };
  const steps = [rulesetReplacement('t', isolating), rulesetChange('t', isolating, emptyRuleset)];
  expect(kernelAccepts(steps)).not.toContain('pod');
});

test('the kernel accepts the table of a node', () => {
  const ports = ['tcp:80:8080:', 'udp:53:5353:192.0.2.1']
    .flatMap(parseHostPorts)
    .map((each) => ({ ...each, podIp: '10.244.1.2' }));
  for (const nodeIps of [[], ['192.0.2.1', '192.0.2.2']]) {
    const wanted = nodeRuleset({ bridge: 'br-1', openedPorts: ports, nodeIps });
    expect(kernelAccepts([rulesetReplacement('t', wanted)])).toContain('192.0.2.1');
  }
});

test('host ports round-trip through a label, and hostNetwork pods have none', () => {
  const ports = [
    { containerPort: 80, hostPort: 8080 },
    { containerPort: 53, hostPort: 53, protocol: 'UDP', hostIP: '192.0.2.1' },
    { containerPort: 81 },
  ];
  const pod = aPod({ containers: [{ name: 'web', ports }] });
  expect(formatHostPorts(hostPortsOf(pod))).toBe('tcp:8080:80:,udp:53:53:192.0.2.1');
  expect(parseHostPorts(formatHostPorts(hostPortsOf(pod)))).toEqual(hostPortsOf(pod));
  expect(hostPortsOf(aPod({ hostNetwork: true, containers: pod.spec.containers }))).toEqual([]);
});

test('host ports conflict if they have the same address, or if either has none', () => {
  const ports = (text: string) => parseHostPorts(text);
  const held = ports('tcp:80:8080:,udp:53:53:192.0.2.1');
  expect(takenHostPort(ports('tcp:81:1:,tcp:80:1:192.0.2.1'), held)).toMatchObject({ hostPort: 80 });
  expect(takenHostPort(ports('udp:53:1:'), held)).toMatchObject({ protocol: 'udp' });
  expect(takenHostPort(ports('udp:80:1:,udp:53:1:192.0.2.2,tcp:53:1:'), held)).toBeUndefined();
});

test('TCP flows are dropped when their endpoint is removed, and UDP flows as soon as it takes no new flows', () => {
  const tables = (change: Partial<agentV1.Endpoint> | undefined, protocol: string) => {
    const endpoints = change === undefined ? [] : [endpoint('10.244.1.2', change)];
    return [service([port([...endpoints, endpoint('10.244.1.3')], { protocol })])];
  };
  const ending = { ready: false, serving: true, terminating: true };
  for (const [protocol, whenEnding] of [
    ['TCP', 0],
    ['UDP', 1],
  ] as const) {
    expect(staleFlows(tables({}, protocol), tables(ending, protocol))).toHaveLength(whenEnding);
    expect(staleFlows(tables({}, protocol), tables(undefined, protocol))).toEqual([
      { protocol: protocol.toLowerCase(), ip: '10.244.1.2', port: 8080 },
    ]);
  }
});

test('connections go to ready endpoints, else to serving and terminating ones, and never to others', () => {
  const others = [
    endpoint('starting', { ready: false, serving: false, terminating: false }),
    endpoint('ending', { ready: false, serving: true, terminating: true }),
    endpoint('ended', { ready: false, serving: false, terminating: true }),
    endpoint('held back', { ready: false, serving: true, terminating: false }),
  ];
  expect(usableEndpoints([...others, endpoint('ready')]).map(({ ip }) => ip)).toEqual(['ready']);
  expect(usableEndpoints(others).map(({ ip }) => ip)).toEqual(['ending']);
});
