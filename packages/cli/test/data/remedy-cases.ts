import { formatTime, localVolumeLocation } from '@berth/api';
import type { ProblemCode } from '@berth/api/health';
import { eventually } from '@berth/testing';
import { expect } from 'vitest';
import { run } from '../backup-fixture.ts';
import { longPauseCase, refusedCopyCases, shortPauseCase, slowRefreshCase } from './copy-cases.ts';
import {
  annotate,
  backUpAndRestore,
  type Case,
  deleteNode,
  hourly,
  loseVolume,
  restartLoop,
  restoreOf,
  unmount,
  untilCopied,
  withStandby,
} from './remedy-steps.ts';
import { claim, commandIn, workload } from './team.ts';

type OtherSubject =
  'Server' | 'Node' | 'Pod' | 'Container' | 'Image' | 'Route' | 'Roll' | 'Report' | 'Request' | 'Certificate';
/** A code counts as a problem about data, and needs a case, unless it is excluded here. */
type DataProblem = Exclude<
  ProblemCode,
  | `${OtherSubject}${string}`
  | ('NoLeader' | 'WritesFailing' | 'AdmissionBlocked' | 'QuorumAtRisk' | 'StoreDamaged' | 'SnapshotOverdue')
  | ('ClockSkew' | 'AbandonedServer' | 'HistoryShortened' | 'APIServiceUnavailable' | 'ZoneDown')
  | ('WorkloadUnavailable' | 'WakeFailed' | 'ReplicasNotCreated' | 'JobFailed' | 'ReleaseFailed' | 'ReleaseStalled')
  // A long test with a real database follows the remedy of a failed proof.
  | ('ScheduleOverdue' | 'BackupNotProven')
  | ('LoadBalancerCondition' | 'PublicDnsDegraded' | 'PolicyOverLimit')
>;

type Cases = readonly [Case, ...Case[]];

export const problemCases: Readonly<Record<DataProblem, Cases>> = {
  ClaimLost: [
    [
      'the directory is adopted',
      async (scene, reported) => {
        const { cluster, node } = scene;
        const list = await cluster.succeed(commandIn(await loseVolume(scene, reported), 'berth volume list'));
        const [directory = ''] = /^pvc-\S+/m.exec(list) ?? [];
        await cluster.succeed(
          commandIn(list, 'berth volume adopt').replace('DIRECTORY', directory).replace('NODE', node),
        );
        await scene.deploy('app:1');
      },
    ],
    [
      'a backup is restored',
      async (scene, reported) => {
        await scene.team.backUp();
        const message = await loseVolume(scene, reported);
        await scene.team.succeed(`${commandIn(message, 'berth backup restore')} --yes --no-wait`);
        await scene.deploy('app:1');
      },
    ],
  ],
  ClaimDeletedInUse: [
    [
      'the deletion is cancelled',
      async ({ cluster, team }, reported) => {
        await cluster.fixture.client.json({ method: 'DELETE', path: team.claimPath });
        await team.succeed(`${commandIn(await reported(), 'berth restore')} --yes`);
      },
    ],
  ],
  VolumeUnavailable: [
    [
      'a lost directory is restored',
      async (scene, reported) => {
        await scene.team.backUp();
        await unmount(scene.team.directory(), scene);
        await scene.team.succeed(`${commandIn(await reported(), 'berth backup restore')} --yes`);
      },
    ],
    [
      'a missing disk is mounted',
      async (scene, reported) => {
        const mount = await unmount(scene.cluster.path(`${scene.node}/volumes`), scene);
        await scene.cluster.succeed(commandIn(await reported(), 'berth volume list'));
        expect(await scene.cluster.run('berth status -o json')).toContain('probably not mounted. Mount it');
        await mount();
      },
    ],
    [
      'a deleted node joins again',
      async (scene, reported) => {
        await deleteNode(scene);
        const output = await scene.cluster.succeed(commandIn(await reported(), 'berth token create'));
        await scene.cluster.startNode(scene.node, /^\S{20,}$/m.exec(output)?.[0] ?? '');
      },
    ],
    [
      'the volume of a deleted node is restored elsewhere',
      async (scene, reported) => {
        await scene.team.backUp();
        await scene.cluster.startNode(scene.spare);
        await deleteNode(scene);
        await scene.team.succeed(`${commandIn(await reported(), 'berth backup restore')} --yes`);
      },
    ],
    [
      'the volume of a deleted node fails over',
      async (scene, reported) => {
        await scene.team.backUp();
        await withStandby(scene);
        await deleteNode(scene);
        const preview = await scene.team.run(`${restoreOf(scene.team)} --replace --yes`, { stopAt: /This restores/ });
        expect(preview).toContain('claim data: the standby copy of');
        await scene.team.succeed(`${commandIn(await reported(), 'berth volume failover')} --yes`);
      },
    ],
  ],
  VolumeOutdated: [
    [
      'the latest directory is adopted',
      async ({ cluster, team }, reported) => {
        await team.write('older');
        await team.backUp();
        const earlier = await cluster.volumeOf(team.name, 'data');
        await team.succeed(`${restoreOf(team)} --claim data --replace --yes`);
        await team.until('app:1 on older');
        await team.write('precious');
        // As after the restore of a snapshot of the servers.
        const { resourceVersion: _, ...metadata } = earlier.metadata;
        const value = Buffer.from(JSON.stringify({ ...earlier, metadata }));
        await cluster.fixture.store.txn({
          compare: [],
          success: [{ kind: 'put', key: `/registry/persistentvolumes/${metadata.name}`, value }],
        });
        await eventually(async () => expect(await reported()).toContain('continues with the latest data'));
        await cluster.succeed(commandIn(await reported(), 'berth volume adopt'));
      },
    ],
  ],
  VolumeRestoreFailed: [
    [
      'a pod without a controller is deleted, and the problem is dismissed',
      async ({ team }, reported) => {
        await team.backUp();
        const spec = {
          containers: [{ name: 'c', image: 'shell:1' }],
          volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }],
        };
        await team.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'shell' }, spec });
        expect(await team.run(`${restoreOf(team)} --replace --yes`)).toMatch(
          /pod shell .* delete the pod first.*exit 1/s,
        );
        await team.succeed('berth delete pod shell');
        await annotate(team, { [/annotation (\S+)\./.exec(await reported())?.[1] ?? '']: null });
      },
    ],
  ],
  RestoreUnfinished: [
    [
      'the command is repeated',
      async ({ deploy, team }, reported) => {
        await team.backUp();
        await deploy('app:bad');
        await team.until('app:bad on damaged');
        await team.run(`${restoreOf(team)} --replace --yes`, { stopAt: /replaces the data/ });
        const message = await reported();
        expect([message.split(' ')[0], team.state()]).toEqual(['Critical', ' on nothing']);
        await team.succeed(`${commandIn(message, 'berth backup restore')} --yes`);
      },
    ],
    [
      'an object that cannot be written is left as it is',
      async ({ team }, reported) => {
        const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } };
        await team.apply(settings);
        await team.backUp();
        await team.succeed('berth delete configmap/settings');
        const body = { metadata: { name: 'none' }, spec: { hard: { configmaps: '0' } } };
        await team.cluster.fixture.client.json({ method: 'POST', path: `${team.core}/resourcequotas`, body });
        const output = await team.run(`${restoreOf(team)} --replace --yes`);
        expect(output).toMatch(/Not restored: configmap\/settings.*exit 1/s);
        await reported();
        await run('kubectl', [
          '--kubeconfig',
          team.kubeconfig,
          '--cache-dir',
          team.cluster.path('kubectl'),
          ...commandIn(output, 'kubectl').split(' ').slice(1),
        ]);
      },
    ],
  ],
  VolumeCopyRefused: refusedCopyCases,
  BackupFailed: [
    [
      'the backup is repeated',
      async (scene, reported) => {
        const { team } = scene;
        await team.apply(
          claim('log'),
          workload('logger:1', {
            name: 'logger',
            claims: ['log'],
            pod: { nodeSelector: { 'kubernetes.io/hostname': scene.node } },
          }),
        );
        await team.until('app:1 logger:1 on precious');
        await team.succeed('berth delete deployment logger');
        await team.until('app:1 on precious');
        const mount = await unmount(team.directory(), scene);
        expect(await team.run(`berth backup create good -n ${team.name}`)).toMatch(/exit 1$/);
        await mount();
        expect(await team.run(`${restoreOf(team)} --replace --yes`)).toMatch(
          /nothing was changed.*pass --skip-missing/,
        );
        await team.succeed(`${restoreOf(team)} --replace --yes --skip-missing`);
        await backUpAndRestore(team, await reported());
      },
    ],
    [
      'the problem is dismissed',
      async ({ team }, reported) => {
        await team.run(`berth backup create -n ${team.name} --target absent`);
        expect(commandIn(await reported(), 'berth backup create')).toContain('--target absent');
        await team.succeed(commandIn(await reported(), 'berth delete'));
      },
    ],
  ],
  BackupInconsistent: [
    [
      'the backup is repeated',
      async (scene, reported) => {
        using loop = restartLoop(scene);
        await scene.team.run(`berth backup create -n ${scene.team.name}`);
        loop[Symbol.dispose]();
        await backUpAndRestore(scene.team, await reported());
      },
    ],
  ],
  BackupMissing: [
    [
      'the data is declared disposable, and not with a backup on its own disk',
      async ({ team }, reported) => {
        await team.succeed(commandIn(await reported(), 'berth backup schedule'));
        await team.succeed(commandIn(await reported(), 'berth backup create'));
        expect(await reported()).toMatch(/on the same disk.*berth backup target set/s);
        const [, ...words] = commandIn(await reported(), 'kubectl').split(' ');
        await run('kubectl', ['--kubeconfig', team.kubeconfig, ...words]);
      },
    ],
  ],
  BackupPauseNearLimit: [longPauseCase],
  BackupOverdue: [
    [
      'the list shows the cause',
      async (scene, reported) => {
        const { team } = scene;
        const path = `/apis/berth.dev/v1/namespaces/${team.name}/backupschedules/daily/status`;
        const time = formatTime(Date.now() - 3 * 86_400_000);
        const makeDue = () => team.patch(path, { status: { lastScheduleTime: time, lastSuccessfulTime: time } });
        const mount = await unmount(team.directory(), scene);
        await team.succeed(`berth backup schedule daily -n ${team.name} --cron @daily`);
        await makeDue();
        const list = commandIn(await reported(), 'berth backup list');
        await eventually(async () => expect(await team.succeed(list)).toMatch(/daily-.*missing/), 500);
        await mount();
        await team.succeed(commandIn(await team.problem('BackupFailed'), 'berth delete'));
        await makeDue();
      },
    ],
  ],
  BackupTargetUnusable: [
    [
      'the missing target is set and enabled',
      async ({ cluster, team }, reported) => {
        const schedule = `berth backup schedule yearly -n ${team.name} --target ${team.name} --cron @yearly`;
        expect(await cluster.succeed(schedule)).toContain('its backups will fail, because there is no backup target');
        const flags = `--name ${team.name} --password-file ${cluster.path('password')} --read-only`;
        await cluster.succeed(
          `${commandIn(await reported(), 'berth backup target set')} ${cluster.path('target')} ${flags}`,
        );
        await cluster.succeed(await eventually(async () => commandIn(await reported(), 'berth backup target enable')));
      },
    ],
  ],
  StandbyStale: [
    [
      'a node for the copy joins',
      async ({ cluster, spare, team }, reported) => {
        await annotate(team, hourly);
        expect(await reported()).toMatch(/has no standby copy.* node/);
        await cluster.startNode(spare);
        await untilCopied(team);
      },
    ],
    slowRefreshCase,
  ],
  StandbyInconsistent: [
    [
      'the container stops restarting',
      async (scene, reported) => {
        using _loop = restartLoop(scene);
        await withStandby(scene, { 'berth.dev/standby-interval': '10s', 'berth.dev/standby-pause': '30s' });
        expect(await reported()).toContain('container');
      },
    ],
    shortPauseCase,
  ],
  StandbyIncomplete: [
    [
      'the other claim gets the same annotations',
      async (scene, reported) => {
        const { cluster, team } = scene;
        await team.apply(claim('log'));
        await scene.deploy('app:1', { claims: ['data', 'log'] });
        await eventually(async () => expect(cluster.running(team.name).map(({ paths }) => paths.length)).toEqual([2]));
        await withStandby(scene);
        expect(await reported()).toMatch(/claim log.*the same standby annotations/s);
        await team.patch(`${team.core}/persistentvolumeclaims/log`, { metadata: { annotations: hourly } });
      },
    ],
  ],
  FailoverBlocked: [
    [
      'the failover is forced',
      async (scene, reported) => {
        const { cluster, node, spare, team } = scene;
        await withStandby(scene);
        await cluster.succeed(`berth node cordon ${spare}`);
        await deleteNode(scene);
        await team.succeed(`${commandIn(await reported(), 'berth volume failover').replace('NODE', node)} --yes`);
        expect(localVolumeLocation(await cluster.volumeOf(team.name, 'data'))?.nodeName).toBe(spare);
        await cluster.succeed(`berth node uncordon ${spare}`);
      },
    ],
  ],
};
