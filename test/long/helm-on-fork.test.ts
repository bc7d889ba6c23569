import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { ApiClient } from '../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../packages/cli/src/client/kubeconfig.ts';
import { startSimulatedCluster } from '../../packages/cli/test/simulated-cluster.ts';
import { forkStateOf, readSource } from '../../packages/fork/src/forks.ts';
import { writesAtRest } from '../support/fork/forked-state.ts';

// Needs `helm` on PATH. Debian has no package of it.
test('Helm installs, upgrades and rolls back a release on a fork', async () => {
  await using cluster = await startSimulatedCluster();
  const chart = join(cluster.directory, 'site');
  writeFileSync(join(cluster.directory, 'values.yaml'), 'image: {tag: "2"}\n');
  const helm = async (...args: readonly string[]): Promise<string> => {
    const { code, stderr, stdout } = await cluster.run('helm', ...args);
    expect(code, `helm ${args.join(' ')}: ${stderr}`).toBe(0);
    return stdout;
  };
  await helm('create', chart);
  await using fork = await cluster.fork();
  const onFork = ['--kubeconfig', fork.kubeconfig];
  const image = async (): Promise<string> =>
    (await cluster.run('kubectl', ...onFork, 'get', 'deployment/site', '-o', 'jsonpath={..image}')).stdout;
  await helm(...onFork, 'install', 'site', chart, '--set-string', 'image.tag=1', '--wait');
  await helm(...onFork, 'upgrade', 'site', chart, '-f', join(cluster.directory, 'values.yaml'), '--wait');
  expect(await image()).toBe('nginx:2');
  await helm(...onFork, 'rollback', 'site', '1', '--wait');
  expect(await image()).toBe('nginx:1');
  expect(await helm('list', '--short')).toBe('');

  expect((await cluster.berth('fork', 'advance', '1m')).code).toBe(0);
  using client = new ApiClient(loadKubeconfig(fork.kubeconfig));
  const bytes = await buffer(await client.open({ path: '/berth/v1/export' }));
  const settled = forkStateOf(await readSource({ kind: 'export', bytes }));
  expect(settled.pods.filter(({ metadata }) => metadata.namespace === 'default')).toHaveLength(1);
  // The demo in the namespace `shop` has a CronJob, which may be due.
  expect((await writesAtRest(settled)).filter((object) => !object.includes('/shop/'))).toEqual([]);
});
