import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseCidr } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import type { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ClusterNetwork } from '../../src/network/cluster-network.ts';
import type { NftTool } from '../../src/network/nft-tool.ts';
import { NodeReach } from '../../src/network/node-reach.ts';

test('flows to a removed endpoint are dropped even if applying the table needed a retry', async () => {
  const filePrefix = mkdtempSync(join(tmpdir(), 'berth-flows-'));
  onTestFinished(() => rmSync(filePrefix, { recursive: true }));
  const dropped: string[] = [];
  const run = async (program: string, args: readonly string[]) => {
    if (program === 'conntrack' && args[0] === '-D') dropped.push(args[args.indexOf('--reply-src') + 1] ?? '');
    return program === 'ip' ? '[]' : '';
  };
  let fails = false;
  const apply = async (_lines: readonly string[]) => {
    if (fails) throw new Error('nft was killed');
  };
  const world = new FakeWorld();
  const applied = Promise.withResolvers<void>();
  const versions: number[] = [];
  using network = new ClusterNetwork({
    reach: new NodeReach('node-1'),
    commands: { filePrefix, run } as HostCommands,
    nft: { apply } as NftTool,
    scope: { clusterId: 'c', nodeName: 'n1' },
    podCidr: parseCidr('10.244.0.0/16'),
    serviceCidr: undefined,
    world,
    log: silentLog,
    onApplied({ version }) {
      versions.push(version);
      applied.resolve();
    },
    onSharing: () => undefined,
  });
  const offer = (version: number, ip: string) =>
    network.offer({ version, routes: [], services: [service([port([endpoint(ip)], { protocol: 'UDP' })])] });
  offer(1, '10.244.1.2');
  await applied.promise;
  fails = true;
  offer(2, '10.244.1.3');
  await world.advance(0);
  fails = false;
  await world.advance(1000);
  expect([versions.at(-1), dropped]).toEqual([2, ['10.244.1.2']]);
});
