// Requires: kubectl

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UsageHistoryResponse } from '@berth/api/health';
import type { PlanResult } from '@berth/scenario';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiClient } from '../src/client/api-client.ts';
import { loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type SimulatedCluster, startSimulatedCluster } from './simulated-cluster.ts';

let cluster: SimulatedCluster;

beforeAll(async () => {
  cluster = await startSimulatedCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('the hour before the start has usage, also for a node that is lost before anybody reads it', async () => {
  using client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
  const power = (state: string) =>
    client.json({ method: 'POST', path: '/berth/v1/simulation', body: { power: { name: 'node-1', state } } });
  await power('off');
  const { series } = await client.json<UsageHistoryResponse>({ path: '/berth/v1/usage/nodes/node-1' });
  await power('on');
  expect(series.cpuCores?.slice(0, 100)).not.toContain(null);
  expect(series.cpuCores).toHaveLength(121);
  await client.json({ method: 'POST', path: '/berth/v1/simulation', body: { advance: '30s' } });
});

test('berth user add says that a simulated cluster has no users', async () => {
  expect((await cluster.berth('user', 'add', 'ann', '--read', 'shop')).stderr).toContain('this cluster is simulated');
});

test('berth fork names a port that is in use', async () => {
  const { port } = new URL(loadKubeconfig(cluster.kubeconfig).server);
  expect((await cluster.berth('fork', '--port', port)).stderr).toContain(`--port: port ${port} is in use`);
  expect(existsSync(join(cluster.directory, 'dev-forks'))).toBe(false);
});

test('berth plan deploys a Compose file on a fork, and exits with 1 for pods that do not fit', async () => {
  const file = join(cluster.directory, 'compose.yaml');
  writeFileSync(
    file,
    'services:\n  big:\n    image: big:1\n    deploy:\n      resources:\n        reservations:\n          cpus: "64"\n',
  );
  const { code, stdout } = await cluster.berth('plan', '--stack', 'blog', '-c', file);
  expect(stdout).toMatch(/\+ deployment\/blog\/big +created/);
  expect(stdout).toContain('FAIL  1 pod of deployment/blog/big stays pending');
  expect(code).toBe(1);
  expect((await cluster.run('kubectl', 'get', 'namespace', 'blog')).stderr).toContain('NotFound');
});

test('berth plan fails for a claim in use, and prints the flags that accept its findings', async () => {
  const flags = ['plan', '--delete', 'pvc/shop/data-db-0'];
  const { code, stdout } = await cluster.berth(...flags);
  expect([code, stdout]).toEqual([1, expect.stringMatching(/FAIL {2}the data of .*10Gi.*Not judged: what the app/s)]);
  const accepting = [...stdout.matchAll(/(--accept) (\S+)/g)].flatMap((match) => match.slice(1));
  expect(await cluster.berth(...flags, ...accepting)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('No check failed, with 2 accepted findings.'),
  });
  expect(await cluster.berth(...flags, '--accept', 'data:shop/data')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--accept: the plan has no finding "data:shop/data"'),
  });
});

test('berth plan exits with 2 if it cannot run', async () => {
  expect(await cluster.berth('plan', '--lose', 'dc-1')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--lose: expected node/NAME'),
  });
  expect((await cluster.berth('plan', '--seeds', 'many')).code).toBe(2);
});

test('a server runs one plan at a time', async () => {
  using client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
  const post = (body: object) => client.json<PlanResult>({ method: 'POST', path: '/berth/v1/plan', body });
  const body = { steps: [{ scale: { object: 'deployment/shop/api', replicas: 3 } }] };
  const results = await Promise.all(
    [post(body), post(body)].map((result) =>
      result.then(
        ({ verdict }) => verdict,
        ({ reason }) => reason,
      ),
    ),
  );
  expect(results.sort()).toEqual(['TooManyRequests', 'passed']);
  await expect(post({ steps: [{ lose: 'dc-1' }] })).rejects.toThrow('steps[0].lose: expected an object, got "dc-1"');
});

test('kubectl changes a fork and not its source, and the fork can skip time', async () => {
  const replicas = ['get', 'deployment/api', '-n', 'shop', '-o', 'jsonpath={.status.readyReplicas}'];
  let kubeconfig = '';
  {
    await using fork = await cluster.fork();
    ({ kubeconfig } = fork);
    const scaled = await cluster.run(
      'kubectl',
      '--kubeconfig',
      kubeconfig,
      'scale',
      'deployment/api',
      '-n',
      'shop',
      '--replicas',
      '5',
    );
    expect(scaled.stderr).toContain('Warning: this is a fork');
    expect((await cluster.berth('fork', 'advance', '1m')).code).toBe(0);
    expect((await cluster.run('kubectl', '--kubeconfig', kubeconfig, ...replicas)).stdout).toBe('5');
    using crossed = new ApiClient({
      ...loadKubeconfig(kubeconfig),
      server: loadKubeconfig(cluster.kubeconfig).server,
      ca: loadKubeconfig(cluster.kubeconfig).ca,
    });
    await expect(crossed.json({ path: '/api/v1/nodes' })).rejects.toThrow();
  }
  expect(existsSync(kubeconfig)).toBe(false);
  expect((await cluster.run('kubectl', ...replicas)).stdout).toBe('2');
});

test('berth dev kill takes down a simulated data center, and start brings it back', async () => {
  using client = new ApiClient(loadKubeconfig(cluster.kubeconfig));
  const lostNodesSoon = async (): Promise<number> => {
    await client.json({ method: 'POST', path: '/berth/v1/simulation', body: { advance: '10s' } });
    return (await client.text({ path: '/api/v1/nodes' })).split('NodeStatusUnknown').length - 1;
  };
  expect((await cluster.berth('dev', 'kill', 'dc-1')).code).toBe(0);
  expect(await lostNodesSoon()).toBe(2);
  expect((await cluster.berth('dev', 'link', '2', '3', '--cut')).code).toBe(0);
  expect((await cluster.berth('dev', 'status')).stdout).toMatch(/dc-1 +0\/2 +server-1 \(down\) +-\ndc-2 .* dc-3\n/);
  expect((await cluster.berth('dev', 'start', 'dc-1')).code).toBe(0);
  expect(await lostNodesSoon()).toBe(0);
});
