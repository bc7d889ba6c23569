import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseCidr } from '@berth/api';
import { afterAll, expect, test } from 'vitest';
import { gatewayOf } from '../../packages/node-agent/src/network/address-pool.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { containerRuns } from '../system/support/docker.ts';
import { spreadOver, webDeployment } from '../system/support/manifests.ts';
import { copyTestImages } from '../system/support/test-image.ts';
import { makePackage, otherVersion, untilUpgradeEnds, upgradeStatus } from '../system/support/upgrade.ts';
import { until } from '../system/support/waiting.ts';

const nodes = [1, 2, 3, 4, 5, 6].map((number) => `node-${number}`);
const home = mkdtempSync(join(tmpdir(), 'berth-upgrade-'));
const rebootRequest = join(home, 'reboot-requested');
const withinMs = 300_000;
const goodVersion = otherVersion('good');

const cluster = suiteWithCluster(async (each) => {
  await each.dev('up', '--isolated', '--dcs', '2', '--nodes', '3', '--port', '0');
  await copyTestImages(nodes.map((name) => each.engineSocket(name)));
  const spec = { topologySpreadConstraints: [spreadOver('kubernetes.io/hostname', 'web')] };
  await each.kubectl.apply(webDeployment({ name: 'web', replicas: 6, spec }));
  await each.kubectl.run('expose', 'deployment', 'web', '--port=80', '--target-port=8080');
  await each.kubectl.run('rollout', 'status', 'deployment', 'web', '--timeout=120s');
});
afterAll(() => rmSync(home, { recursive: true, force: true }));

/** A package that runs this checkout under another version, with a reboot command that only creates a file. */
function packageOf(version: string, failingNode = 'none'): Promise<string> {
  writeFileSync(join(home, 'reboot'), `#!/bin/sh\ntouch ${rebootRequest}\n`, { mode: 0o755 });
  const prelude = `case "$* " in *'--name ${failingNode} '*) exit 1 ;; *--help*) exit 0 ;; esac
[ "$1" != agent ] || set -- "$@" --reboot-command ${home}/reboot`;
  return makePackage(home, version, prelude);
}

const status = () => upgradeStatus(cluster);

async function versions(): Promise<Readonly<Record<string, string | undefined>>> {
  return Object.fromEntries((await status()).machines.map(({ name, version }) => [name, version]));
}

/** Resolves the Service and sends it requests from a node until the function is called, which returns the counts. */
async function startLoad(): Promise<() => Promise<{ readonly sent: number; readonly failures: readonly string[] }>> {
  const ip = (await cluster.kubectl.run('get', 'service', 'web', '-o', 'jsonpath={.spec.clusterIP}')).trim();
  const podCidr = await cluster.kubectl.run('get', 'node', 'node-1', '-o', 'jsonpath={.spec.podCIDR}');
  const program = `let sent = 0, isDone = false; const failures = [];
    const resolver = new (require('node:dns').Resolver)();
    resolver.setServers(['${gatewayOf(parseCidr(podCidr))}']);
    setInterval(() => resolver.resolve4('web.default.svc.cluster.local', (error) => error && failures.push(error.message)), 200).unref();
    process.stdin.resume().on('end', () => { isDone = true; });
    const next = () => isDone ? console.log(JSON.stringify({ sent, failures })) :
      require('node:http').get('http://${ip}/', { agent: false, signal: AbortSignal.timeout(10000) }, (response) => {
        if (response.resume().statusCode !== 200) failures.push('status ' + response.statusCode);
      }).on('error', (error) => failures.push(new Date().toISOString() + ' ' + error.message))
        .on('close', () => { sent++; setTimeout(next, 50); });
    next();`;
  const load = spawn('ip', ['netns', 'exec', 'berth-node-1', process.execPath, '-e', program]);
  await once(load, 'spawn');
  const output = text(load.stdout);
  return async () => {
    load.stdin.end();
    return JSON.parse(await output);
  };
}

/** Runs `work` under load, and checks that no request has failed and that the same containers still run. */
async function withoutDisruption(work: () => Promise<void>): Promise<void> {
  const engines = nodes.map((name) => cluster.engineOf(name));
  const before = await Promise.all(engines.map((engine) => engine.runningOf({ namespace: 'default' })));
  const stopLoad = await startLoad();
  let load: Awaited<ReturnType<typeof stopLoad>>;
  try {
    await work();
  } finally {
    load = await stopLoad();
  }
  expect.soft(load.failures).toEqual([]);
  expect(load.sent).toBeGreaterThan(0);
  for (const [index, engine] of engines.entries()) {
    const containers = before[index] ?? [];
    if (containers.length > 0)
      expect(containerRuns(await engine.inspect(containers.map(({ Id }) => Id)))).toEqual(containerRuns(containers));
  }
}

test('six nodes are upgraded with two slots under load: no request fails and no container restarts', async () => {
  const file = await packageOf(goodVersion);
  await withoutDisruption(async () => {
    const output = await cluster.berth('upgrade', 'apply', file, '--slots', '2', '--detach');
    expect(output).toContain('wave 4: node/node-1, node/node-2\nwave 5: node/node-3\n');
    await untilUpgradeEnds(cluster);
  });
  expect((await status()).upgrade).toMatchObject({ phase: 'completed', failures: {} });
  expect(Object.values(await versions())).toEqual(Array(9).fill(goodVersion));
});

test('with a build that fails on the third node, that node returns to the old one and the rest are untouched', async () => {
  const file = await packageOf(otherVersion('bad'), 'node-3');
  await withoutDisruption(async () => {
    await cluster.berth('upgrade', 'apply', file, '--detach');
    await untilUpgradeEnds(cluster);
  });
  expect(await cluster.berth('upgrade', 'status')).toMatch(
    /node-3 .*failed: the new build exited with status 1; returned to [\d.]+\+good/,
  );
  const found = await versions();
  expect(nodes.map((name) => found[name]?.split('+')[1])).toEqual(['bad', 'bad', 'good', 'good', 'good', 'good']);
  for (const name of nodes.slice(3))
    expect(cluster.logTail(name, 10_000).match(/is running in cluster/g)).toHaveLength(2);
});

test('a node is drained before its reboot, starts with its upgraded build, and is uncordoned', async () => {
  const podsOnNode = () => cluster.kubectl.run('get', 'pods', '--field-selector=spec.nodeName=node-6', '-o', 'name');
  expect(await podsOnNode()).not.toBe('');
  await cluster.berth('node', 'reboot', 'node-6', '--detach');
  await until({
    what: 'the reboot command has run',
    withinMs,
    poll: () => existsSync(rebootRequest),
    condition: Boolean,
  });
  expect(await podsOnNode()).toBe('');
  await cluster.dev('kill', 'node-6');
  await cluster.dev('start', 'node-6');
  const { machines } = await until({
    what: 'the reboot is done',
    withinMs,
    poll: status,
    condition: ({ reboots }) => reboots[0]?.phase === 'done',
  });
  expect(machines.find(({ name }) => name === 'node-6')).toMatchObject({ isCordoned: false, version: goodVersion });
});
