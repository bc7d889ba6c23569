import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { FakeWorld, temporaryDirectory } from '@berth/testing';
import { BuildDirectory } from '@berth/upgrade';
import { expect, test } from 'vitest';
import type { AgentOptions } from '../src/agent-options.ts';
import { silentLog } from '../src/logging/log.ts';
import type { NodeHealth } from '../src/node/node-status.ts';
import { type NodeUpgradeOptions, openNodeUpgrades } from '../src/node-upgrades.ts';
import { NodeSections } from '../src/session/node-sections.ts';

test('a new build is accepted only once it has applied the network rules', async () => {
  await using data = await temporaryDirectory('node-upgrades');
  await mkdir(join(data.path, 'builds/trial'), { recursive: true });
  const [builds, world, log] = [new BuildDirectory(data.path), new FakeWorld(), silentLog];
  const healthy: NodeHealth = { engineResponds: true, problems: {}, images: [] };
  const watch: { health: NodeHealth } = { health: { ...healthy, isNetworkPending: true } };
  const reports = { sectionApplied: () => undefined, sectionReport: () => undefined };
  const sections = new NodeSections({ reports, world, log });
  const parts: Partial<NodeUpgradeOptions> = { sections, watch, world, log, notReady: () => [] };
  using _upgrades = openNodeUpgrades({ dataDir: data.path } as AgentOptions, parts as NodeUpgradeOptions);
  const state = async () => {
    await world.advance(1_000);
    return builds.isOnTrial ? await builds.read('unhealthy') : 'accepted';
  };
  await expect.poll(state).toBe('the network rules are not applied yet');
  const failure = { reason: 'AgentWorkFailing', message: 'nft: ended by SIGSEGV' };
  watch.health = { ...healthy, problems: { NetworkUnavailable: failure } };
  await expect.poll(state).toBe(failure.message);
  watch.health = { ...healthy, problems: { AgentDegraded: failure } };
  await expect.poll(state).toBe('accepted');
});
