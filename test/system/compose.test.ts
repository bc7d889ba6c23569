// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, docker-compose

import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ensureHelloImage } from '../../packages/cli/src/dev/demo/deploy-hello.ts';
import { helloImage, helloManifests } from '../../packages/cli/src/dev/demo/hello-manifests.ts';
import { hostEngineSocket } from '../../packages/cli/src/dev/host-engine.ts';
import { afterFailure } from '../after-failure.ts';
import { makeMachineBase } from '../images/machine-base.ts';
import { attempt, root, run } from './support/command.ts';
import { Docker } from './support/docker.ts';
import { expectNoLeftovers } from './support/expect-no-leftovers.ts';
import { distinctResponses, httpGet } from './support/http-get.ts';
import { keepLogText } from './support/kept-logs.ts';
import { Kubectl, kubectlPrograms } from './support/kubectl.ts';
import { berthResources } from './support/leftovers.ts';
import { webDeployment } from './support/manifests.ts';
import { untilWriteAcknowledged } from './support/rejected-writes.ts';
import { ensureTestImages } from './support/test-image.ts';
import { until } from './support/waiting.ts';

const directory = join(tmpdir(), 'berth-compose-test');
const agentsDirectory = '/var/lib/berth-compose';
const baseImage = 'berth.test/machine-base:1';
const berthImage = 'berth.invalid/berth:local';
const overrideFile = join(directory, 'override.json');
const environment = {
  BERTH_BASE_IMAGE: baseImage,
  COMPOSE_PROJECT_NAME: 'berth-compose-test',
  COMPOSE_FILE: `docker-compose.yml:${overrideFile}`,
};
const waitTimeoutMs = 90_000;

const hasPlugin = (await attempt('docker', ['compose', 'version'])).code === 0;
const composeOptions = { env: environment, timeoutMs: 600_000 };
const compose = (...args: readonly string[]): Promise<string> =>
  hasPlugin ? run('docker', ['compose', ...args], composeOptions) : run('docker-compose', args, composeOptions);

const [program] = kubectlPrograms();
const kubeconfig = join(directory, 'kubeconfig');
const kubectl = new Kubectl({ program, kubeconfig, cacheDir: join(directory, 'kubectl-cache') });
let before: readonly string[] = [];

/** Removes the cluster with the commands from docs/reference/berth-in-compose.md. */
async function takeDown(): Promise<void> {
  await compose('stop');
  await compose('run', '--rm', 'cleanup');
  await compose('down', '--volumes');
}

/** These tests do not cover failover, so a node that stalls on a busy machine must not get replacement pods. */
function writeOverride(): void {
  const commands = readFileSync(`${root}docker-compose.yml`, 'utf8').matchAll(
    /^ +command: (server --name (\S+) .*)$/gm,
  );
  const servers = [...commands].map(([, command, name]) => [
    name,
    { command: `${command} --node-loss-after 10m --new-leader-grace 10m` },
  ]);
  expect(servers).toHaveLength(3);
  mkdirSync(directory, { recursive: true });
  writeFileSync(overrideFile, JSON.stringify({ services: Object.fromEntries(servers) }));
}

beforeAll(async () => {
  writeOverride();
  if (existsSync(agentsDirectory)) await takeDown();
  before = await berthResources(agentsDirectory);
  await Promise.all([makeMachineBase(baseImage), ensureTestImages()]);
  await attempt('docker', ['image', 'rm', '--force', berthImage]);
  await compose('up', '--detach');
});

afterAll(async () => {
  if (existsSync(agentsDirectory)) await takeDown();
  await attempt('docker', ['image', 'rm', '--force', berthImage, baseImage, helloImage]);
  rmSync(directory, { recursive: true, force: true });
});

afterFailure(() => keepLogText(() => compose('logs', '--no-color', '--timestamps')));

test('kubectl sees 4 Ready nodes in 2 zones, with the kubeconfig of the documented command', async () => {
  const command = 'exec -T server-1 berth kubeconfig --data-dir /data --server https://127.0.0.1:6443';
  writeFileSync(kubeconfig, await compose(...command.split(' ')));
  const nodes = await until({
    what: '4 nodes are Ready',
    withinMs: waitTimeoutMs,
    poll: () => kubectl.run('get', 'nodes', '--no-headers', '-L', 'topology.kubernetes.io/zone'),
    condition: (table) => table.match(/ Ready /g)?.length === 4,
  });
  const zones = nodes
    .trim()
    .split('\n')
    .map((line) => [line.split(/ +/)[0], line.split(/ +/).at(-1)]);
  expect(zones).toEqual([
    ['node-1', 'dc-1'],
    ['node-2', 'dc-1'],
    ['node-3', 'dc-2'],
    ['node-4', 'dc-2'],
  ]);
});

test('a Deployment runs on all nodes and is reachable on each node port', async () => {
  await kubectl.apply(webDeployment({ name: 'web', replicas: 4 }));
  await kubectl.run('rollout', 'status', 'deployment', 'web', '--timeout=60s');
  await kubectl.run('expose', 'deployment', 'web', '--type=NodePort', '--port=80', '--target-port=8080');
  const port = (await kubectl.run('get', 'service', 'web', '-o', 'jsonpath={.spec.ports[0].nodePort}')).trim();
  const nodes = (await kubectl.run('get', 'pods', '-o', 'jsonpath={.items[*].spec.nodeName}')).trim().split(' ');
  expect(nodes.sort()).toEqual(['node-1', 'node-2', 'node-3', 'node-4']);
  for (const last of [101, 102, 103, 104]) {
    const url = `http://10.90.1.${last}:${port}/`;
    await until({
      what: `${url} answers`,
      withinMs: waitTimeoutMs,
      poll: () => httpGet(url),
      condition: ({ status }) => status === 200,
    });
  }
  expect((await distinctResponses(`http://10.90.1.101:${port}/`, 80)).length).toBe(4);
});

test('every node serves the demo through its Ingress', async () => {
  await ensureHelloImage(hostEngineSocket());
  // The random node port of this Service could be the demo's.
  await kubectl.run('delete', 'service', 'web');
  await kubectl.apply(...helloManifests.map(({ object }) => object));
  for (const last of [101, 102, 103, 104]) {
    await until({
      what: `the proxy at 10.90.1.${last} responds`,
      withinMs: waitTimeoutMs,
      poll: () => httpGet(`http://10.90.1.${last}/whoami`),
      condition: ({ body }) => body.includes('"pod":"hello-'),
    });
  }
});

test("the agents monitor the rules with the host's nft", async () => {
  const id = (await compose('ps', '--quiet', 'node-1')).trim();
  const namespaceOfMonitor = async (): Promise<string> => {
    const processes = await new Docker().run('top', id, '-o', 'pid,args');
    return readlinkSync(`/proc/${/^(\d+) +\S*nft monitor/m.exec(processes)?.[1]}/ns/mnt`);
  };
  const agent = (await new Docker().run('inspect', '--format={{.State.Pid}}', id)).trim();
  await expect.poll(namespaceOfMonitor).not.toBe(readlinkSync(`/proc/${agent}/ns/mnt`));
});

test('writes succeed while one server is stopped', async () => {
  await until({
    what: 'the servers that joined are voters',
    withinMs: waitTimeoutMs,
    poll: () => kubectl.run('get', '--raw', '/berth/v1/servers'),
    condition: (text) => text.match(/"role":"voter"/g)?.length === 3,
  });
  await compose('stop', 'server-2');
  await untilWriteAcknowledged(kubectl, 'still-there', waitTimeoutMs);
  await compose('start', 'server-2');
});

test('a server that has just started stops on SIGTERM', async () => {
  const docker = new Docker();
  const id = (await compose('ps', '--quiet', 'server-2')).trim();
  await docker.run('restart', id);
  await docker.run('stop', id);
  const killed = '137';
  expect((await docker.run('inspect', '--format', '{{.State.ExitCode}}', id)).trim()).not.toBe(killed);
});

test('the cluster also starts with --build', async () => {
  await compose('up', '--detach', '--build');
  await untilWriteAcknowledged(kubectl, 'built-again', waitTimeoutMs);
});

test('the documented teardown leaves nothing on the machine', async () => {
  await takeDown();
  await expectNoLeftovers(agentsDirectory, before);
  expect(existsSync(agentsDirectory)).toBe(false);
  const docker = new Docker();
  const project = `label=com.docker.compose.project=${environment.COMPOSE_PROJECT_NAME}`;
  expect(await docker.run('volume', 'ls', '--quiet', '--filter', project)).toBe('');
  expect(await docker.run('ps', '--all', '--quiet', '--filter', project)).toBe('');
});
