import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startSimulatedCluster } from '../../packages/cli/test/simulated-cluster.ts';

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
});
