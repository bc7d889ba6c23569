import { readFileSync } from 'node:fs';
import { behavesAsDocker } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { applyObject, liveServices, stackReleases } from '@berth/stack';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { VirtualCluster } from '../../../../test/support/commands/virtual-cluster.ts';
import type { DeployOptions } from '../../src/stack/deploy.ts';
import { showChanges } from '../../src/stack/stack-changes.ts';
import { ClientWithImages } from '../client-with-images.ts';
import { stackCommands } from '../stack-commands.ts';

const [original = '', recorded = ''] = ['yaml', 'jsonl'].map((extension) =>
  readFileSync(new URL(`stack-0.3.0.${extension}`, import.meta.url), 'utf8'),
);

const cluster = await VirtualCluster.open();
afterAll(() => cluster[Symbol.asyncDispose]());
const user = cluster.contextOf();
const { terminal } = user;
const client = new ClientWithImages(user.client);
const commands = stackCommands(cluster, { ...user, client });
const contextOf = () => commands.contextOf('shop');
const read = (text: string) => commands.read('shop', text);

beforeAll(async () => {
  client.images.set('with-volume', { id: 'db', digests: [], volumes: ['/var/lib/other'] });
  await cluster.file('password.txt', 'secret');
  await client.json({ method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: 'shop' } } });
  for (const line of recorded.trimEnd().split('\n'))
    await applyObject(contextOf(), JSON.parse(line), { dryRun: false });
});

const workloads = async () => [...(await liveServices(contextOf())).values()].map(({ workload }) => workload);
const revisions = async () =>
  (await workloads()).map(({ metadata, spec }) => JSON.stringify([metadata.uid, templateOf({ spec })]));

/** Returns the workloads whose pods are replaced, and the services that the deploy reports as left behind. */
async function deployed(text: string, options: Partial<DeployOptions> = {}) {
  const before = await revisions();
  const { code, err } = await commands.deployed('shop', text, { wait: false, ...options });
  expect(code).toBe(0);
  const after = await revisions();
  const replaced = (await workloads()).filter((_, index) => !before.includes(after[index] ?? ''));
  expect(replaced.filter(({ spec }) => !behavesAsDocker(templateOf({ spec }).metadata))).toEqual([]);
  const [, kept = ''] = /until their next update: (.*)\. .*--force-recreate/.exec(err.join('\n')) ?? [];
  return {
    replaced: replaced.map(({ kind, metadata }) => `${kind}/${metadata.name}`).sort(),
    kept: kept.split(', ').sort().join(' '),
  };
}

test('an unchanged stack of 0.3.0 keeps all its pods', async () => {
  const unchanged = { replaced: [], kept: 'admin agent canary db migrate once script vpn web worker' };
  expect(await deployed(original, { dryRun: true })).toEqual(unchanged);
  expect(await deployed(original)).toEqual(unchanged);
  expect([await showChanges(contextOf(), await read(original)), terminal.take().out]).toEqual([0, []]);
  const [found] = await stackReleases(contextOf());
  expect([found?.number, found?.time]).toEqual([1, undefined]);
});

let file = original;

test('a changed service gets the new behavior, and a scaled one keeps its pods', async () => {
  file = file.replace('    init: true\n', '').replace('vpn: {', '$& scale: 2,');
  file = file.replace('  worker:\n', '$&    environment: [A=1]\n');
  expect(await deployed(file)).toEqual({
    replaced: ['Deployment/web', 'Deployment/worker'],
    kept: 'admin agent canary db migrate once script vpn',
  });
  expect(JSON.stringify(await workloads())).toContain('"job/admin, job/once"');
});

test('a Job with a route becomes a Deployment with its next change, and its dependents follow', async () => {
  file = file.replace('restart: on-failure', 'restart: always');
  expect((await deployed(file)).replaced).toEqual(['Deployment/admin', 'Deployment/worker']);
  expect(JSON.stringify(await workloads())).toContain('"deployment/admin, job/once"');
});

test('--force-recreate replaces all pods, once', async () => {
  const { kept, replaced } = await deployed(file, { forceRecreate: true });
  expect([kept, replaced.length]).toEqual(['', 10]);
  expect(await deployed(file)).toEqual({ replaced: [], kept: '' });
});
