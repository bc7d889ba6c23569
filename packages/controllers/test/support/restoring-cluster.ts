import { type PersistentVolumeClaim, type ResticTask, resources, type Stored } from '@berth/api';
import { awaitsRestore, type RestoreStatus, restoreTaskSource, type TaskReport } from '@berth/api/backup';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { restoreController } from '../../src/restore/restore-controller.ts';
import { newLocalVolume } from '../../src/volume/local-provisioning.ts';
import { claim } from './claims.ts';

const names = ['data', 'log'];

/** The restore controller, with a model of one node and of a StatefulSet's pod that mounts the claims data and log. */
export class RestoringCluster extends FakeCluster {
  readonly loops: Loops = new Loops(this, [restoreController]);
  /** The content of each directory. The first one of a claim is named after it. */
  readonly disk: Map<string, string> = new Map(names.map((name) => [name, 'present']));
  readonly staged: Map<string, string> = new Map();
  /** Tasks as `KIND CLAIM`. */
  readonly failing: Set<string> = new Set();
  readonly stalled: Set<string> = new Set();
  /** What the pod found in its volumes at each start. */
  readonly starts: string[] = [];
  podsStop = true;

  constructor() {
    super();
    const node = this.create('nodes', { metadata: { name: 'a' } });
    for (const name of names) {
      const stored = this.create('persistentvolumeclaims', claim(name, { volumeName: name }));
      const { spec } = newLocalVolume(stored as Stored<PersistentVolumeClaim>, {} as never, node as never);
      const claimRef = { namespace: 'default', name, uid: stored.metadata.uid };
      this.create('persistentvolumes', { metadata: { name }, spec: { ...spec, claimRef } });
      this.relocate(name, name);
    }
    this.run(2);
  }

  relocate(name: string, volumeHandle: string): void {
    const { spec } = this.of(resources.persistentVolumes).get(name) ?? {};
    this.edit('persistentvolumes', name, () => ({ spec: { ...spec, csi: { ...spec?.csi, volumeHandle } } }));
  }

  source(name: string, snapshot = 'saved', fields: object = {}): string {
    const replaces = this.at('persistentvolumeclaims', `default/${name}`).metadata.uid;
    const backup = { target: 't', backup: 'b', backupUid: 'b', namespace: 'default', directory: 'd', bytes: 1 };
    return JSON.stringify({ ...backup, id: `${name}-${snapshot}`, snapshot, replaces, signature: '', ...fields });
  }

  /** The Restore is named after the snapshot. */
  start(snapshot = 'saved', listed: readonly string[] = names): void {
    const claims = listed.map((name) => ({ name, source: this.source(name, snapshot) }));
    this.create('restores.berth.dev', { metadata: { namespace: 'default', name: snapshot }, spec: { claims } });
  }

  status(name = 'saved'): RestoreStatus | undefined {
    return this.of(resources.restores).get(`default/${name}`)?.status;
  }

  annotate(resource: string, key: string, values: Readonly<Record<string, string | undefined>>): void {
    this.edit(resource, key, ({ metadata }) => ({
      metadata: { ...metadata, annotations: JSON.parse(JSON.stringify({ ...metadata.annotations, ...values })) },
    }));
  }

  directoryOf(name: string): string {
    return this.of(resources.persistentVolumes).get(name)?.spec?.csi?.volumeHandle ?? '';
  }

  /** Of the present directories of the claims. */
  contents(): string {
    return names.map((name) => this.disk.get(this.directoryOf(name)) ?? 'missing').join(' ');
  }

  locked(): readonly string[] {
    return names.filter((name) => awaitsRestore(this.at('persistentvolumes', name)));
  }

  /** The leader is replaced after every write. */
  run(seconds = 60): void {
    for (let second = 0; second < seconds; second += 1) {
      this.advance(1_000);
      this.loops.restart();
      this.loops.step(0, 1);
      this.#runPod();
      for (const restore of this.of(resources.restores).list()) {
        const reports = new Map(restoreTaskSource.tasks(restore).map(({ id, task }) => [id, this.#runTask(task)]));
        const { status } = restoreTaskSource.withReports(restore, 'a', reports, this.now.wallMs) ?? {};
        if (status !== undefined) this.editStatus('restores.berth.dev', `default/${restore.metadata.name}`, status);
      }
    }
  }

  #runPod(): void {
    const pod = this.of(resources.pods).get('default/db');
    if (pod === undefined) {
      const ownerReferences = [{ kind: 'StatefulSet', name: 'db', uid: 'set', controller: true }];
      const volumes = names.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
      const spec = { nodeName: 'a', containers: [], volumes };
      this.create('pods', { metadata: { name: 'db', namespace: 'default', ownerReferences }, spec });
    } else if (pod.metadata.deletionTimestamp !== undefined) {
      if (this.podsStop) this.finishDeletion('default/db');
    } else if (pod.status === undefined && this.locked().length === 0) {
      this.starts.push(this.contents());
      this.editStatus('pods', 'default/db', { phase: 'Running', containerStatuses: [{ containerID: 'c' }] });
    }
  }

  #runTask(task: ResticTask): TaskReport {
    const directory = 'directory' in task ? task.directory : '';
    const key = `${task.kind} ${directory.replace(/-restored-.*/, '')}`;
    if (this.stalled.has(key)) return { state: 'running' };
    if (this.failing.has(key)) return { state: 'failed', error: 'the disk is full' };
    if (task.kind === 'commit') {
      if (this.of(resources.pods).get('default/db')?.status !== undefined) throw new Error('a pod uses the volume');
      this.disk.set(directory, this.staged.get(directory) ?? 'nothing');
    }
    if (task.kind === 'stage') this.staged.set(directory, task.snapshot);
    else this.staged.delete(directory);
    return { state: 'done' };
  }
}
