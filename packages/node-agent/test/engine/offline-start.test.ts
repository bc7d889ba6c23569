// Requires: root, docker, busybox, ip, nft, iptables, conntrack

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { realWorld, type World } from '@berth/world';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Agent, startAgent } from '../../src/agent.ts';
import { cleanup } from '../../src/cleanup.ts';
import { IdentityFiles, type NodeIdentity } from '../../src/identity/node-identity.ts';
import { decodeGeneration } from '../../src/offline/generation.ts';
import { offlineWaitMs } from '../../src/offline/offline-start.ts';
import { decideStart } from '../../src/offline/start-decision.ts';
import { EngineNode, engine, machine, testImage, untilTerminated } from '../support/engine-node.ts';

/** Shortens the wait for a server. */
const world: World = {
  ...realWorld,
  timers: { ...realWorld.timers, after: (ms, run) => realWorld.timers.after(ms === offlineWaitMs ? 2_500 : ms, run) },
};
const tag = `berth.test/offline:${process.pid}`;
let node: EngineNode;
let file: string;

beforeAll(async () => {
  node = await EngineNode.open({ offlineStartMs: 3_600_000, spareSandboxes: 0, world });
  file = join(node.dataDir, 'offline-start');
  node.server.synced();
  await engine.tagImage(testImage, tag);
});
afterAll(async () => {
  await node[Symbol.asyncDispose]();
  if ((await engine.inspectImage(tag)) !== undefined) machine('docker', 'image', 'rm', tag);
});

async function running(pod: string): Promise<string | undefined> {
  const all = await engine.list({ 'berth.dev/uid': `${node.name}-${pod}`, 'berth.dev/role': 'container' });
  return all.find(({ state }) => state.kind === 'running')?.id;
}

async function losePower(): Promise<void> {
  await node.stop();
  machine('docker', 'kill', ...(await engine.list({ 'berth.dev/node': node.name })).map(({ id }) => id));
  machine('sh', '-c', 'rm -rf "$0"/*', node.runtimeDir);
}

test('a node with an expired certificate starts a pod with its address, Secret, token and image', async () => {
  const { server } = node;
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'key', namespace: 'default' } };
  server.config('Secret', { ...secret, data: { key: Buffer.from('s3cret ').toString('base64') } });
  const sources = [{ secret: { name: 'key' } }, { serviceAccountToken: { path: 'token' } }];
  const container = { image: tag, command: untilTerminated(), volumeMounts: [{ name: 'v', mountPath: '/v' }] };
  const spec = { volumes: [{ name: 'v', projected: { sources } }] };
  // The first address goes to a pod that does not start again, so a new allocation would differ.
  const bare = await node.run(node.pod('bare', { command: untilTerminated() }));
  const web = await node.run(node.pod('web', container, { ...spec, tolerations: [{ operator: 'Exists' }] }));
  const address = server.statusOf('web')?.podIP;
  await losePower();
  expect(statSync(file).mode & 0o777).toBe(0o600);
  machine('docker', 'container', 'rm', ...(await engine.list({ 'berth.dev/node': node.name })).map(({ id }) => id));
  machine('docker', 'image', 'rm', tag);
  const files = new IdentityFiles(node.dataDir);
  const identity = (await files.load()) as NodeIdentity;
  await files.save({ ...identity, ...node.ca.issue('system:nodes', `system:node:${node.name}`, -0.001) });

  let id = '';
  {
    await using agent: Agent = await startAgent({ ...node.options(), metricsListen: '127.0.0.1:0' });
    await expect.poll(() => running('web')).toBeDefined();
    id = (await running('web')) ?? '';
    expect(machine('docker', 'exec', id, 'cat', '/v/key', '/v/token')).toBe('s3cret token 1 for the API server');
    expect(machine('docker', 'exec', id, 'ip', 'address')).toContain(`${address}/32`);
    expect(await running('bare')).toBeUndefined();
    const metrics = await (await fetch(`http://127.0.0.1:${agent.metricsPort}/metrics`)).text();
    expect(metrics).toContain('berth_agent_offline_start 1');
    expect(metrics).toContain('omitted_pod{namespace="default",pod="bare",reason="NoToleration"} 1');
  }

  await files.save(identity);
  server.seen.clear();
  await node.boot();
  server.config('Secret', secret);
  for (const pod of [bare, web]) server.assign(pod);
  server.synced();
  await server.until('both pods run', () =>
    ['bare', 'web'].every((name) => server.statusOf(name)?.phase === 'Running'),
  );
  expect(node.containerId('web')).toBe(id);
  await expect.poll(() => node.exec('web', ['cat', '/v/token'])).toBe('token 2 for the API server');
  expect(server.events.filter(({ reason }) => reason.startsWith('Offline'))).toMatchObject([
    { reason: 'OfflineStart', podName: '', message: expect.stringContaining('Pods started: 1. Pods left out: 1.') },
    { reason: 'OfflineStartOmitted', podName: 'bare' },
  ]);
  await node.delete(web);
  const saved = decideStart(decodeGeneration(readFileSync(file))).values();
  expect([...saved].filter(({ omission }) => omission === undefined)).toEqual([]);
});

test('the state is erased without the flag, by a cleanup, and when the node is removed', async () => {
  const bootAndSave = async (): Promise<void> => {
    await node.boot();
    node.server.synced();
    await expect.poll(() => existsSync(file)).toBe(true);
  };
  await node.stop();
  await node.boot({ offlineStartMs: undefined });
  node.server.synced();
  await node.run(node.pod('plain', { command: untilTerminated() }));
  await node.stop();
  expect(existsSync(file)).toBe(false);

  await bootAndSave();
  await node.stop();
  await cleanup({ nodeName: node.name, dataDir: node.dataDir });
  expect(existsSync(file)).toBe(false);

  await bootAndSave();
  node.server.rejectAll({ code: status.UNAUTHENTICATED, details: 'the node was removed' });
  await expect.poll(() => existsSync(file)).toBe(false);
});
