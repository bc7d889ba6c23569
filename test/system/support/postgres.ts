import { chmodSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { localVolumeLocation, type PersistentVolume } from '@berth/api';
import { type Backup, type BackupStatus, isBackupFinished } from '@berth/api/backup';
import { type VolumeCopies, volumeCopiesOf } from '@berth/api/volume-copy';
import { expect } from 'vitest';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import type { Cluster } from './cluster.ts';
import { Docker } from './docker.ts';
import type { Kubectl } from './kubectl.ts';
import { postgresImage } from './postgres-image.ts';
import { until } from './waiting.ts';

export interface DatabaseVolume extends VolumeCopies {
  readonly node: string;
  readonly path: string;
}

const withinMs = 120_000;
const claims = ['data', 'wal'];

/** Each transaction of pgbench adds the same amount to four tables. */
const sumsQuery = `select (select sum(abalance) from pgbench_accounts), (select sum(bbalance) from pgbench_branches),
  (select sum(tbalance) from pgbench_tellers), (select sum(delta) from pgbench_history)`;

/** PostgreSQL under load, with data and WAL on two claims. It has its own namespace, and a backup target of that name. */
export class Postgres implements AsyncDisposable {
  readonly kubectl: Kubectl;
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-postgres-'));
  /** Acknowledged rows that an earlier failover or restore was allowed to lose. */
  #lost: ReadonlySet<number> = new Set();

  constructor(cluster: Cluster, name: string) {
    this.#cluster = cluster;
    this.#name = name;
    this.kubectl = cluster.kubectl.in(name);
  }

  async create(): Promise<void> {
    const path = (name: string): string => join(this.#directory, name);
    for (const name of ['client', 'target']) mkdirSync(path(name));
    chmodSync(path('client'), 0o777);
    writeFileSync(path('password'), 'test-password');
    await this.kubectl.run('create', 'namespace', this.#name);
    await this.kubectl.apply(...manifests(path('client')));
    const flags = ['--name', this.#name, '--password-file', path('password')];
    await this.#cluster.berth('backup', 'target', 'set', path('target'), ...flags);
    await this.untilWriting();
    const standby = ['berth.dev/standby-interval=15s', 'berth.dev/standby-pause=30s'];
    await this.kubectl.run('annotate', 'pvc', ...claims, ...standby);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { kubectl } = this.#cluster;
    const secret = await kubectl.attempt(['get', 'backuptarget', this.#name, '-o', 'jsonpath={.spec.secretName}']);
    await kubectl.attempt(['delete', 'namespace,backuptarget', this.#name, '--timeout=60s']);
    if (secret.code === 0) await kubectl.in('kube-system').attempt(['delete', 'secret', secret.stdout]);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  berth(...args: readonly string[]): Promise<string> {
    return this.#cluster.berth(...args, '--namespace', this.#name);
  }

  async volumes(): Promise<readonly DatabaseVolume[]> {
    const list = await this.kubectl.run('get', '--raw', '/api/v1/persistentvolumes');
    return (JSON.parse(list).items as readonly PersistentVolume[])
      .filter(({ spec }) => spec?.claimRef?.namespace === this.#name)
      .map((volume) => {
        const { directory = '', nodeName: node = '' } = localVolumeLocation(volume) ?? {};
        const path = join(devDirectory(this.#cluster.directory).dataOf(node), 'volumes', directory);
        return { ...volumeCopiesOf(volume), node, path };
      });
  }

  untilVolumes(what: string, holds: (volume: DatabaseVolume) => boolean): Promise<readonly DatabaseVolume[]> {
    const condition = (all: readonly DatabaseVolume[]): boolean => all.length === claims.length && all.every(holds);
    return until({ what, withinMs, poll: () => this.volumes(), condition });
  }

  untilStandby(sinceMs = 0): Promise<readonly DatabaseVolume[]> {
    return this.untilVolumes(
      'another node has a consistent standby copy',
      ({ node, standby }) =>
        standby?.complete?.isConsistent === true && standby.complete.asOfMs >= sinceMs && standby.nodeName !== node,
    );
  }

  async untilWriting(): Promise<void> {
    const sinceMs = Date.now();
    const poll = (): number => this.#acknowledged().at(-1) ?? 0;
    await until({ what: 'PostgreSQL commits', withinMs, poll, condition: (ms) => ms > sinceMs });
  }

  /** Resolves with the status of the finished Backup. */
  async backUp(name: string): Promise<BackupStatus> {
    const backup = { apiVersion: 'berth.dev/v1', kind: 'Backup', metadata: { name }, spec: { target: this.#name } };
    await untilAccepted('the backup', () => this.kubectl.apply(backup));
    await this.kubectl.attempt(['wait', `backup/${name}`, '--for=jsonpath={.status.finishedAt}', '--timeout=20s']);
    const poll = () => this.kubectl.json<Backup>('get', 'backup', name);
    return (await until({ what: `backup ${name} ends`, withinMs, poll, condition: isBackupFinished })).status ?? {};
  }

  /** Restores a backup that must be complete and consistent, and checks the database. */
  async expectRestorable(name: string, status: BackupStatus): Promise<void> {
    const volumes = claims.map(() => ({ consistency: 'Consistent' }));
    expect(status, JSON.stringify(status)).toMatchObject({ phase: 'Completed', volumes });
    await this.untilWriting();
    const later = this.#acknowledged().at(-1) ?? 0;
    await this.berth('backup', 'restore', name, '--target', this.#name, '--replace', '--yes');
    await this.expectIntact(Date.parse(status.startedAt ?? ''));
    expect(this.#lost.has(later), 'a row from after the backup is gone').toBe(true);
  }

  /** Kills the pod's containers. Rejects if none is running. */
  async kill(): Promise<void> {
    const docker = new Docker();
    await docker.run('kill', ...(await docker.runningOf({ namespace: this.#name })).map(({ Id }) => Id));
  }

  /** Also resolves if a move has taken the volumes from the node. */
  async failOver(from: string): Promise<void> {
    await untilAccepted(`the failover from ${from}`, async () => {
      if ((await this.volumes()).some(({ node }) => node === from))
        await this.berth('volume', 'failover', 'data', '--from', from, '--yes');
    });
    await this.untilVolumes(`both volumes have left ${from}`, ({ node }) => node !== from);
  }

  /** The database runs, is not damaged, and has every row that it acknowledged before the time. */
  async expectIntact(beforeMs: number = Number.POSITIVE_INFINITY): Promise<void> {
    await this.untilWriting();
    const exec = (...command: readonly string[]) => this.kubectl.run('exec', 'db-0', '--', ...command);
    await untilAccepted('exec', () => exec('pg_isready'));
    expect(await exec('pg_amcheck', '--heapallindexed', 'postgres')).toBe('');
    const acknowledged = this.#acknowledged();
    const [sums, ...rows] = (await exec('psql', '-At', '-c', sumsQuery, '-c', 'table marks')).trim().split('\n');
    expect(sums, 'the sums of the four tables').toMatch(/^(-?\d+)\|\1\|\1\|\1$/);
    const missing = new Set(acknowledged).difference(new Set(rows.map(Number)));
    // A row has the time at which its transaction began. It was committed before the next one began.
    const due = acknowledged.filter((ms) => ms < beforeMs).slice(0, -1);
    expect([...missing.intersection(new Set(due)).difference(this.#lost)], 'the lost rows').toEqual([]);
    this.#lost = missing;
  }

  /** What helps to explain a failure. */
  async describe(): Promise<string> {
    const commands = [
      'get pods,backups,restores,nodes,nodemaintenances -o wide',
      'describe pvc',
      'logs db-0 --tail=20',
    ];
    const results = await Promise.all(commands.map((each) => this.kubectl.attempt(each.split(' '))));
    const volumes = JSON.stringify(await this.volumes().catch(String));
    return [...results.map(({ stderr, stdout }) => stdout + stderr), volumes].join('\n');
  }

  #acknowledged(): readonly number[] {
    return (readFileSync(join(this.#directory, 'client', 'marks'), 'utf8').match(/\d{13}/g) ?? []).map(Number);
  }
}

/** Takes the directories away from their agent, as a failed disk does. Disposal deletes their files. */
export function loseDirectories(volumes: readonly DatabaseVolume[]): Disposable {
  const stack = new DisposableStack();
  for (const { path } of volumes) {
    const hidden = mkdtempSync(join(dirname(path), '.lost-'));
    stack.defer(() => rmSync(hidden, { recursive: true, force: true, maxRetries: 3 }));
    renameSync(path, hidden);
  }
  return stack;
}

/** Repeats a request, as its user does while a server or an agent is away. */
export async function untilAccepted(what: string, request: () => Promise<unknown>): Promise<void> {
  await until({ what: `${what} succeeds`, withinMs, poll: request, condition: () => true });
}

function manifests(clientDirectory: string): readonly object[] {
  const labels = { app: 'db' };
  const volumes = [
    ...claims.map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
    { name: 'client', hostPath: { path: clientDirectory } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const template = {
    metadata: { labels, annotations: { 'berth.dev/backup-pause-seconds': '30' } },
    spec: {
      securityContext: { runAsUser: 999 },
      containers: [{ name: 'db', image: postgresImage, imagePullPolicy: 'Never', volumeMounts }],
      volumes,
    },
  };
  return [
    ...claims.map((name) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '500Mi' } } },
    })),
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: {
        name: 'db',
        annotations: { 'berth.dev/exclude-mounts-from-backup': JSON.stringify([clientDirectory]) },
      },
      spec: { serviceName: 'db', selector: { matchLabels: labels }, template },
    },
  ];
}
