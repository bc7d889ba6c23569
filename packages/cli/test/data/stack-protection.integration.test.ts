// Requires: root, restic, rsync

import { execFileSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { localVolumeLocation, type PersistentVolumeClaim, standbyRequestOf } from '@berth/api';
import { expectedAgeSeconds } from '@berth/api/stack';
import { copyStateOf } from '@berth/api/volume-copy';
import type { ReadStack } from '@berth/stack';
import { eventually } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import { type DeployOptions, deploy } from '../../src/stack/deploy.ts';
import { showChanges } from '../../src/stack/stack-changes.ts';
import type { StackContext } from '../../src/stack/stack-context.ts';
import { readStack } from '../../src/stack/stack-project.ts';
import { rollBackStack } from '../../src/stack/stack-rollback.ts';
import type { ClientWithImages } from '../client-with-images.ts';
import { DataCluster, rowsIn } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { Team } from './team.ts';

const cluster = await DataCluster.open([]);
afterAll(() => cluster[Symbol.asyncDispose]());
cluster.fileSystem.facts = {
  kind: 'Directory',
  type: 'xfs',
  hasReflinks: true,
  totalBytes: 2 ** 40,
  freeBytes: 2 ** 39,
};
await cluster.startNode('n1');

const service = (volumes: string, more = '') =>
  `{image: "db:1", restart: always, healthcheck: {test: "true"}, volumes: [${volumes}], ${more}}`;
const deployed = (team: Team, text: string, options: Partial<DeployOptions> = {}) =>
  stackCommand(team, async (context) =>
    deploy(context, await projectOf(team, context, text), { ...waiting, ...options }),
  );
const protect = (team: Team, flags = '') => team.run(`berth stack protect ${team.name} ${flags}`.trim());
const claimsOf = async (team: Team) =>
  (await team.read<{ items: PersistentVolumeClaim[] }>(`${team.core}/persistentvolumeclaims`)).items;
const intervalsOf = async (team: Team) =>
  Object.fromEntries(
    (await claimsOf(team)).map((each) => [each.metadata.name, standbyRequestOf(each)?.intervalSeconds]),
  );

/** A checkout of another machine, in which `./data` is empty. */
async function elsewhere(team: Team, { terminal }: StackContext, text: string): Promise<ReadStack> {
  const file = cluster.path(`laptop/${team.name}/compose.yaml`);
  await mkdir(join(file, '../data'), { recursive: true });
  await writeFile(file, text);
  return (await readStack(team.name, { composeFile: [file] }, terminal, { hasLocalNodes: false })) as ReadStack;
}

const onNode = (team: Team, text: string, options: Partial<DeployOptions> = {}, stopAt?: RegExp) =>
  stackCommand(
    team,
    async (context) => {
      (context.client as ClientWithImages).address = '127.0.0.1';
      return deploy(context, await projectOf(team, context, text), { ...waiting, ...options });
    },
    stopAt,
  );

const shop = await Team.create(cluster);
const shopFile = (more = '', volumes = '') => `volumes: {uploads: {}, rows: {}, ${volumes}}
services:
  web: ${service('"uploads:/uploads"', 'scale: 3')}
  worker: ${service('"uploads:/uploads", "/spool"')}
  db: ${service('"rows:/rows"')}
  ${more}`;
expect(await deployed(shop, shopFile())).toMatch(/exit 0$/);

const local = await Team.create(cluster);
const localFile = `services:
  db: ${service('"./data:/data"')}
  web: ${service('"./data/sub:/sub"', `x-berth-host: local.test, depends_on: [db], deploy: {update_config: {failure_action: continue}}`)}`;
await local.patch(local.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
const directory = cluster.path(`${local.name}/data`);
await mkdir(join(directory, 'sub'), { recursive: true });
await writeFile(join(directory, 'rows'), 'early');
// These nodes cannot receive project files.
execFileSync('git', ['init', '--quiet', cluster.path(local.name)]);
await writeFile(cluster.path(`${local.name}/.gitignore`), 'data\n');
expect(await deployed(local, localFile)).toMatch(/exit 0$/);

test('bad flags and an unknown stack store nothing', async () => {
  expect(await protect(shop, '--interval 1s')).toMatch(/--interval must be a duration from 10s.*exit 1$/s);
  expect(await protect(shop, '--off --pause 5s')).toMatch(/cannot be combined.*exit 1$/s);
  expect(await shop.run(`berth stack protect other -n ${shop.name}`)).toMatch(/exit 1$/);
  expect(await protect(shop, '--off')).toContain('is not protected');
});

test('one node is named as the cause, and with a second one, volumes that are used together share an instant', async () => {
  const refused = await protect(shop);
  expect(refused).toMatch(/no node is in another zone.*berth server add.*exit 1$/s);
  for (const name of ['n2', 'n3']) await cluster.startNode(name);
  expect(await protect(shop)).toMatch(/uploads +standby copy on n[23], \S+ old.*exit 0$/s);
  // A claim keeps its allowance for the first copies of the others until its controller runs again.
  await eventually(async () =>
    expect((await claimsOf(shop)).map((claim) => expectedAgeSeconds(claim, 60))).toEqual([60, 60, 60]),
  );
  const standbys = [];
  for (const { metadata } of await claimsOf(shop))
    standbys.push(copyStateOf(await cluster.volumeOf(shop.name, metadata.name ?? '')).standby);
  expect(new Set(standbys.map((each) => each?.nodeName)).size).toBe(1);
  const grouped = standbys.filter((each) => each?.group !== undefined);
  expect([grouped.length, new Set(grouped.map((each) => each?.complete?.generation)).size]).toEqual([2, 1]);
});

test("a deploy shows no difference and keeps the setting, which covers later volumes but yields to a volume's labels", async () => {
  const diff = stackCommand(shop, async (context) => showChanges(context, await projectOf(shop, context, shopFile())));
  expect(await diff).toMatch(/exit 0$/);
  const volumes =
    'late: {}, own: {labels: {berth.dev/standby-interval: 1h}}, cache: {labels: {berth.dev/protect: "false"}}';
  const more = `late: ${service('"late:/a", "own:/b"')}\n  cache: ${service('"cache:/cache"')}`;
  expect(await deployed(shop, shopFile(more, volumes))).toMatch(/exit 0$/);
  await eventually(async () =>
    expect(await intervalsOf(shop)).toMatchObject({ rows: 60, late: 60, own: 3_600, cache: undefined }),
  );
  expect(await protect(shop, '--interval 2m')).toMatch(
    /rows .* old.*except cache. A failover loses all writes since that copy.*exit 0$/s,
  );
  expect(await intervalsOf(shop)).toMatchObject({ rows: 120, own: 3_600 });
  await shop.succeed(`berth stack protect ${shop.name} --off`);
  await eventually(async () => expect(await intervalsOf(shop)).toMatchObject({ rows: undefined, own: 3_600 }));
  expect(await protect(shop, '--timeout 0s')).toMatch(/not fully protected.*exit 1$/s);
  await shop.succeed(`berth stack rm ${shop.name} --volumes`);
  await shop.untilGone(`${shop.core}/configmaps/${shop.name}.protection`);
});

test('a deploy on the node copies a host directory into a claim, to which every later deploy keeps', async () => {
  const refused = await protect(local);
  expect(refused).toMatch(/\.\/data +no standby copy.*Run "berth stack deploy \S+" on n1.*exit 1$/s);
  expect(Object.values(await intervalsOf(local))).toEqual([undefined, undefined]);
  // Another machine with the same path does not have the data.
  expect(await deployed(local, localFile)).toMatch(/db cannot fail over.*on its node.*exit 0$/s);
  expect(await onNode(local, localFile)).toMatch(/\.\/data becomes a volume.*--accept other-data.*exit 1$/s);
  const interrupted = await onNode(local, localFile, { yes: true }, /has the data of/);
  expect(interrupted).toMatch(/the services keep their directories.*exit 1$/s);
  await eventually(async () => expect(cluster.running(local.name).length).toBe(2));
  await writeFile(join(directory, 'rows'), 'precious');
  expect(await protect(local)).toMatch(/\.\/data +no standby copy.*exit 1$/s);
  // A command that is killed cannot start the services again.
  await local.succeed(`berth stack stop ${local.name}`);
  const admin = Object.create(local, { kubeconfig: { value: cluster.fixture.kubeconfig } });
  const converted = await onNode(admin, localFile, { yes: true });
  expect(converted).toMatch(/exit 0$/);
  const usesOnlyClaim = async (rows: string) => {
    await local.until(`db:1 on ${rows}`);
    expect(JSON.stringify(cluster.running(local.name))).not.toContain('hostPath');
  };
  await usesOnlyClaim('precious');
  await local.write('newer');
  expect(await stackCommand(local, (context) => rollBackStack(context, { ...waiting, number: 1 }))).toMatch(
    /--accept other-data.*exit 1$/s,
  );
  const fromLaptop = () =>
    stackCommand(local, async (context) => deploy(context, await elsewhere(local, context, localFile), waiting));
  expect(await fromLaptop()).toMatch(/exit 0$/);
  await local.succeed(`berth stack rm ${local.name}`);
  expect(await deployed(local, localFile)).toMatch(/exit 0$/);
  await usesOnlyClaim('newer');
  expect(rowsIn(directory)).toBe('precious');
  expect(await protect(local, '--interval 10s')).toMatch(/\.\/data +standby copy on .*exit 0$/s);
  const name = (await claimsOf(local)).find(standbyRequestOf)?.metadata.name ?? '';
  await eventually(async () => {
    const { complete, nodeName } = copyStateOf(await cluster.volumeOf(local.name, name)).standby ?? {};
    expect(rowsIn(cluster.path(`${nodeName}/volumes/${complete?.directory}`))).toBe('newer');
  });
  await cluster.stopNode('n1');
  await cluster.fixture.client.json({ method: 'DELETE', path: '/api/v1/nodes/n1' });
  await local.succeed('berth volume failover ./data --from n1 --yes');
  await usesOnlyClaim('newer');
  expect(localVolumeLocation(await cluster.volumeOf(local.name, name))?.nodeName).not.toBe('n1');
});
