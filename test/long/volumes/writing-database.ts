import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { localVolumeLocation, type PersistentVolume, type PersistentVolumeClaim } from '@berth/api';
import { devDirectory } from '../../../packages/cli/src/dev/cluster-state.ts';
import type { Cluster } from '../../system/support/cluster.ts';
import { run } from '../../system/support/command.ts';
import { image } from '../../system/support/test-image.ts';
import { until } from '../../system/support/waiting.ts';

/**
 * Appends numbered rows to its volume, and acknowledges each in a file that all hosts share. The numbers continue from
 * the volume's content, so a lost row or a second writer shows as a repeated number.
 */
const program = `
trap 'stopping=10' TERM
touch /data/rows
number=$(busybox wc -l </data/rows) stopping=-1
while [ $stopping != 0 ]; do
  number=$((number + 1))
  read -r uptime _ </proc/uptime
  echo "$number $NODE $uptime" >>/data/rows
  echo "$number $NODE $uptime" >>/acknowledged/rows
  [ $stopping -lt 0 ] || stopping=$((stopping - 1))
  sleep 0.1
done`;

export interface Row {
  readonly number: number;
  readonly node: string;
  /** The machine's uptime. */
  readonly seconds: number;
}

/** A StatefulSet with one pod that writes to the claim `data-db-0` all the time. It takes a second to stop. */
export class WritingDatabase {
  readonly claim = 'data-db-0';
  readonly #cluster: Cluster;
  readonly #acknowledged: string;
  #volumeName = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#acknowledged = join(cluster.directory, '..', 'acknowledged');
  }

  get volumePath(): string {
    return `/api/v1/persistentvolumes/${this.#volumeName}`;
  }

  removeAcknowledgements(): void {
    rmSync(this.#acknowledged, { recursive: true, force: true, maxRetries: 3 });
  }

  async create(): Promise<void> {
    this.removeAcknowledgements();
    const { kubectl } = this.#cluster;
    const labels = { app: 'db' };
    const container = {
      name: 'db',
      image,
      imagePullPolicy: 'Never',
      command: ['sh', '-c', program],
      env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
      volumeMounts: ['data', 'acknowledged'].map((name) => ({ name, mountPath: `/${name}` })),
    };
    const volumes = [{ name: 'acknowledged', hostPath: { path: this.#acknowledged, type: 'DirectoryOrCreate' } }];
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } };
    await kubectl.apply({
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata: {
        name: 'db',
        annotations: { 'berth.dev/exclude-mounts-from-backup': JSON.stringify([this.#acknowledged]) },
      },
      spec: {
        serviceName: 'db',
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container], volumes } },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    });
    await this.untilWriting();
    this.#volumeName = (await kubectl.json<PersistentVolumeClaim>('get', 'pvc', this.claim)).spec?.volumeName ?? '';
  }

  /** The valid copy. */
  async location(): Promise<{ readonly node: string; readonly path: string }> {
    const volume = await this.#cluster.kubectl.json<PersistentVolume>('get', 'pv', this.#volumeName);
    const { directory = '', nodeName = '' } = localVolumeLocation(volume) ?? {};
    return { node: nodeName, path: join(devDirectory(this.#cluster.directory).dataOf(nodeName), 'volumes', directory) };
  }

  /** Runs a script in the valid copy, from outside the pod. */
  async inVolume(script: string): Promise<string> {
    return run('sh', ['-ec', `cd "$0"; ${script}`, (await this.location()).path]);
  }

  acknowledged(): readonly Row[] {
    return rowsIn(this.#acknowledged);
  }

  async stored(): Promise<readonly Row[]> {
    return rowsIn((await this.location()).path);
  }

  /** Waits for a new row, from `node` if it is given. */
  async untilWriting(node?: string): Promise<void> {
    const before = this.acknowledged().length;
    await until({
      what: `the database writes on ${node ?? 'any node'}`,
      withinMs: 180_000,
      poll: () => this.acknowledged().slice(before).at(-1),
      condition: (row) => row !== undefined && [undefined, row.node].includes(node),
    });
  }
}

function rowsIn(directory: string): readonly Row[] {
  const file = join(directory, 'rows');
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  return lines
    .map((line) => line.split(' '))
    .map(([number, node = '', seconds]) => ({ number: Number(number), node, seconds: Number(seconds) }));
}
