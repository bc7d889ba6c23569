import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { ask } from '../support/http-answers.ts';
import { webDeployment } from '../support/manifests.ts';
import { storyNamespace } from '../support/namespace.ts';
import { untilReady } from '../support/pod-facts.ts';
import { image } from '../support/test-image.ts';
import { until } from '../support/waiting.ts';

const namespace = 'streams';
const withinMs = 30_000;

/** Into running pods, with kubectl and without. What each version of kubectl says on the wire, tests of the server check. */
export function streams(cluster: Cluster): void {
  const kubectl = storyNamespace(cluster, namespace);
  const folder = mkdtempSync(join(tmpdir(), 'berth-streams-'));
  let pod = '';
  beforeAll(async () => {
    await kubectl.apply(webDeployment({ name: 'web', replicas: 1 }));
    const [ready] = await untilReady(kubectl, namespace, { app: 'web', count: 1, withinMs });
    pod = ready?.metadata.name ?? '';
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  test('exec works through every server, whichever has the session of the node', async () => {
    const { items } = await cluster.servers();
    for (const { apiAddress } of items) {
      const server = kubectl.with({}, '--server', `https://${apiAddress}`);
      expect(await server.run('exec', pod, '--', 'hostname')).toBe(`${pod}\n`);
    }
    const failed = await cluster.attemptBerth(['exec', '-n', namespace, 'deployment/web', '--', 'sh', '-c', 'exit 7']);
    expect(failed.code).toBe(7);
  });

  test('a command ends with its client', async () => {
    const processes = () => kubectl.run('exec', pod, '--', 'sh', '-c', 'cat /proc/[0-9]*/cmdline | tr "\\0" " "');
    const lines = { what: 'the command runs', withinMs, look: processes };
    {
      await using _running = kubectl.start('exec', pod, '--', 'sleep', '98765');
      await until({ ...lines, isSo: (seen) => seen.includes('sleep 98765') });
    }
    await until({ ...lines, what: 'it has ended', isSo: (seen) => !seen.includes('sleep 98765') });
  });

  test('cp brings files there and back, byte for byte', async () => {
    const bytes = randomBytes(5_000_000);
    writeFileSync(join(folder, 'sent'), bytes);
    await kubectl.run('cp', join(folder, 'sent'), `${pod}:/tmp/one`);
    await cluster.berth('cp', '-n', namespace, 'deployment/web:/tmp/one', join(folder, 'back'));
    expect(readFileSync(join(folder, 'back')).equals(bytes)).toBe(true);
    await cluster.berth('cp', '-n', namespace, join(folder, 'sent'), `${pod}:/tmp/two`);
    await kubectl.run('cp', `${pod}:/tmp/two`, join(folder, 'again'));
    expect(readFileSync(join(folder, 'again')).equals(bytes)).toBe(true);
  });

  test('port-forward leads to the page of a pod', async () => {
    await using forwarding = kubectl.start('port-forward', pod, ':8080');
    const said = await until({
      what: 'kubectl listens',
      withinMs,
      look: () => forwarding.stdout,
      isSo: (seen) => seen.includes('Forwarding from 127.0.0.1:'),
    });
    const port = /127\.0\.0\.1:(\d+)/.exec(said)?.[1];
    expect((await ask(`http://127.0.0.1:${port}/`, withinMs)).body).toContain(pod);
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
      what: 'the debugging container has ended',
      withinMs,
      look: () => kubectl.run('get', 'pod', pod, '-o', state),
      isSo: (seen) => seen === '0',
    });
    expect(await kubectl.run('logs', pod, '-c', 'look')).toContain('sh');
  });
}
