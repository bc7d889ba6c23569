// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, curl, dpkg-deb

// Runs the commands of the guide in order. It also needs Debian 12, whose packages it downloads for the images, and
// Docker Compose 2 or newer: the plug-in, or the program in DOCKER_COMPOSE.

import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { makePackageImage } from '../../images/package-image.ts';
import { postgresDockerfile } from '../../images/postgres-dockerfile.ts';
import { blocksOf } from '../../repository/markdown.ts';
import { readSource } from '../../repository/source-tree.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { attempt, root, run } from '../../system/support/command.ts';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { removeImages } from './comparison.ts';

const guide = readSource('docs/applications/stack-routine.md');
const directory = await temporaryDirectory('stack-routine');
const cwd = join(directory.path, 'orders');
const [base, postgres] = ['berth.test/routine-base:1', 'berth.test/routine-postgres:1'];

const cluster: Cluster = suiteWithCluster(async (each) => {
  const replace = async (name: string, from: RegExp, to: string) =>
    writeFile(join(cwd, name), (await readFile(join(cwd, name), 'utf8')).replace(from, to));
  await makePackageImage(base, ['postgresql-15', 'python3', 'python3-psycopg2', 'tar']);
  await run('docker', ['build', '--network', 'none', '--tag', postgres, '-'], { input: postgresDockerfile(base) });
  await cp(join(root, 'examples/orders'), cwd, { recursive: true });
  await replace('app/Dockerfile', /^FROM .*\nRUN .*/, `FROM ${base}`);
  await replace('compose.yaml', /postgres:17/, postgres);
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
});
afterAll(async () => {
  await cluster.down();
  await shell('docker compose down --volumes --rmi local');
  for (const prefix of ['berth.local/orders/', 'berth.test/routine-']) await removeImages(prefix);
  await directory[Symbol.asyncDispose]();
});

/** On a terminal, the question of a command is answered with yes. */
async function shell(text: string, { hasTerminal = false } = {}) {
  const script = `set -e\n${text.replaceAll('docker compose', process.env['DOCKER_COMPOSE'] ?? 'docker compose')}`;
  const env = { ...cluster.environment, PATH: `${root}:${process.env['PATH']}`, DOCKER_BUILDKIT: '0' };
  const options = { cwd, env, timeoutMs: 400_000, input: hasTerminal ? 'y\n' : '' };
  const { code, stderr, stdout } = await (hasTerminal
    ? attempt('script', ['-qec', script, '/dev/null'], options)
    : attempt('sh', ['-c', script], options));
  return { code, output: stdout + stderr };
}

test('the guide uses no term of Kubernetes', () => {
  expect(guide).not.toMatch(/kube|\b(?:pod|namespace|claim|deployment|cronjob|ingress|annotation|revision)/i);
});

const steps = blocksOf(guide).flatMap((block, at, all) => {
  const next = all[at + 1];
  return block.language === 'sh' ? { ...block, shown: next?.language === 'text' ? next.text.split('\n') : [] } : [];
});

test.each(steps)('the commands at line $line print what the guide shows', async ({ shown, text, words }) => {
  const { code, output } = await shell(text, { hasTerminal: words.includes('terminal') });
  expect(code, output).toBe(words.includes('fails') ? 1 : 0);
  for (const line of shown) expect(output).toContain(line);
  expect(output).not.toMatch(/change-me|first-key|second-key/);
});

test('afterwards a deploy works, and the host takes orders up to its upload limit', async () => {
  expect(await shell('berth stack deploy orders')).toEqual({
    code: 0,
    output: expect.stringContaining('no recent backup'),
  });
  expect(await problemsBesideBackups(cluster, '-n', 'orders')).toEqual([]);
  const path = 'jsonpath={.status.loadBalancer.ingress[0].ip}';
  const address = await cluster.kubectl.run('-n', 'orders', 'get', 'ingress/web-ingress', '-o', path);
  const flags = ['-sL', '--noproxy', '*', '--connect-to', `::${address}:`, '-w', '%{http_code} %{url_effective}'];
  const post = (url: string, input: string) => run('curl', [...flags, '-d', '@-', url], { input });
  expect(await post('http://www.orders.example.com/a?b', 'cup')).toBe('orders: 3\n200 http://orders.example.com/a?b');
  expect(await post('http://orders.example.com/', 'x'.repeat(2 ** 21))).toContain('413 http');
});
