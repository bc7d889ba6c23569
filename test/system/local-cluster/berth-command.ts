import type { Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { webDeployment } from '../support/manifests.ts';
import { suiteNamespace } from '../support/namespace.ts';
import { untilReady } from '../support/pod-status.ts';
import { problemsBesideBackups } from '../support/status-problems.ts';
import { until } from '../support/waiting.ts';

const namespace = 'without-kubectl';

/** `berth` works without kubectl, through the same API. These tests use kubectl only to verify. */
export function berthCommand(cluster: Cluster): void {
  const kubectl = suiteNamespace(cluster, namespace);
  const apply = (object: object): Promise<{ code: number; stdout: string; stderr: string }> =>
    cluster.attemptBerth(['apply', '-n', namespace, '-f', '-'], JSON.stringify(object));

  test('berth apply creates and updates an object, and leaves an up-to-date one unchanged', async () => {
    expect((await apply(webDeployment({ name: 'web', replicas: 1 }))).stdout).toBe('deployment.apps/web created\n');
    expect((await apply(webDeployment({ name: 'web', replicas: 1 }))).stdout).toBe('deployment.apps/web unchanged\n');
    expect((await apply(webDeployment({ name: 'web', replicas: 2 }))).stdout).toBe('deployment.apps/web configured\n');
    await untilReady(kubectl, namespace, { app: 'web', count: 2, withinMs: 30_000 });
  });

  test('kubectl apply finds no change after berth apply', async () => {
    expect(await kubectl.apply(webDeployment({ name: 'web', replicas: 2 }))).toBe('deployment.apps/web unchanged\n');
  });

  test("berth get prints the server's tables, as kubectl does", async () => {
    // The Deployment counts its pods a moment after they are Ready.
    await kubectl.run('rollout', 'status', 'deployment/web', '--timeout=30s');
    const output = await cluster.berth('get', 'deployments', '-n', namespace);
    expect(output.replaceAll(/ +/g, ' ')).toMatch(/^NAME READY UP-TO-DATE AVAILABLE AGE\nweb 2\/2 2 2 \S+\n$/);
    const nodes = await cluster.berth('get', 'nodes', '-o', 'name');
    expect(nodes).toBe(await cluster.kubectl.run('get', 'nodes', '-o', 'name'));
    const object = JSON.parse(
      await cluster.berth('get', 'deployment', 'web', '-n', namespace, '-o', 'json'),
    ) as Deployment;
    expect(object.spec?.replicas).toBe(2);
  });

  test('berth scale changes the replica count', async () => {
    await cluster.berth('scale', 'deployment/web', '--replicas', '1', '-n', namespace);
    await untilReady(kubectl, namespace, { app: 'web', count: 1, withinMs: 30_000 });
  });

  test('berth describe and berth logs show a pod', async () => {
    const [pod] = await untilReady(kubectl, namespace, { app: 'web', count: 1, withinMs: 30_000 });
    const name = pod?.metadata.name ?? '';
    expect(await cluster.berth('describe', 'pod', name, '-n', namespace)).toMatch(
      new RegExp(`${name}[\\s\\S]*Scheduled`),
    );
    expect(await cluster.berth('logs', name, '-n', namespace)).toBe('serving version 1\n');
    expect(await cluster.berth('logs', 'deployment/web', '-n', namespace)).toBe('serving version 1\n');
  });

  test('berth delete deletes the Deployment', async () => {
    await cluster.berth('delete', 'deployment', 'web', '-n', namespace);
    expect(await kubectl.rejected('get', 'deployment', 'web')).toContain('not found');
    await untilReady(kubectl, namespace, { app: 'web', count: 0, withinMs: 30_000 });
  });

  test('berth status reports a healthy cluster', async () => {
    // Pods of the demo may still be recovering from the loss of their nodes.
    await until({
      what: 'berth status finds no problem',
      withinMs: 30_000,
      poll: () => problemsBesideBackups(cluster),
      condition: ({ length }) => length === 0,
    });
    const { stdout } = await cluster.attemptBerth(['status']);
    const { items, leader } = await cluster.servers();
    for (const { name } of items)
      expect(stdout).toMatch(new RegExp(`^${name} +ready +${name === leader ? 'leader' : 'voter'} `, 'm'));
    expect(stdout).toContain('Nodes: 4 of 4 ready');
  });

  test('a rejected request prints an error and exits with code 1', async () => {
    const { code, stderr } = await cluster.attemptBerth(['get', 'pod', 'nobody', '-n', namespace]);
    expect(stderr).toMatch(/pods "nobody" not found/);
    expect(code).toBe(1);
  });
}
