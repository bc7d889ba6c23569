import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cp, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { formatTime } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { eventually } from '@berth/testing';
import { realWorld, type World } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import type { RemoteTarget } from '../../../../test/support/backup/target-relay.ts';
import { startReceiver } from '../../../../test/support/control-plane/test-receiver.ts';
import { checkIntervalMs } from '../../../control-plane/src/notifications/notification-record.ts';
import { run } from '../backup-fixture.ts';
import { DataCluster } from './data-cluster.ts';
import type { SmallDisk } from './small-disk.ts';
import { claim, commandIn, Team, workload } from './team.ts';

export interface TargetKind {
  start(root: string): Promise<RemoteTarget>;
  /** The causes that differ between the protocols. */
  readonly causes: Readonly<Record<'full' | 'identity' | 'missing', RegExp>>;
}

/** A team whose claim `data` has the rows `precious`, and whose own target is a real server on a small disk. */
interface Scene extends Pick<TargetKind, 'causes'> {
  readonly team: Team;
  readonly target: RemoteTarget;
  readonly disk: SmallDisk;
  /** Runs `berth backup …` for the team and its target, which must succeed. */
  backup(words: string): Promise<string>;
  setTarget(): Promise<unknown>;
  /** The next backup fails, and its command, its problem and a notification name the cause. Returns the problem. */
  expectFailure(cause: RegExp): Promise<string>;
}

const mebibyte = 2 ** 20;
const addFile = ({ team }: Scene): Promise<void> => writeFile(join(team.directory(), 'large'), randomBytes(mebibyte));
const snapshotsIn = ({ target }: Scene, repository: string) => readdir(join(target.directory, repository, 'snapshots'));
const locksOf = ({ target }: Scene) => readdir(join(target.directory, 'cluster/locks'));
const resticEnvironment = { PATH: process.env['PATH'], RESTIC_PASSWORD: 'right' };

/** Kills a restic that has locked the catalog and waits for input. `wrapper` can give it another host name. */
async function leaveLock(scene: Scene, wrapper: readonly string[]): Promise<void> {
  const restic = ['restic', '--no-cache', '-r', join(scene.target.directory, 'cluster'), 'key', 'passwd'];
  const child = spawn('env', [...wrapper, ...restic], { env: resticEnvironment });
  const exited = once(child, 'exit');
  await eventually(async () => expect(await locksOf(scene)).toEqual([expect.stringMatching(/^[\da-f]{64}$/)]));
  child.kill('SIGKILL');
  await exited;
}

const cases: Readonly<Record<string, (scene: Scene) => Promise<unknown>>> = {
  'a backup is verified and restored': async ({ backup, team }) => {
    expect(await team.problem('BackupMissing')).toContain('berth backup create');
    await backup('create good');
    expect(await team.problems('BackupMissing')).toBe('');
    expect(await backup('verify good')).toContain('is valid');
    await team.write('overwritten');
    await backup('restore good --claim data --replace --yes');
    await team.until('app:1 on precious');
  },
  'a schedule removes its older backup': async (scene) => {
    const { backup, team } = scene;
    await backup('schedule daily --cron @daily --keep-last 1');
    const root = `/apis/berth.dev/v1/namespaces/${team.name}`;
    const body = { metadata: { name: 'older' }, spec: { target: team.name, schedule: 'daily' } };
    await team.cluster.fixture.client.json({ method: 'POST', path: `${root}/backups`, body });
    const untilPhase = (prefix: string, phase: RegExp): Promise<void> =>
      eventually(async () => {
        const { items } = await team.read<{ items: readonly Backup[] }>(`${root}/backups`);
        const found = items.find(({ metadata }) => metadata.name?.startsWith(prefix));
        expect(`${found?.status?.phase}: ${found?.status?.progress}`).toMatch(phase);
      }, 200);
    await untilPhase('older', /^Completed/);
    const older = await snapshotsIn(scene, `volumes/${team.name}`);
    const lastScheduleTime = formatTime(Date.now() - 2 * 86_400_000);
    await team.cluster.succeed(`berth delete backup older -n ${team.name}`);
    await team.patch(`${root}/backupschedules/daily/status`, { status: { lastScheduleTime } });
    await untilPhase('daily-', /^Completed|removing expired/);
    await untilPhase('daily-', /^Completed/);
    expect(await backup('list')).not.toContain('older');
    expect(await snapshotsIn(scene, `volumes/${team.name}`)).toEqual([expect.not.stringMatching(older.join())]);
  },
  'a key that the server no longer accepts is replaced': async ({ expectFailure, setTarget, target }) => {
    await target.replaceKey();
    await expectFailure(/denies access.*berth backup target set/);
    await setTarget();
  },
  'a missing bucket or directory returns': async ({ causes, expectFailure, target: { directory } }) => {
    await rename(directory, `${directory}-aside`);
    await expectFailure(causes.missing);
    await rename(`${directory}-aside`, directory);
  },
  'a changed host key or certificate is confirmed': async ({ causes, expectFailure, setTarget, target }) => {
    await target.replaceIdentity();
    await expectFailure(causes.identity);
    await setTarget();
  },
  'connections are no longer cut halfway': async (scene) => {
    await addFile(scene);
    scene.target.relay.uploadBytesMax = mebibyte / 2;
    await scene.expectFailure(/the connection to the target \S+ was lost/);
    scene.target.relay.uploadBytesMax = Number.POSITIVE_INFINITY;
  },
  'a full target gets more space': async (scene) => {
    await addFile(scene);
    await scene.disk.fill(mebibyte / 2);
    await scene.expectFailure(scene.causes.full);
    await scene.disk.free();
  },
  'the lock of a killed process on the same machine is removed without help': (scene) => leaveLock(scene, []),
  'the recent lock of a lost machine is removed with the command in the message': async (scene) => {
    const { directory, url } = scene.target;
    await leaveLock(scene, ['unshare', '--uts', 'sh', '-c', 'hostname lost; exec "$@"', 'sh']);
    const command = commandIn(await scene.expectFailure(/is locked by PID \d+ on lost/), '(?:AWS_|restic)');
    const env = { ...resticEnvironment, AWS_ACCESS_KEY_ID: 'unused', AWS_SECRET_ACCESS_KEY: 'unused' };
    expect(command).toContain(url);
    await run('sh', ['-c', `${command.replace(url, directory)} --no-cache`], { env });
  },
};

/** Notifications are checked, and locks are tried again, without the long pauses. */
const hurried: World = {
  ...realWorld,
  timers: {
    ...realWorld.timers,
    after: (delayMs, work) => realWorld.timers.after(delayMs === checkIntervalMs ? 200 : delayMs, work),
    sleep: (delayMs, signal) => realWorld.timers.sleep(delayMs === 10_000 ? 1 : delayMs, signal),
  },
};

/** Defines a test for each case. After each, the next backup must work, and no problem may remain. */
export async function testRemoteTarget({ causes, start }: TargetKind): Promise<void> {
  const cluster = await DataCluster.open([], hurried);
  const receiver = await startReceiver();
  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    receiver[Symbol.dispose]();
  });
  await cluster.succeed(`berth notifications set ${receiver.url}`);

  test.concurrent.each(Object.entries(cases))('%s', async (_title, events) => {
    const team = await Team.create(cluster);
    const { name } = team;
    const disk = await cluster.mountDisk(cluster.path(`${name}-target`));
    await using target = await start(cluster.path(`${name}-target`));
    await cp(cluster.path('empty-repository'), join(target.directory, 'cluster'), { recursive: true });
    await cluster.prepareRepository(name, target.directory);
    // `target set` tries the nodes with this repository.
    await cluster.prepareRepository('_probe', target.directory);
    const access = `--password-file ${cluster.path('password')} ${target.flags}`;
    const setTarget = () =>
      cluster.succeed(`berth backup target set ${target.url} --name ${name} --namespaces ${name} ${access}`);
    await setTarget();
    await cluster.startNode(name);
    await team.apply(
      claim('data', '10Mi'),
      workload('app:1', { pod: { nodeSelector: { 'kubernetes.io/hostname': name } } }),
    );
    await team.until('app:1 on nothing');
    await team.write('precious');
    const backup = (words: string) => team.succeed(`berth backup ${words} -n ${name} --target ${name}`);
    const expectFailure = async (cause: RegExp): Promise<string> => {
      const output = await team.run(`berth backup create failing -n ${name} --target ${name}`);
      expect(output).toMatch(cause);
      expect(output).toMatch(/exit 1$/);
      const notified = () =>
        receiver.requests.flatMap(({ body }) => body.split('\n')).find((line) => line.includes(`${name}/failing`));
      await eventually(async () => expect(notified()).toMatch(cause), 200);
      const problem = await team.problem('BackupFailed');
      expect(problem).toMatch(cause);
      return problem;
    };
    await events({ backup, causes, disk, expectFailure, setTarget, target, team });
    await backup('create next');
    expect(await team.problems('BackupFailed')).toBe('');
  });
}
