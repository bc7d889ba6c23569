import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Node } from '@berth/api';
import { eventually } from '@berth/testing';
import { expect } from 'vitest';
import { run } from '../backup-fixture.ts';
import { useCheapKeys } from '../cheap-restic-keys.ts';
import { backUpAndRestore, type Scene, unmount } from './remedy-steps.ts';
import { serveBucket } from './s3-bucket.ts';
import { claim, commandIn } from './team.ts';

const mebibyte = 2 ** 20;

/** A target of the team's own, which has the team's name. */
function targetOf({ cluster, team }: Scene) {
  const path = cluster.path(`${team.name}-target`);
  return {
    path,
    flags: `-n ${team.name} --target ${team.name}`,
    set: `berth backup target set ${path} --name ${team.name} --password-file ${cluster.path('password')}`,
    async create() {
      await cp(cluster.path('empty-repository'), join(path, 'cluster'), { recursive: true });
      await cluster.prepareRepository(team.name, path);
    },
  };
}

/** The backup `old` fits on the target, and the next one does not. */
async function fillTarget(scene: Scene, freeBytes: number) {
  const { cluster, team } = scene;
  const { create, flags, path, set } = targetOf(scene);
  const disk = await cluster.mountDisk(path);
  await create();
  await cluster.succeed(set);
  const change = () => writeFile(join(team.directory(), 'large'), randomBytes(mebibyte / 2));
  await change();
  await team.succeed(`berth backup create old ${flags}`);
  await change();
  await disk.fill(freeBytes);
  expect(await team.run(`berth backup create ${flags}`)).toMatch(/is full: add space, or delete backups.*exit 1$/s);
  return { disk, flags, message: await team.problem('BackupFailed') };
}

async function deleteClaim({ cluster, deploy, team }: Scene): Promise<void> {
  const { metadata } = await cluster.volumeOf(team.name, 'data');
  await deploy('app:1', { replicas: 0 });
  await team.until(' on nothing');
  await cluster.fixture.client.json({ method: 'DELETE', path: team.claimPath });
  await team.untilGone(`/api/v1/persistentvolumes/${metadata.name}`);
}

/** Errors of commands and conditions of nodes. Each case provokes one and follows its remedy. */
export const errorCases: Readonly<Record<string, (scene: Scene) => Promise<unknown>>> = {
  'a full target takes a backup after space is added': async (scene) => {
    const { disk, message } = await fillTarget(scene, 0);
    await disk.free();
    await backUpAndRestore(scene.team, message);
  },
  'a full target takes a backup after an administrator deletes another': async (scene) => {
    const { flags, message } = await fillTarget(scene, mebibyte / 4);
    await scene.cluster.succeed(`${commandIn(message, 'berth backup delete')} old ${flags} --yes`);
    await backUpAndRestore(scene.team, message);
  },
  'the name of a backup that has stored nothing is free once the backup is deleted': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, set } = targetOf(scene);
    const backUp = `berth backup create first ${flags}`;
    expect(await team.run(backUp)).toContain('there is no backup target');
    await create();
    await cluster.succeed(set);
    await cluster.succeed(`${commandIn(await team.run(backUp), 'berth backup delete')} --yes`);
    await team.succeed(backUp);
  },
  'a target works once its directory exists, its password is right and its disk is mounted': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, path, set } = targetOf(scene);
    expect(await cluster.run(set)).toMatch(/does not exist: create or mount it.*exit 1$/s);
    await create();
    const wrong = await cluster.fixture.file('wrong-password', 'wrong');
    expect(await cluster.run(set.replace(/\S+$/, wrong))).toMatch(/the password is wrong.*exit 1$/s);
    await cluster.succeed(set);
    const mount = await unmount(path, scene);
    expect(await team.run(`berth backup create ${flags}`)).toContain(`mount it at ${path}`);
    await mount();
    await backUpAndRestore(team, await team.problem('BackupFailed'));
  },
  'a target that has lost its repository is deleted and set again': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, path, set } = targetOf(scene);
    await create();
    await cluster.succeed(set);
    await rm(path, { recursive: true });
    await mkdir(path);
    expect(await team.run(`berth backup create ${flags}`)).toContain('delete the BackupTarget and set it again');
    await cluster.succeed(`berth delete backuptarget ${team.name}`);
    await cluster.succeed(set);
    await useCheapKeys(join(path, 'cluster'), ['right']);
    await cluster.prepareRepository(team.name, path);
    await backUpAndRestore(team, await team.problem('BackupFailed'));
  },
  'an S3 target takes a backup after its credentials are replaced, and after an outage': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, path, set } = targetOf(scene);
    await create();
    await using bucket = await serveBucket(path, 'old');
    const access = () =>
      `${set.replace(/.* set \S+/, bucket.url)} --s3-key-id ${bucket.keyId} --s3-secret-file ${cluster.path('password')}`;
    await cluster.succeed(`berth backup target set ${access()}`);
    bucket.keyId = 'new';
    const denial = await team.run(`berth backup create ${flags}`);
    expect(denial).toMatch(/denies access.*exit 1$/s);
    await cluster.succeed(`${commandIn(denial, 'berth backup target set')} ${access()}`);
    bucket.isDown = true;
    expect(await team.run(`berth backup create ${flags}`)).toMatch(/check that it is running.*exit 1$/s);
    bucket.isDown = false;
    await backUpAndRestore(team, await team.problem('BackupFailed'));
  },
  'a damaged target replaces no data, and a new target takes a backup': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, path, set } = targetOf(scene);
    await create();
    await cluster.succeed(set);
    await team.succeed(`berth backup create old ${flags}`);
    await run('find', [join(path, 'volumes', team.name, 'data'), '-type', 'f', '-delete']);
    expect(await team.run(`berth backup restore old ${flags} --replace --yes`)).toMatch(/use a new target.*exit 1$/s);
    await backUpAndRestore(team, `"berth backup create -n ${team.name}"`);
  },
  'a read-only target is enabled': async (scene) => {
    const { cluster, team } = scene;
    const { create, flags, set } = targetOf(scene);
    await create();
    await cluster.succeed(`${set} --read-only`);
    await cluster.succeed(commandIn(await team.run(`berth backup create ${flags}`), 'berth backup target enable'));
    await backUpAndRestore(team, await team.problem('BackupFailed'));
  },
  'the condition OrphanedVolumes ends when one directory is adopted and the other is erased': async (scene) => {
    const { cluster, node, team } = scene;
    const pathOf = (name: string) => cluster.path(`${node}/volumes/${name}`);
    const untilCondition = (status: string) =>
      eventually(async () => {
        const { conditions } = (await team.read<Node>(`/api/v1/nodes/${node}`)).status ?? {};
        const condition = conditions?.find(({ type }) => type === 'OrphanedVolumes');
        expect(condition?.status).toBe(status);
        return condition?.message ?? '';
      }, 100);
    const former = basename(team.directory());
    await cp(pathOf(former), pathOf('latest'), { recursive: true });
    await team.write('older');
    const message = await untilCondition('True');
    expect(await cluster.succeed(commandIn(message, 'berth volume list'))).toMatch(/^latest /m);
    const adopt = commandIn(message, 'berth volume adopt');
    await cluster.succeed(`${adopt} latest --node ${node} --claim data -n ${team.name} --replace`);
    await eventually(async () => expect(await untilCondition('True')).toContain(former), 100);
    await cluster.succeed(`${commandIn(message, 'berth volume erase')} ${former} --node ${node} --yes`);
    await untilCondition('False');
    expect(existsSync(pathOf(former))).toBe(false);
  },
  'deleted data whose owner is unknown is adopted': async (scene) => {
    const { cluster, node, team } = scene;
    await deleteClaim(scene);
    // The node has no record of the directory, and cannot write one.
    const records = cluster.path(`${node}/volumes/.records`);
    await run('mount', ['-t', 'tmpfs', '-o', 'ro', 'none', records]);
    const output = await team.run(`berth restore pvc/data -n ${team.name} --yes`);
    await run('umount', ['-l', records]);
    expect(output).toMatch(/cannot confirm whose data.*exit 1$/s);
    await cluster.succeed(commandIn(output, 'berth volume adopt'));
    await scene.deploy('app:1');
  },
  'deleted data returns after the deletion of a claim whose volume is not local': async (scene) => {
    const { cluster, team } = scene;
    await deleteClaim(scene);
    const spec = { storageClassName: 'standard', accessModes: ['ReadWriteOnce'], capacity: { storage: '1Mi' } };
    const claimRef = { namespace: team.name, name: 'data' };
    await cluster.fixture.client.json({
      method: 'POST',
      path: '/api/v1/persistentvolumes',
      body: { metadata: { name: team.name }, spec: { ...spec, claimRef, hostPath: { path: cluster.path('other') } } },
    });
    await team.apply(claim('data', '1Mi', { volumeName: team.name }));
    await eventually(async () => expect(await team.read(team.claimPath)).toHaveProperty('status.phase', 'Bound'));
    const output = await team.run(`berth restore pvc/data -n ${team.name} --yes`);
    expect(output).toMatch(/not local: delete that claim.*exit 1$/s);
    await team.succeed('berth delete pvc data');
    await team.untilGone(team.claimPath);
    await team.succeed(`${commandIn(output, 'berth restore')} --yes`);
    await scene.deploy('app:1');
  },
};
