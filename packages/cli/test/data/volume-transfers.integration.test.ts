// Requires: root, docker, busybox, restic, rsync

import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Restore } from '@berth/api/backup';
import { eventually } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { docker } from '../../src/image/local-images.ts';
import { run } from '../../src/machine/machine-command.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { planLocally } from '../../src/stack/local-plan.ts';
import { offerImports } from '../../src/stack/volume-offers.ts';
import { dockerVolumes } from '../../src/volume/docker-volumes.ts';
import { importInto } from '../../src/volume/volume-import.ts';
import { recordingTerminal } from '../cluster-fixture.ts';
import { DataCluster } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { claim, commandIn, Team, workload } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const shell = (script: string, directory = cluster.path('')) => run('sh', '-ec', `cd "$0"; ${script}`, directory);
const listing = (directory: string) =>
  shell("find . -printf '%p %y %U:%G %m %n %Ts %l\\n' | sort; find . -type f -exec sha1sum {} + | sort", directory);
const source = cluster.path('source');
await shell(`mkdir -p source/sub/empty; cd source; printf imported >rows; head -c 300000 /dev/urandom >sub/größe-${'x'.repeat(120)}
ln rows sub/hard; ln -s ./rows link; ln -s /etc/absent absolute; chown -hR 999:998 .; chown 3000000:70 sub; chmod 2750 sub
chmod 700 .; find . -exec touch -hd 2020-02-03 {} +`);
const original = await listing(source);

async function running(): Promise<Team> {
  const team = await Team.create(cluster);
  await team.apply(claim(), workload('app:1'));
  await team.until('app:1 on nothing');
  await team.write('precious');
  return team;
}

test('files keep their owners, modes, times and links through every kind of source and destination', async () => {
  const team = await Team.create(cluster);
  const volume = `berth-test-${randomBytes(4).toString('hex')}`;
  onTestFinished(async () => void (await docker('volume', 'rm', '--force', volume)));
  const [archive, directory] = [cluster.path('out.tar.gz'), cluster.path('out')];
  expect(await team.run(`berth volume import first --from ${source}`)).toContain('create it with --size');
  expect(await team.succeed(`berth volume import first --from ${source} --size 1Mi`)).not.toContain('previous data');
  await team.succeed(`berth volume export first --to ${archive}`);
  await team.succeed(`berth volume import second --from ${archive} --size 1Mi`);
  await team.succeed(`berth volume export second --to-volume ${volume}`);
  await team.apply(claim());
  await team.succeed(`berth volume import data --from-volume ${volume}`);
  await team.apply(workload('app:1'));
  await team.until('app:1 on imported');
  await team.succeed(`berth volume export data --to ${directory}`);
  for (const path of [team.directory(), directory, source]) expect(await listing(path)).toBe(original);
  for (const flag of [`--to ${archive}`, `--to ${directory}`, `--to-volume ${volume}`])
    expect(await team.run(`berth volume export data ${flag}`)).toMatch(/overwrites nothing.*exit 1/s);
  expect(await docker('ps', '--all', '--quiet', '--filter', `volume=${volume}`)).toBe('');
});

test('present data is replaced only with consent, and the printed command brings it back', async () => {
  const team = await running();
  expect(await team.run(`berth volume import data --from ${source}`)).toContain('nothing was changed: pass --yes');
  expect(team.state()).toBe('app:1 on precious');
  const output = await team.succeed(`berth volume import data --from ${source} --yes`);
  await team.until('app:1 on imported');
  await cluster.succeed(commandIn(output, 'berth volume adopt'));
  await team.until('app:1 on precious');
});

test('an import shows what goes where before it asks, and warns of an archive with one directory', async () => {
  const team = await running();
  await shell('tar -czf nested.tgz source; mkfifo nested.pipe');
  const nested = /claim data will contain source\/\n.*Warning: .* only the directory source\//s;
  const refused = await team.run(`berth volume import data --from ${cluster.path('nested.tgz')}`);
  expect(refused).toMatch(nested);
  expect(refused).toContain('nothing was changed');
  expect(await team.run(`berth volume import data --from ${source}`)).toContain('will contain absolute, ');
  expect(team.state()).toBe('app:1 on precious');
  const piping = team.succeed(`berth volume import data --yes --from ${cluster.path('nested.pipe')}`);
  await shell('cat nested.tgz >nested.pipe');
  expect(await piping).toMatch(nested);
});

test('a source is refused until its container has stopped', async () => {
  const team = await running();
  const name = `berth-test-${randomBytes(4).toString('hex')}`;
  onTestFinished(async () => void (await shell(`docker rm -f ${name}; docker volume rm ${name}; docker rmi ${name}`)));
  await shell(`cp "$(command -v busybox)" .; tar -c busybox | docker import - ${name}
docker run -d --name ${name} --network none --stop-timeout 0 -v ${name}:/a -v ${source}:/b:ro ${name} /busybox sleep 999`);
  const lines = [`--from-volume ${name}`, `--from ${source}`].map((flag) => `berth volume import data --yes ${flag}`);
  for (const line of lines) expect(commandIn(await team.run(line), 'docker stop')).toBe(`docker stop ${name}`);
  expect(team.state()).toBe('app:1 on precious');
  await docker('stop', name);
  for (const line of lines) await team.succeed(line);
  await team.until('app:1 on imported');
});

test('a bad archive leaves the claim and its pod as they were', async () => {
  const team = await running();
  const [pod] = cluster.running(team.name);
  await shell(`mkdir bad outside; cd bad; head -c 4096 /dev/zero >zeros; echo x >file; tar -cf whole zeros file
head -c 4608 whole >between; head -c 3000 whole >inside; gzip <whole | head -c -4 >gzip; : >empty; seq 1000 >text
tar -Pcf parent --transform 's,^,../../../../outside/,' file; ln -s "$PWD/../outside" exit
tar -cf link exit --transform 's,^file,exit/file,' file; truncate -s 1M holes; tar -Scf sparse holes
head -c 30M /dev/zero >big; tar -cf large big`);
  const reasons = {
    between: 'truncated after "zeros"',
    inside: 'cannot be unpacked at "zeros"',
    gzip: 'unexpected end of file',
    empty: 'has no entries',
    text: 'Invalid tar header.*compressed with gzip',
    parent: 'unsafe path',
    link: 'cannot be unpacked at "exit/file"',
    sparse: 'without --sparse',
  };
  for (const [name, reason] of Object.entries(reasons)) {
    const output = await team.run(`berth volume import data --yes --from ${cluster.path(`bad/${name}`)}`);
    expect(output, name).toMatch(new RegExp(`was not changed: .*${reason}.*exit 1$`, 's'));
  }
  expect(team.state()).toBe('app:1 on precious');
  expect(cluster.running(team.name)[0]?.pod.metadata.uid).toBe(pod?.pod.metadata.uid);
  expect(await readdir(cluster.path('outside'))).toEqual([]);
  expect(String(await readdir(dirname(team.directory())))).not.toContain('.restore-');
  // An archive that is larger than the claim's size is not a bad one.
  await team.succeed(`berth volume import data --yes --from ${cluster.path('bad/large')}`);
});

test('a source that fails after a complete archive replaces nothing', async () => {
  const team = await running();
  await shell('tar -C source -cf complete.tar .');
  async function* read(): AsyncGenerator<Uint8Array> {
    yield await readFile(cluster.path('complete.tar'));
    await eventually(() => shell('ls .restore-*/new/rows', dirname(team.directory())));
    throw new Error('a container has started');
  }
  const context = { client: cluster.fixture.client, terminal: recordingTerminal(), world };
  await expect(importInto(context, await team.read(team.claimPath), { title: '', bytes: 0, read })).rejects.toThrow(
    'a container has started',
  );
  const restores = () => team.read<{ items: Restore[] }>(`/apis/berth.dev/v1/namespaces/${team.name}/restores`);
  await eventually(async () => expect((await restores()).items[0]?.status?.phase).toBe('Failed'));
  expect(team.state()).toBe('app:1 on precious');
});

test("a team cannot export another team's claim, and a failed export leaves no file", async () => {
  const [owner, other] = [await running(), await Team.create(cluster)];
  for (const name of ['denied.tar', 'denied'])
    expect(await other.run(`berth volume export data -n ${owner.name} --to ${cluster.path(name)}`)).toMatch(
      /forbidden.*exit 1/s,
    );
  expect(String(await readdir(cluster.path('')))).not.toContain('denied');
});

/** A project whose name in Compose differs from that of its stack, with data in its Docker volume. */
async function composeProject() {
  const [team, origin] = [await Team.create(cluster), await running()];
  const name = `berth-test-${randomBytes(4).toString('hex')}`;
  onTestFinished(async () => void (await docker('volume', 'rm', '--force', `${name}_data`)));
  await shell('head -c 3M /dev/zero >large', origin.directory());
  await origin.succeed(`berth volume export data --to-volume ${name}_data`);
  const text = `name: ${name}
volumes: {data: {driver_opts: {size: 1m}}}
services: {db: {image: "db:1", restart: always, volumes: ["data:/data"], healthcheck: {test: "true"}}}`;
  return {
    team,
    deployed: (more = {}) =>
      stackCommand(team, async (context) =>
        deploy({ ...context, dockerVolumes }, await projectOf(team, context, text), { ...waiting, ...more }),
      ),
    accepted: (upload: 'works' | 'breaks') =>
      stackCommand(team, async (context) => {
        const send = context.client.text.bind(context.client);
        using _uploads = vi
          .spyOn(context.client, 'text')
          .mockImplementation((request) =>
            upload === 'breaks' && request.method === 'PUT'
              ? Promise.reject(new Error('connection reset'))
              : send(request),
          );
        const plan = await planLocally(context, await projectOf(team, context, text), {
          nodes: [],
          registryAuth: false,
        });
        if (plan) await offerImports({ ...context, dockerVolumes }, plan, async () => true);
      }),
  };
}

test('without a terminal, an empty start beside a Docker volume needs an acceptance, and names the command that imports it', async () => {
  const { deployed, team } = await composeProject();
  expect(await deployed()).toMatch(/--accept unimported-data:berth-test-\w+_data.*exit 1$/s);
  const output = await deployed({ accept: ['unimported-data'] });
  expect(await deployed()).not.toContain('Docker volume');
  await team.succeed(commandIn(output, 'berth volume import'));
  await team.until('db:1 on precious');
});

test('an accepted import precedes the services, and a failed one is offered again', async () => {
  const { accepted, deployed, team } = await composeProject();
  expect(await accepted('breaks')).toMatch(/was not changed.*exit 1$/s);
  // The data is larger than the volume's size, which refuses nothing.
  expect(await accepted('works')).toMatch(/has the data of the Docker volume.*exit 0$/s);
  expect(await deployed()).not.toContain('Docker volume');
  expect(team.state()).toBe('db:1 on precious');
});

test('a claim that only pins a service is neither exported nor replaced', async () => {
  const team = await Team.create(cluster);
  const annotations = { 'berth.dev/backup-host-directories': '["/srv/shop/data"]' };
  await team.apply({ ...claim(), metadata: { name: 'db-node-5', labels: { 'berth.dev/stack': 'shop' }, annotations } });
  for (const line of [`export db-node-5 --to ${cluster.path('pin.tar')}`, `import db-node-5 --from ${source}`])
    expect(await team.run(`berth volume ${line}`)).toMatch(/has no data.*in \/srv\/shop\/data.*exit 1$/s);
});
