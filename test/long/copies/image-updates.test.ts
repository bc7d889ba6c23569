// Requires: root, docker, docker-registry, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, postgres, pg_amcheck, mariadbd, sqlite3

// Moves the tag of a shop's PostgreSQL in a real registry. The tests run in order.

import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, freePorts } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { attempt, run } from '../../system/support/command.ts';
import { problemsBesideBackups } from '../../system/support/status-problems.ts';
import { until } from '../../system/support/waiting.ts';
import { programsImage } from '../rehearsals/shop-images.ts';
import { shopSuite } from './shop.ts';

const { berth, cluster, deploy, directory, sql, succeed } = await shopSuite(1);
const [port] = await freePorts(1);
const repository = `127.0.0.1:${port}/postgres`;
const image = `${repository}:17`;
const config = join(directory, 'registry.json');
await writeFile(
  config,
  JSON.stringify({
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(directory, 'registry') } },
    http: { addr: `127.0.0.1:${port}` },
  }),
);
const registry = spawn('docker-registry', ['serve', config], { stdio: 'ignore' });
afterAll(async () => {
  registry.kill();
  await attempt('sh', ['-c', 'docker rmi --force $(docker images -q "$0")', repository]);
});

const change = (keys: object = {}) => ({ services: { db: { image, ...keys } } });
const running = () => succeed('stack', 'exec', 'shop', 'db', 'sh', '-c', 'echo $BUILD');
const updates = (word: string, ...flags: readonly string[]) => berth('stack', 'updates', word, 'shop', ...flags);

/** Only the registry gets the image, although the node shares this engine. */
async function publish(build: string, step = 'true'): Promise<void> {
  const steps = `printf 'FROM %s\\nENV BUILD=%s\\nRUN %s\\n' "$1" "$2" "$3" | docker build -q -t "$0:next" - && docker push -q "$0:next" && docker rmi "$0:next"`;
  await eventually(() => fetch(`http://127.0.0.1:${port}/v2/`));
  await run('sh', ['-ec', steps, repository, programsImage, build, step]);
  const type = 'application/vnd.docker.distribution.manifest.v2+json';
  const manifests = `http://127.0.0.1:${port}/v2/postgres/manifests`;
  const body = await (await fetch(`${manifests}/next`, { headers: { accept: type } })).text();
  expect((await fetch(`${manifests}/17`, { method: 'PUT', headers: { 'content-type': type }, body })).status).toBe(201);
}

test('a tag that has not moved is up to date', async () => {
  await publish('1');
  await deploy(change());
  expect(await updates('watch', 'web')).toMatch(/no running service web whose image a registry has.*exit 1$/s);
  expect(await updates('watch')).toMatch(/exit 0$/);
  expect(await updates('check')).toMatch(/postgres:17: up to date.*exit 0$/s);
});

test('a broken image is rejected, and no later deploy starts it, also if it pulls the tag', async () => {
  await publish('2', 'rm $(command -v postgres)');
  expect(await updates('check')).toMatch(/is rejected: db.*exit 1$/s);
  expect(await berth('status')).toMatch(/the new image of \S+postgres:17 \S+ is rejected.*exit 1$/s);
  expect(await updates('deploy')).toMatch(/no update has passed.*exit 1$/s);
  await deploy(change());
  expect(await deploy(change({ pull_policy: 'always' }))).toContain('db keeps its earlier image');
  await deploy(change(), '--force-recreate');
  expect(await running()).toBe('1');
});

test('a good image is deployed by the command in its notification, and stays after the next deploy', async () => {
  await publish('3');
  expect(await updates('check')).toMatch(/has lost nothing.*has passed its rehearsal.*exit 0$/s);
  expect(await running()).toBe('1');
  const [, ...command] = /"(berth stack updates deploy[^"]+)"/.exec(await berth('status'))?.[1]?.split(' ') ?? [];
  await succeed(...command);
  await deploy(change());
  expect([await running(), await sql('select count(*) from orders')]).toEqual(['3', '5000']);
  expect(await problemsBesideBackups(cluster)).toEqual([]);
});

test('a passed update is deployed within its window, and not again after a rollback', async () => {
  await publish('4');
  const [start, end] = [-1, 1].map((hours) => new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16));
  await updates('watch', '--deploy-between', `${start}-${end}`);
  await updates('check');
  const history = () => succeed('stack', 'history', 'shop');
  await until({
    what: 'the update serves',
    withinMs: 120_000,
    poll: history,
    condition: (text) => text.match(/update of \S+ +served/g)?.length === 2,
  });
  expect(await running()).toBe('4');
  await succeed('stack', 'rollback', 'shop', '--yes');
  expect(await running()).toBe('3');
});

test('after a rollback, the next image is still rehearsed and deployed', async () => {
  await publish('5');
  await updates('check');
  await until({ what: 'the update serves', withinMs: 120_000, poll: running, condition: (build) => build === '5' });
});

test('a registry that fails is reported after the second check', async () => {
  registry.kill();
  expect(await updates('check')).toMatch(/Not checked: \S+postgres:17.*exit 6$/s);
  expect(await berth('status')).not.toContain('cannot be checked');
  await updates('check');
  expect(await berth('status')).toContain('its images cannot be checked for updates');
});
