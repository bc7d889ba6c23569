import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { httpGet } from '../support/http-get.ts';
import { webDeployment } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { untilReady } from '../support/pod-status.ts';
import { image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'streams';
const withinMs = 30_000;

/**
 * Streams to running pods, with kubectl and with berth. The server's tests cover the wire protocol of each kubectl
 * version.
 */
export function streams(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const directory = mkdtempSync(join(tmpdir(), 'berth-streams-'));
  let pod = '';
  beforeAll(async () => {
    await kubectl.apply(webDeployment({ name: 'web', replicas: 1 }));
    const [ready] = await untilReady(kubectl, namespace, { app: 'web', count: 1, withinMs });
    pod = ready?.metadata.name ?? '';
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));

  test('exec works through every server, whichever server holds the node session', async () => {
    const { items } = await cluster.servers();
    for (const { apiAddress } of items) {
      const server = kubectl.with({}, '--server', `https://${apiAddress}`);
      expect(await server.run('exec', pod, '--', 'hostname')).toBe(`${pod}\n`);
    }
    const failed = await cluster.attemptBerth(['exec', '-n', namespace, 'deployment/web', '--', 'sh', '-c', 'exit 7']);
    expect(failed.code).toBe(7);
  });

  test('a command is terminated when its client exits', async () => {
    const processes = () => kubectl.run('exec', pod, '--', 'sh', '-c', 'cat /proc/[0-9]*/cmdline | tr "\\0" " "');
    const lines = { what: 'the command runs', withinMs, poll: processes };
    {
      await using _running = kubectl.start('exec', pod, '--', 'sleep', '98765');
      await until({ ...lines, condition: (seen) => seen.includes('sleep 98765') });
    }
    await until({ ...lines, what: 'the command has exited', condition: (seen) => !seen.includes('sleep 98765') });
  });

  test('cp copies files in both directions unchanged', async () => {
    const bytes = randomBytes(5_000_000);
    writeFileSync(join(directory, 'sent'), bytes);
    await kubectl.run('cp', join(directory, 'sent'), `${pod}:/tmp/one`);
    await cluster.berth('cp', '-n', namespace, 'deployment/web:/tmp/one', join(directory, 'back'));
    expect(readFileSync(join(directory, 'back')).equals(bytes)).toBe(true);
    await cluster.berth('cp', '-n', namespace, join(directory, 'sent'), `${pod}:/tmp/two`);
    await kubectl.run('cp', `${pod}:/tmp/two`, join(directory, 'again'));
    expect(readFileSync(join(directory, 'again')).equals(bytes)).toBe(true);
  });

  test('port-forward reaches the HTTP server of a pod', async () => {
    await using forwarding = kubectl.start('port-forward', pod, ':8080');
    const output = await until({
      what: 'kubectl listens',
      withinMs,
      poll: () => forwarding.stdout,
      condition: (seen) => seen.includes('Forwarding from 127.0.0.1:'),
    });
    const port = /127\.0\.0\.1:(\d+)/.exec(output)?.[1];
    expect((await httpGet(`http://127.0.0.1:${port}/`, withinMs)).body).toContain(pod);
  });

  test('debug adds a container that sees the processes of another one', async () => {
    await kubectl.run(
      'debug',
      pod,
      `--image=${image}`,
      '--image-pull-policy=Never',
      '--target=web',
      '--container=look',
      '--',
      'cat',
      '/proc/1/cmdline',
    );
    const state = 'jsonpath={.status.ephemeralContainerStatuses[0].state.terminated.exitCode}';
    await until({
      what: 'the debug container has exited',
      withinMs,
      poll: () => kubectl.run('get', 'pod', pod, '-o', state),
      condition: (seen) => seen === '0',
    });
    expect(await kubectl.run('logs', pod, '-c', 'look')).toContain('sh');
  });
}
