import { parseCidr, sealAnnotation } from '@berth/api';
import { FakeWorld, temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import type { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import type { NftTool } from '../../src/network/nft-tool.ts';
import type { ObservedContainer } from '../../src/pod-model/observed-container.ts';
import { SealEnforcer } from '../../src/seal/seal-enforcer.ts';
import { sealRulesets } from '../../src/seal/seal-ruleset.ts';

const range = parseCidr('10.244.1.0/24');
const ranges = { clusterCidr: '10.244.0.0/16', serviceCidr: '10.96.0.0/16' };

test('only peers and the resolver are open, so the metadata address 169.254.169.254 is refused', () => {
  const sandboxes = [{ id: 'a', address: '10.244.1.2', namespace: 'x', namespaceUid: 'x', service: 'web' }];
  // The servers still list 10.244.1.9, which this node may have given to another pod.
  const peers = new Map([
    ['x', ['10.244.1.9', '10.244.2.2']],
    ['y', ['10.244.2.3']],
  ]);
  const { chains, sets } = sealRulesets({ sandboxes, peers, bridge: 'br', range, ...ranges }).ip;
  const chain = sets.get('from-pods')?.elements?.get('10.244.1.2')?.replace('jump ', '') ?? '';
  const allowed = chain.replace('from', 'peers');
  expect([...(sets.get(allowed)?.elements?.keys() ?? [])]).toEqual(['10.244.1.2', '10.244.2.2']);
  const proxies = chain.replace('from', 'proxies');
  expect([proxies, 'allowed'].map((name) => sets.get(name)?.elements?.size)).toEqual([0, 0]);
  expect(chains.get(chain)?.rules).toEqual([
    `ip daddr @${allowed} return`,
    `ip daddr @${proxies} ct direction reply return`,
    'ip saddr . ip daddr . tcp dport @allowed ct direction original return',
    expect.stringMatching(/^ip daddr 10\.244\.0\.0\/16 .* drop$/),
    'goto refuse',
  ]);
  expect(chains.get('input')?.rules.slice(1)).toEqual([
    'ct direction reply accept',
    'ip daddr 10.244.1.1 meta l4proto { tcp, udp } th dport 53 accept',
    'goto refuse',
  ]);
  expect(chains.get('refuse')?.rules.at(-1)).toBe('reject');
});

async function agentWith(apply: (commands: string) => void, runtimeDir: string) {
  const sandbox = (id: string, podIp: string) =>
    ({
      id,
      identity: { role: 'sandbox', pod: 'web', namespace: id.replace(/-.*/, ''), podIp },
      state: {},
    }) as ObservedContainer;
  const enforcer = new SealEnforcer({
    commands: { run: async () => '{"nftables":[]}' } as unknown as HostCommands,
    nft: { apply: async (commands: readonly string[]) => apply(commands.join('\n')) } as NftTool,
    ...{ scope: { clusterId: 'c', nodeName: 'n1' }, runtimeDir, world: new FakeWorld(), log: silentLog, ...ranges },
    containers: () => [sandbox('sealed', '10.244.1.2'), sandbox('sealed-host', ''), sandbox('open', '10.244.1.3')],
    namespaceOf: (name) =>
      name === 'sealed' ? { metadata: { annotations: { [sealAnnotation]: 'true' } } } : undefined,
    podOf: () => undefined,
  });
  await enforcer.open(range);
  return enforcer;
}

const admit = (enforcer: SealEnforcer, id: string) =>
  enforcer.admit(id, { metadata: { namespace: id.replace(/-.*/, '') } });

test.each([
  [/ bridge /, 'Operation not supported', 'its kernel lacks the bridge family of nftables'],
  [/./, 'out of memory', 'out of memory'],
])('a node whose nft fails for %s connects ordinary pods, but no sealed one', async (failing, error, reason) => {
  await using directory = await temporaryDirectory('seal');
  await using enforcer = await agentWith((commands) => {
    if (failing.test(commands)) throw new Error(error);
  }, directory.path);
  await expect(admit(enforcer, 'sealed')).rejects.toThrow(`this node cannot seal the namespace sealed: ${reason}`);
  await admit(enforcer, 'open');
  // Its Namespace has left the node since.
  await expect(enforcer.admit('sealed', { metadata: { namespace: 'deleted' } })).rejects.toThrow(reason);
});

test('a sealed sandbox is connected after the kernel has its rules, and never without an address', async () => {
  await using directory = await temporaryDirectory('seal');
  let rules = '';
  await using enforcer = await agentWith((commands) => {
    rules += commands;
  }, directory.path);
  await admit(enforcer, 'sealed');
  expect(rules).toContain('10.244.1.2');
  expect(rules).not.toContain('10.244.1.3');
  expect(enforcer.dnsClientAt('10.244.1.2')?.namespace).toBe('sealed');
  expect(enforcer.dnsClientAt('10.244.1.3')).toBeUndefined();
  await expect(admit(enforcer, 'sealed-host')).rejects.toThrow('no address of its own');
});

test('only an allowed name can open the seal for its addresses', async () => {
  await using directory = await temporaryDirectory('seal');
  await using enforcer = await agentWith(() => undefined, directory.path);
  await admit(enforcer, 'sealed');
  const openings = { proxies: [], allowed: { web: ['pay.example:443'] }, clusterAddresses: [] };
  enforcer.updateOpenings(new Map([['', openings]]));
  const client = enforcer.dnsClientAt('10.244.1.2');
  expect(await client?.openerFor?.('pay.example')?.(['192.0.2.7'])).toEqual(['192.0.2.7']);
  expect(client?.openerFor?.('mail.example')).toBeUndefined();
});
