import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { localVolumeLocation } from '@berth/api';
import { snapshotGroup } from '@berth/api/volume-copy';
import { eventually } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect } from 'vitest';
import { rowsIn } from './data-cluster.ts';
import {
  annotate,
  backUpAndRestore,
  type Case,
  hourly,
  restoreOf,
  type Scene,
  untilCopied,
  withStandby,
} from './remedy-steps.ts';
import type { SmallDisk } from './small-disk.ts';
import { claim, type Team, workload } from './team.ts';

const reader = workload('reader:1', { name: 'reader', claims: ['copy'] });

function untilMoved({ cluster, spare, team }: Scene): Promise<void> {
  return eventually(
    async () => expect(localVolumeLocation(await cluster.volumeOf(team.name, 'data'))?.nodeName).toBe(spare),
    200,
  );
}

async function expectCopy(team: Team): Promise<void> {
  await team.until('app:1 reader:1 on precious');
  expect(team.cluster.running(team.name).flatMap(({ paths }) => paths.map(rowsIn))).toEqual(['precious', 'precious']);
  await team.succeed('berth delete deployment reader');
}

/** Copies that end with `VolumeCopyRefused`. */
export const refusedCopyCases: readonly [Case, Case] = [
  [
    'space is freed for a move',
    async (scene, reported) => {
      const { cluster, spare, team } = scene;
      const disk = await cluster.mountDisk(cluster.path(spare));
      await cluster.startNode(spare);
      await disk.fill(2 ** 20);
      await team.succeed(`berth volume move data --to ${spare} --no-wait`);
      expect(await reported()).toContain('free some space there');
      await disk.free();
      await untilMoved(scene);
    },
  ],
  [
    'space is freed for a standby copy',
    async ({ cluster, spare, team }, reported) => {
      const disk = await cluster.mountDisk(cluster.path(spare));
      await cluster.startNode(spare);
      await disk.fill(2 ** 20);
      await annotate(team, { 'berth.dev/standby-interval': '10s' });
      expect(await reported()).toContain('free some space there');
      await disk.free();
      await untilCopied(team);
    },
  ],
];

/** The problem of a snapshot does not end with its remedy, but after 15 minutes. */
async function repeatSnapshot({ team }: Scene, disk: SmallDisk): Promise<void> {
  const kind = 'VolumeSnapshot';
  const spec = { source: { persistentVolumeClaimName: 'data' } };
  const take = (name: string) => team.apply({ apiVersion: `${snapshotGroup}/v1`, kind, metadata: { name }, spec });
  await disk.fill(2 ** 20);
  await take('first');
  const message = await team.problem('VolumeCopyRefused');
  expect(message).toContain('Create a snapshot or a clone again');
  await disk.free();
  await take('second');
  await team.apply(claim('copy', '1Mi', { dataSource: { apiGroup: snapshotGroup, kind, name: 'second' } }), reader);
  await expectCopy(team);
}

/** Only a volume that changes needs a pause. */
function keepWriting(team: Team): Disposable {
  return realWorld.timers.every(1, () => writeFileSync(join(team.directory(), 'log'), randomUUID()));
}

export const slowRefreshCase: Case = [
  'the interval is raised',
  async ({ cluster, node, spare, team }, reported) => {
    using _writes = keepWriting(team);
    const slow = Promise.withResolvers<void>();
    using _end = { [Symbol.dispose]: slow.resolve };
    cluster.pauseDelays.set(node, () => slow.promise);
    await cluster.startNode(spare);
    await annotate(team, { 'berth.dev/standby-interval': '10s', 'berth.dev/standby-pause': '60s' });
    await eventually(async () => expect(await reported()).toMatch(/not complete.*raise berth.dev.standby-interval/s));
    await annotate(team, hourly);
    await eventually(async () => expect(await team.problems('StandbyStale')).toBe(''), 200);
    slow.resolve();
    await untilCopied(team);
  },
];

export const shortPauseCase: Case = [
  'the pause is raised',
  async (scene, reported) => {
    using _writes = keepWriting(scene.team);
    scene.cluster.pauseDelays.set(scene.node, () => realWorld.timers.sleep(1_100));
    await withStandby(scene, { 'berth.dev/standby-interval': '10s', 'berth.dev/standby-pause': '1s' });
    expect(await reported()).toContain('within the pause of 1 s: raise berth.dev/standby-pause');
    await annotate(scene.team, { 'berth.dev/standby-pause': '60s' });
    await eventually(async () => expect(await scene.team.problems('StandbyInconsistent')).toBe(''), 200);
  },
];

export const longPauseCase: Case = [
  'the pause is short again',
  async ({ cluster, node, team }, reported) => {
    using writes = keepWriting(team);
    cluster.pauseDelays.set(node, () => realWorld.timers.sleep(2_500));
    await team.backUp();
    const message = await reported();
    expect(message).toMatch(/of the allowed 5 s: raise .*, or run "berth node storage \S+ --loop-file"/);
    cluster.pauseDelays.delete(node);
    writes[Symbol.dispose]();
    await backUpAndRestore(team, message);
  },
];

/** `disk` has the volumes of the application's node. */
export const fullNodeCases: Readonly<Record<string, (scene: Scene, disk: SmallDisk) => Promise<void>>> = {
  'a restore that a full node has refused changes no object, and succeeds after space is freed': async (
    scene,
    disk,
  ) => {
    const { deploy, team } = scene;
    await team.backUp();
    await team.write('present');
    await deploy('app:3');
    await team.until('app:3 on present');
    await disk.fill(2 ** 20);
    expect(await team.run(`${restoreOf(team)} --replace --yes`)).toMatch(
      /no data was changed.*free some space there.*exit 1$/s,
    );
    expect(await team.problem('VolumeRestoreFailed')).toContain('repeat the restore');
    expect(JSON.stringify((await team.read(`${team.apps}/deployments/app`))['spec'])).toContain('app:3');
    expect(team.state()).toBe('app:3 on present');
    await disk.free();
    await team.succeed(`${restoreOf(team)} --replace --yes`);
    await eventually(async () => expect(await team.problems('VolumeRestoreFailed')).toBe(''), 200);
  },
  'a snapshot that a full node has refused is taken again after space is freed': repeatSnapshot,
  'a clone that a full node has refused is created again after space is freed': async ({ team }, disk) => {
    const clone = claim('copy', '1Mi', { dataSource: { kind: 'PersistentVolumeClaim', name: 'data' } });
    await disk.fill(2 ** 20);
    await team.apply(clone, reader);
    expect(await team.problem('VolumeCopyRefused')).toMatch(
      /free some space there.*delete the claim and create it again/,
    );
    await disk.free();
    await team.succeed('berth delete pvc copy');
    await team.untilGone(`${team.core}/persistentvolumeclaims/copy`);
    await team.apply(clone);
    await expectCopy(team);
    await eventually(async () => expect(await team.problems('VolumeCopyRefused')).toBe(''), 200);
  },
};
