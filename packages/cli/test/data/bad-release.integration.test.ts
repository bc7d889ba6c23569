// Requires: root, restic, rsync

import { execFileSync } from 'node:child_process';
import { mkdir, open, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { awaitTurn, submitRelease } from '@berth/stack';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { deploy } from '../../src/stack/deploy.ts';
import { watchRelease } from '../../src/stack/release-watch.ts';
import type { StackContext } from '../../src/stack/stack-context.ts';
import { readStack } from '../../src/stack/stack-project.ts';
import { rollBackStack } from '../../src/stack/stack-rollback.ts';
import { ClientWithImages } from '../client-with-images.ts';
import { recordingTerminal } from '../cluster-fixture.ts';
import { DataCluster } from './data-cluster.ts';
import { projectOf, stackCommand, waiting } from './stack-team.ts';
import { claim, commandIn, Team, type WorkloadOptions, workload } from './team.ts';

const cluster = await DataCluster.open(['n1']);
afterAll(() => cluster[Symbol.asyncDispose]());

const annotations = { 'berth.dev/auto-rollback': '5s' };
const restoreOf = ({ name }: Team): string => `berth backup restore good -n ${name} --replace --yes`;

async function backedUp(options: WorkloadOptions = {}): Promise<Team> {
  const team = await Team.create(cluster);
  await team.apply(claim(), workload('app:1', options));
  await team.until('app:1 on nothing');
  await team.write('precious');
  await team.backUp();
  return team;
}

async function damaged(options: WorkloadOptions = {}): Promise<Team> {
  const team = await backedUp(options);
  await team.apply(workload('app:bad', options));
  await team.until('app:bad on damaged');
  return team;
}

async function deployStack(team: Team, tag: string, more = '', accept: readonly string[] = []): Promise<string> {
  const text = `volumes: {data: {}}
services:
  db: {image: "db:1", restart: always, volumes: ["data:/data"], healthcheck: {test: "true"}}
  migrate: {image: "once:${tag}", restart: "no", depends_on: [db]}
  web:
    image: "app:${tag}"
    restart: always
    healthcheck: {test: "true"}
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {update_config: {failure_action: rollback, monitor: 5s, order: start-first}}
${more}`;
  const terminal = recordingTerminal();
  const composeFile = [await cluster.fixture.file(`${team.name}-compose.yaml`, text)];
  const project = await readStack(team.name, { composeFile, profile: [] }, terminal, { hasLocalNodes: true });
  using client = new ClientWithImages(loadKubeconfig(team.kubeconfig));
  const context = { client, terminal, world: realWorld, stack: team.name, namespace: team.name };
  const code =
    project &&
    (await deploy(context, project, { dryRun: false, push: false, wait: true, timeoutSeconds: 100, accept }));
  const output = Object.values(terminal.take()).flat().join('\n');
  expect(code, output).toBe(0);
  return output;
}

test.concurrent.each(['exists', 'was deleted'])(
  'a database whose claim %s starts after the bad services have stopped',
  async (state) => {
    const team = await Team.create(cluster);
    await deployStack(team, '1');
    await team.write('precious');
    await team.backUp();
    const added = (tag: string) => `  worker: {image: "worker:${tag}", restart: always, healthcheck: {test: "true"}}
  seed: {image: "once:1", deploy: {mode: replicated-job}}`;
    await deployStack(team, 'bad', added('bad'));
    await team.apply(workload('migration:bad', { kind: 'Job', name: 'manual', claims: [] }));
    await team.until('app:bad db:1 migration:bad worker:bad on damaged');
    if (state === 'was deleted') {
      await team.succeed('berth delete deployment/db pvc/data');
      await team.untilGone(team.claimPath);
    }
    cluster.slowToStop.add(team.name);
    await team.succeed(`${restoreOf(team)} --no-wait`);
    const wait = state === 'exists' ? /not in the backup: .*web-\w+-/ : /waiting for the restore/;
    await eventually(async () => expect(await team.run('berth get restores')).toMatch(wait), 200);
    expect(team.state()).toMatch(/on nothing$/);
    cluster.slowToStop.delete(team.name);
    await team.until('app:1 db:1 on precious');
    const seedUid = async () => (await team.read(`/apis/batch/v1/namespaces/${team.name}/jobs/seed`)).metadata['uid'];
    const lostRun = await seedUid();
    await deployStack(team, '3', added('3'));
    await team.until('app:3 db:1 worker:3 on precious');
    expect(await seedUid()).not.toBe(lostRun);
  },
);

test.concurrent.each<readonly [string, WorkloadOptions]>([
  ['a rolling update', {}],
  ['Recreate with automatic rollback', { annotations, spec: { strategy: { type: 'Recreate' } } }],
  ['a StatefulSet', { annotations, kind: 'StatefulSet' }],
  ['a DaemonSet', { kind: 'DaemonSet' }],
])('after a bad migration, the release of the backup runs on its data: %s', async (_title, options) => {
  const team = await damaged(options);
  const output = await team.succeed(restoreOf(team));
  expect(output).toMatch(
    /app:bad.* will be stopped.*data is restored\n\w+\/app runs revision \d+ \(app:1\), with the backup's template/s,
  );
  await team.until('app:1 on precious');
  await team.apply(workload('app:3', options));
  await team.until('app:3 on precious');
});

test.concurrent('later workloads that can mount the data are stopped and named, and others continue', async () => {
  const team = await backedUp();
  const kinds = ['CronJob', 'Job', 'Deployment', 'StatefulSet', 'DaemonSet'];
  await team.apply(
    ...kinds.map((kind) => workload('tool:bad', { kind, name: kind.toLowerCase() })),
    workload('other:1', { name: 'other', claims: [] }),
  );
  await team.until('app:1 other:1 tool:bad on damaged');
  const output = await team.succeed(restoreOf(team));
  await team.until('app:1 other:1 on precious');
  for (const name of kinds.map((kind) => kind.toLowerCase())) {
    expect(output).toContain(`${name}/${name} is not in the backup, and was stopped`);
    expect(await team.succeed(`berth get ${name}/${name} -o json`)).toContain(
      name === 'cronjob' ? '"suspend": true' : 'tool:bad',
    );
  }
  expect(output).toContain('deployment/other is not in the backup, and stays');
});

test.concurrent('of the runs of CronJobs, only that of a later template is deleted', async () => {
  const team = await Team.create(cluster);
  const cronJob = (name: string, image: string) => workload(image, { kind: 'CronJob', name, claims: [] });
  await team.apply(claim(), workload('db:1'), cronJob('same', 'same:1'), cronJob('changed', 'changed:1'));
  await team.until('db:1 on nothing');
  await team.write('precious');
  await team.backUp();
  for (const [name, image] of Object.entries({ same: 'same:1', changed: 'changed:bad', added: 'added:1' })) {
    await team.apply(cronJob(name, image));
    const { apiVersion, kind, metadata } = await team.read(`/apis/batch/v1/namespaces/${team.name}/cronjobs/${name}`);
    const ownerReferences = [{ apiVersion, kind, name, uid: metadata['uid'], controller: true }];
    await team.apply({ ...workload(image, { kind: 'Job', name, claims: [] }), metadata: { name, ownerReferences } });
  }
  await team.until('added:1 changed:bad db:1 same:1 on damaged');
  expect(await team.succeed(restoreOf(team))).toContain('job/changed is not in the backup, and was deleted');
  await team.until('added:1 db:1 same:1 on precious');
});

test.concurrent('the image of the backup runs although its tag has moved, also after an interruption', async () => {
  const digestOf = (start: string) => `sha256:${start.padEnd(64, '0')}`;
  const team = await Team.create(cluster);
  cluster.tags.set('app:latest', digestOf('1'));
  await team.apply(claim(), workload('app:latest', { annotations }));
  await team.until('app:latest on nothing');
  await team.write('precious');
  await team.backUp();
  cluster.tags.set('app:latest', digestOf('bad'));
  await team.succeed(`berth delete pod ${cluster.running(team.name)[0]?.pod.metadata.name}`);
  await team.until('app:latest on damaged');
  await team.run(restoreOf(team), { stopAt: /replaces the data/ });
  await team.problem('RestoreUnfinished');
  for (let run = 0; run < 2; run++) {
    expect(await team.succeed(restoreOf(team))).toContain('has moved since the backup');
    await team.until(`app:latest@${digestOf('1')} on precious`);
  }
  cluster.tags.set('app:latest', digestOf('3'));
  await team.apply(workload('app:latest', { annotations }));
  await team.until('app:latest on precious');
});

test.concurrent('an object that cannot be overwritten is named before any pod stops, with a remedy', async () => {
  const team = await Team.create(cluster);
  const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' }, data: { size: '1' } };
  await team.apply(claim(), workload('app:1'), settings);
  await team.until('app:1 on nothing');
  await team.write('precious');
  await team.backUp();
  await team.write('later');
  await team.apply({ ...settings, immutable: true, data: { size: '2' } });
  const output = await team.run(restoreOf(team));
  expect(output).toContain('nothing was changed, because configmap/settings cannot be overwritten');
  expect(team.state()).toBe('app:1 on later');
  await team.succeed(commandIn(output, 'berth delete'));
  await team.succeed(restoreOf(team));
  await team.until('app:1 on precious');
});

test.concurrent('the restore of one claim names the other revision and the newer copies, before and after', async () => {
  const team = await backedUp();
  await team.apply(workload('app:3'));
  await team.until('app:3 on precious');
  await team.write('newer');
  await team.backUp('later');
  const spec = { source: { persistentVolumeClaimName: 'data' } };
  await team.apply({
    apiVersion: 'snapshot.storage.k8s.io/v1',
    kind: 'VolumeSnapshot',
    metadata: { name: 'noon' },
    spec,
  });
  await eventually(async () => expect(await team.run('berth get volumesnapshots')).toContain('true'), 200);
  const [before = '', after = ''] = (await cluster.succeed(`${restoreOf(team)} --claim data`)).split(
    'replaces the data',
  );
  for (const part of [before, after])
    expect(part).toMatch(
      /Warning: deployment\/app runs revision 2 \(app:3\), which differs from the backup's \(app:1\).*VolumeSnapshot noon.*the backup later/s,
    );
  expect(after).not.toContain('the backup good');
  await team.until('app:3 on precious');
  await cluster.succeed(commandIn(after, 'berth volume adopt'));
  await team.until('app:3 on newer');
});

test.concurrent('the kept data of a deleted claim is named with the command that brings it back', async () => {
  const team = await backedUp();
  await team.write('newer');
  const volume = `/api/v1/persistentvolumes/${(await cluster.volumeOf(team.name, 'data')).metadata.name}`;
  await team.succeed('berth delete deployment/app pvc/data');
  await team.untilGone(volume);
  const [before, after = ''] = (await team.succeed(restoreOf(team))).split('replaces the data');
  expect(before).toContain('claim data: the data that was deleted at');
  await team.until('app:1 on precious');
  await team.succeed(`${commandIn(after, 'berth restore')} --yes`);
  await team.until('app:1 on newer');
});

test.concurrent('a retained volume of a deleted claim is named', async () => {
  const team = await backedUp();
  const { name } = (await cluster.volumeOf(team.name, 'data')).metadata;
  await team.patch(`/api/v1/persistentvolumes/${name}`, { spec: { persistentVolumeReclaimPolicy: 'Retain' } });
  await team.succeed('berth delete deployment/app pvc/data');
  await team.untilGone(team.claimPath);
  // The second run finds a claim that the first one has created, and takes over from both Restores.
  expect(await cluster.run(restoreOf(team), { stopAt: /app created again/ })).toContain(`retained volume ${name}`);
  await eventually(async () => expect(await team.run('berth get restores')).toContain('waiting for the restore'), 200);
  expect(await cluster.succeed(restoreOf(team))).toMatch(new RegExp(`data is restored.*retained volume ${name}`, 's'));
  await team.until('app:1 on precious');
  expect(await team.problems('RestoreUnfinished')).toBe('');
});

async function stackWithData(): Promise<Team> {
  const team = await Team.create(cluster);
  await deployStack(team, '1');
  await team.write('precious');
  return team;
}

async function expectOneMoreMigration(team: Team): Promise<void> {
  await team.until('app:1 db:1 on precious');
  expect(await deployStack(team, '1')).toMatch(/migrate .*runs again/);
  expect(await deployStack(team, '1')).not.toContain('again');
}

test.concurrent('a deploy refuses to complete the deletion of a claim, and status names a missing one', async () => {
  const team = await stackWithData();
  const deletion = team.run('berth delete pvc/data');
  await team.problem('ClaimDeletedInUse');
  const refusal = await deployStack(team, '3').catch(String);
  expect(refusal).toContain('nothing was changed');
  await team.succeed(`${commandIn(refusal, 'berth restore')} --yes`);
  expect(await deletion).toMatch(/was cancelled\nexit 1/);
  await team.succeed('berth delete pvc/data --no-wait');
  await team.succeed('berth delete pods -l berth.dev/service=db');
  await team.untilGone(team.claimPath);
  const command = await eventually(
    async () => commandIn(await team.problems('WorkloadUnavailable'), 'berth restore'),
    200,
  );
  await team.succeed(`${command} --yes`);
  await team.until('app:1 db:1 on precious');
  expect(await deployStack(team, '1')).not.toContain('runs again');
});

test.concurrent('a deploy names the kept data of a new claim, and migrates it once it is back', async () => {
  const team = await stackWithData();
  const volume = `/api/v1/persistentvolumes/${(await cluster.volumeOf(team.name, 'data')).metadata.name}`;
  await team.succeed('berth delete deployment/db pvc/data');
  await team.untilGone(volume);
  await team.succeed(`${commandIn(await deployStack(team, '1', '', ['deleted-data:data']), 'berth restore')} --yes`);
  await expectOneMoreMigration(team);
});

test.concurrent('a deploy migrates a claim that was restored without its Jobs', async () => {
  const team = await stackWithData();
  await team.backUp();
  expect(await team.succeed(`${restoreOf(team)} --claim data`)).toContain('The data of claim data in ');
  await expectOneMoreMigration(team);
});

async function damagedStack(): Promise<Team> {
  const team = await stackWithData();
  await team.backUp();
  await deployStack(team, '3');
  await team.write('later');
  return team;
}

test.concurrent('the restore of a stack is reviewed, ends without its command, and is in the history', async () => {
  const team = await damagedStack();
  const command = `berth backup restore good -n ${team.name} --replace`;
  const refusal = await team.run(command);
  expect(refusal).toMatch(
    /Changes to .*~ service web restarts: new image app:1\n.*migrate changes, but does not run.*--accept earlier-data:good, or --yes.*exit 1/s,
  );
  expect(refusal).not.toContain('service db');
  expect(await team.run(`${command} --accept earlier-data:good`, { stopAt: /replaces the data/ })).toContain(
    'continues if you stop',
  );
  expect(await team.succeed(`berth stack watch ${team.name}`)).toContain('The backup good is restored');
  await team.until('app:1 db:1 on precious');
  await eventually(
    async () =>
      expect(await team.run(`berth stack history ${team.name}`)).toMatch(/3 \(restore of good\) +served .*app:1/),
    200,
  );
  const rollback = await stackCommand(team, (context) => rollBackStack(context, { ...waiting, dryRun: true }));
  expect(rollback).toContain('returns to release 2');
  await eventually(
    async () =>
      expect(await team.run(`berth stack timeline ${team.name}`)).toContain(
        'volume data has returned to the backup good',
      ),
    200,
  );
});

test.concurrent('the cluster refuses the restore of a stack whose findings are not accepted', async () => {
  const team = await damagedStack();
  const output = await stackCommand(team, async (context) => {
    const content = { objects: [], sources: {}, into: team.name, replace: true };
    const request = { restore: { content }, details: { restoreOf: 'good' } };
    const started = await submitRelease(context, request, { ...(await awaitTurn(context, 100)), timeoutSeconds: 100 });
    throw new Error((await watchRelease(context, started as never, waiting)).status.error);
  });
  expect(output).toContain('nothing was changed: this needs --accept earlier-data:good');
});

test.concurrent('a deleted backup is no longer the last one of its claim', async () => {
  const team = await backedUp();
  await team.backUp('later');
  const lastAfter = async (name: string) => {
    await cluster.succeed(`berth backup delete ${name} -n ${team.name} --yes`);
    return (await team.read(team.claimPath)).metadata['annotations']['berth.dev/last-backup'];
  };
  expect([await lastAfter('later'), await lastAfter('good')]).toEqual(['good', undefined]);
});

test.concurrent('a restore and an import change nothing before a running migration is cancelled', async () => {
  const team = await damagedStack();
  const text = `volumes: {data: {}}
services:
  db: {image: "db:1", restart: always, volumes: ["data:/data"], healthcheck: {test: "true"}}
  migrate: {image: "migration:bad", restart: "no", depends_on: [db]}
  web: {image: "app:4", restart: always, depends_on: {migrate: {condition: service_completed_successfully}}}`;
  const started = await stackCommand(team, async (context) =>
    deploy(context, await projectOf(team, context, text), { ...waiting, wait: false }),
  );
  expect(started).toMatch(/exit 0$/);
  await eventually(async () => expect(team.state()).toContain('migration:bad'));
  expect(await team.run(restoreOf(team), { stopAt: /^waiting/ })).toMatch(/waiting: release 3 .*berth stack cancel/);
  const importing = `berth volume import data --from ${team.directory()} --yes`;
  expect(await team.run(importing, { stopAt: /^waiting/ })).toMatch(/waiting: release 3 .*berth stack cancel/);
  expect(await team.run('berth get restores')).not.toMatch(/restore-|import-/);
  const restored = team.succeed(restoreOf(team));
  await team.succeed(`berth stack cancel ${team.name}`);
  await restored;
  await team.until('app:1 db:1 on precious');
});

test.concurrent('an import is a release, for which a deploy waits', async () => {
  const team = await stackWithData();
  const pipe = cluster.path(`${team.name}.pipe`);
  execFileSync('mkfifo', [pipe]);
  const importing = team.succeed(`berth volume import data --from ${pipe} --yes`);
  await using writer = await open(pipe, 'w');
  await eventually(async () => expect(await team.run('berth get restores')).toMatch(/import-.*Staging/));
  const text = `volumes: {data: {}}
services: {db: {image: "db:2", restart: always, volumes: ["data:/data"]}}`;
  const deploying = async (context: StackContext) => deploy(context, await projectOf(team, context, text), waiting);
  expect(await stackCommand(team, deploying, /^waiting/)).toContain('is restoring the data');
  await writer.writeFile(execFileSync('tar', ['-C', team.directory(), '-cf', '-', '.']));
  await writer.close();
  await importing;
  expect(await team.run(`berth stack history ${team.name}`)).toContain('2 (import into data)');
});

test.concurrent('a deploy and the erasure of the replaced data are refused during an unfinished restore', async () => {
  const team = await stackWithData();
  const erase = `berth volume erase ${basename(team.directory())} --node n1 --yes`;
  await team.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } });
  await team.backUp();
  // The leader cannot write this object, so the volumes stay locked.
  await team.succeed('berth delete configmap/settings');
  const quotas = `${team.core}/resourcequotas`;
  const body = { metadata: { name: 'none' }, spec: { hard: { configmaps: '0' } } };
  await cluster.fixture.client.json({ method: 'POST', path: quotas, body });
  expect(await team.run(restoreOf(team))).toMatch(/Not restored: configmap\/settings.*stay locked.*exit 1/s);
  await cluster.fixture.client.json({ method: 'DELETE', path: `${quotas}/none` });
  await team.problem('RestoreUnfinished');
  expect(await cluster.succeed(`berth volume list -n ${team.name}`)).not.toContain('berth volume erase');
  expect(await cluster.run(erase)).toMatch(/unfinished restore.*exit 1/s);
  const refusal = await deployStack(team, '3').catch(String);
  expect(refusal).toContain('nothing was changed');
  await team.succeed(`${commandIn(refusal, 'berth backup restore')} --yes`);
  await deployStack(team, '3');
  await team.until('app:3 db:1 on precious');
});

test.concurrent('a deploy names the claim of a removed bind mount, and never offers it as kept data', async () => {
  const team = await Team.create(cluster);
  const worker = (mounts: string) =>
    `  worker: {image: "worker:1", restart: always, healthcheck: {test: "true"}, volumes: [${mounts}]}`;
  expect(await deployStack(team, '1', worker('"./media:/media"'))).not.toContain('no service uses');
  await team.succeed(
    commandIn(await deployStack(team, '1', worker(''), ['other-data']), 'berth delete pvc/worker-node'),
  );
  await team.backUp();
  expect(await deployStack(team, '1', worker('"./media:/media"'))).not.toContain('berth restore');
});

test.concurrent('a later service that shares ./data is stopped, and the claims of removed mounts can be deleted', async () => {
  const team = await Team.create(cluster);
  const directory = `${team.name}-uploads`;
  const sharing = (...names: readonly string[]): string =>
    names
      .map(
        (name) =>
          `  ${name}: {image: "${name}:1", restart: always, volumes: ["./${directory}:/u"], healthcheck: {test: "true"}}`,
      )
      .join('\n');
  const file = await cluster.fixture.file(directory, '');
  await rm(file);
  await mkdir(file);
  await writeFile(join(file, 'photo'), 'saved');
  await deployStack(team, '1', sharing('files'));
  await team.backUp();
  await deployStack(team, '1', sharing('files', 'thumbs'));
  await writeFile(join(file, 'photo'), 'later');
  const output = await team.succeed(restoreOf(team));
  expect(output).toMatch(/its present files.*stopping thumbs first.*set aside by the restore of/s);
  expect(output).not.toContain('restored without');
  expect([await readFile(join(file, 'photo'), 'utf8'), team.state().includes('thumbs')]).toEqual(['saved', false]);
  const warnings = (await deployStack(team, '1')).split('\n').filter((line) => line.includes('no service uses claim'));
  expect(warnings).not.toEqual([]);
  for (const warning of warnings) await team.succeed(commandIn(warning, 'berth delete'));
  expect(await readFile(join(file, 'photo'), 'utf8')).toBe('saved');
  await rm(file, { recursive: true });
  await team.backUp('next');
});
