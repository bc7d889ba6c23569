// Requires: root, restic, rsync

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { afterAll, expect, test } from 'vitest';
import { deploy } from '../../src/stack/deploy.ts';
import { DataCluster, runCommand } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { commandIn, Team } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const team = await Team.create(cluster);
const composeFile = `volumes: {db_data: {}}
services:
  db:
    image: db:1
    restart: always
    healthcheck: {test: "true"}
    volumes: ["db_data:/srv/data", "/srv/cache", "./files:/srv/files", "./mail:/srv/mail"]`;

await team.patch(team.core, { metadata: { labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } } });
for (const name of ['files', 'mail']) await mkdir(cluster.path(`${team.name}/${name}`), { recursive: true });
expect(
  await stackCommand(team, async (context) => deploy(context, await projectOf(team, context, composeFile), waiting)),
).toMatch(/exit 0$/);
await team.write('precious');
await team.backUp();

const onTerminal = (line: string, kubeconfig = team.kubeconfig): Promise<string> =>
  runCommand(line, kubeconfig, undefined, { isInteractive: true });
const restore = `berth backup restore good -n ${team.name} --yes --claim`;

test('a terminal lists the names of the file, and a program gets the columns of 0.4.0 first', async () => {
  const shown = await onTerminal('berth volume list');
  for (const name of ['db_data', 'db:/srv/cache', './files'])
    expect(shown).toMatch(new RegExp(`^${team.name} +${name} `, 'm'));
  expect(await team.succeed('berth volume list')).toMatch(
    /^CLAIM .* STATUS +VOLUME$.*\/db-data [^\n]* Bound +db_data$/ms,
  );
});

test('an import takes and shows the name of the file, and its remedy works', async () => {
  const source = cluster.path('source');
  await mkdir(source);
  await writeFile(`${source}/rows`, 'imported');
  const output = await onTerminal(`berth volume import db_data --from ${source} --yes`);
  expect(output).toContain('volume db_data has the data of');
  expect(output).not.toContain('db-data');
  await team.until('db:1 on imported');
  await cluster.succeed(commandIn(output, 'berth volume adopt'));
  await team.until('db:1 on precious');
  const exported = await team.succeed(`berth volume export db_data --to ${cluster.path('out')}`);
  expect(exported).toContain('claim db-data is exported');
  expect(await readFile(cluster.path('out/rows'), 'utf8')).toBe('precious');
});

test.each(['export --to none', 'import --from none', 'move --to n1', 'failover --from n1'])(
  'berth volume %s lists the volumes for an unknown name, and refuses a directory of a node',
  async (words) => {
    expect(await team.run(`berth volume ${words} dta`)).toMatch(
      /no volume "dta"; expected one of db_data, db:\/srv\/cache, \.\/files, \.\/mail\. .*exit 1$/s,
    );
    expect(await team.run(`berth volume ${words} ./files`)).toMatch(/\.\/files is the directory .*exit 1$/s);
  },
);

test('a backup is restored by the name of the file, which a copy does not take over', async () => {
  expect(await team.run(`${restore} dta`)).toContain('the backup has no volume "dta"; expected one of db_data, ');
  expect(await team.run(`${restore} files --replace`)).toMatch(/only together with \.\/mail\. .*exit 1$/s);
  await team.succeed(`${restore} db_data --as copy --no-wait`);
  await team.write('later');
  expect(await onTerminal(`${restore} db_data --replace`)).toMatch(/the data of volume db_data is restored.*exit 0$/s);
  await team.until('db:1 on precious');
  expect(await onTerminal('berth volume move db_data --cancel')).toContain(`volume db_data in ${team.name}: no move`);
});

test('the removal of a node lists its volumes by the names of the file', async () => {
  const output = await onTerminal('berth node remove n1', cluster.fixture.kubeconfig);
  expect(output).toContain(`volume db_data in ${team.name} (`);
  expect(output).toMatch(/exit 1$/);
});
