import {
  type CopyTask,
  localVolumeLocation,
  type PersistentVolumeClaim,
  podClaims,
  resources,
  type Stored,
  switchReason,
  type VolumeTask,
  volumeAccess,
  volumeTasks,
  withRemovedNode,
  withTaskReports,
} from '@berth/api';
import type { TaskReport } from '@berth/api/backup';
import { copyLocations, volumeCopiesOf, withVolumeCopies } from '@berth/api/volume-copy';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { disruptionBudgetController } from '../../src/disruption/disruption-budget-controller.ts';
import { newLocalVolume } from '../../src/volume/local-provisioning.ts';
import { adoptionController } from '../../src/volume-copy/adoption-controller.ts';
import type { Volume } from '../../src/volume-copy/claimed-volume.ts';
import { copyCleanupController } from '../../src/volume-copy/copy-cleanup-controller.ts';
import { volumeMoveController } from '../../src/volume-copy/move-controller.ts';
import { standbyController } from '../../src/volume-copy/standby-controller.ts';
import { claim } from './claims.ts';

interface RunningTask {
  readonly task: VolumeTask;
  /** What the source had when the copy began. */
  read?: number;
  report: TaskReport;
}

interface SimulatedNode {
  /** The number of writes that each directory has, or `partial` while a copy into it is unfinished. */
  readonly disk: Map<string, number | 'partial'>;
  readonly tasks: Map<string, RunningTask>;
  /** The directories that the running pod has mounted, by its UID. */
  readonly writers: Map<string, readonly string[]>;
  lostSinceMs: number | undefined;
  /** While it is set, deleted pods keep writing. */
  fault?: string | undefined;
}

export const nodeNames = ['a1', 'a2', 'b1', 'c1'] as const;

/** The controllers for copies of volumes, with a model of nodes and of one StatefulSet pod that writes all the time. */
export class CopyingCluster extends FakeCluster {
  readonly loops: Loops = new Loops(this, [
    volumeMoveController,
    standbyController,
    copyCleanupController,
    adoptionController,
    disruptionBudgetController,
  ]);
  readonly nodes: Map<string, SimulatedNode> = new Map();
  readonly claims: readonly string[];
  /** Further fields of the next pod. While it is undefined, no pod is created. */
  podSpec: object | undefined = {};
  /** Copies in this mode fail. */
  failing: CopyTask['mode'] | undefined;
  /** Overrides fields in the result of a copy. */
  resultOf: (task: CopyTask) => object = () => ({});
  /** Replaces the reports of agents, by the kind of the task. */
  readonly forcedReports: Map<VolumeTask['kind'], TaskReport> = new Map();
  /** The writes that each directory had when it was captured, by refresh. */
  readonly #captures = new Map<string, SimulatedNode['disk']>();
  /** The number of writes that the valid copies must have. A failover lowers it. */
  readonly written: Map<string, number> = new Map();

  constructor(claims: readonly string[] = ['data']) {
    super();
    this.claims = claims;
    for (const name of nodeNames) {
      const labels = { 'topology.kubernetes.io/zone': name[0], 'kubernetes.io/hostname': name };
      this.create('nodes', { kind: 'Node', metadata: { name, labels }, spec: {} });
      this.nodes.set(name, { disk: new Map(), tasks: new Map(), writers: new Map(), lostSinceMs: undefined });
      this.setReachable(name, true);
    }
    for (const name of claims) this.#provision(name);
    this.runPod();
  }

  #provision(name: string): void {
    const stored = this.create(
      'persistentvolumeclaims',
      claim(name, { volumeName: `pv-${name}` }),
    ) as Stored<PersistentVolumeClaim>;
    this.editStatus('persistentvolumeclaims', `default/${name}`, { phase: 'Bound' });
    const { spec } = newLocalVolume(
      stored,
      { metadata: {}, provisioner: '' } as never,
      this.at('nodes', 'a1') as never,
    );
    const claimRef = { namespace: 'default', name, uid: stored.metadata.uid };
    const metadata = { name: `pv-${name}`, annotations: { 'folder.berth.dev/made': 'yes' } };
    this.create('persistentvolumes', { metadata, spec: { ...spec, claimRef } });
    this.nodes.get('a1')?.disk.set(spec?.csi?.volumeHandle ?? '', 0);
    this.written.set(name, 0);
  }

  volume(name = 'data'): Volume {
    return this.at('persistentvolumes', `pv-${name}`) as Volume;
  }

  /** Replaces parts of the volume's record, in their stored form. */
  record(changes: object, name = 'data'): void {
    const object = withVolumeCopies(this.volume(name), { ...volumeCopiesOf(this.volume(name)), ...changes });
    this.apply({ writes: [{ kind: 'update', resource: 'persistentvolumes', object }] });
  }

  nodeOf(name = 'data'): string {
    return localVolumeLocation(this.volume(name))?.nodeName ?? '';
  }

  condition(type: 'Moving' | 'Standby', name = 'data'): string {
    const found = this.at('persistentvolumeclaims', `default/${name}`).status?.conditions?.find(
      (each) => each.type === `berth.dev/${type}`,
    );
    return `${found?.reason}: ${found?.message}`;
  }

  annotate(annotations: Readonly<Record<string, string | undefined>>, name = 'data'): void {
    const prefixed = Object.fromEntries(Object.entries(annotations).map(([key, value]) => [`berth.dev/${key}`, value]));
    this.edit('persistentvolumeclaims', `default/${name}`, ({ metadata }) => ({
      metadata: { ...metadata, annotations: JSON.parse(JSON.stringify({ ...metadata.annotations, ...prefixed })) },
    }));
  }

  /** An unreachable node keeps running its pod. */
  setReachable(name: string, isReachable: boolean): void {
    const node = this.#node(name);
    if (this.nodeSession(name)?.connected === isReachable) return;
    node.lostSinceMs = isReachable ? undefined : this.now.monotonicMs;
    if (isReachable) this.connect(name);
    else this.disconnect(name);
    this.editStatus('nodes', name, { conditions: [{ type: 'Ready', status: isReachable ? 'True' : 'Unknown' }] });
  }

  /** The disk or the engine fails or recovers, while the agent stays connected. */
  setFault(name: string, fault: 'disk' | 'engine' | undefined): void {
    this.#node(name).fault = fault;
    const conditions = [
      { type: 'Ready', status: fault === 'engine' ? 'False' : 'True' },
      { type: 'VolumesUnavailable', status: fault === 'disk' ? 'True' : 'False' },
    ];
    this.editStatus('nodes', name, { conditions });
  }

  /** The number of writes in the valid copy of each claim. */
  contents(): readonly unknown[] {
    return this.claims.map((name) =>
      this.#node(this.nodeOf(name)).disk.get(localVolumeLocation(this.volume(name))?.directory ?? ''),
    );
  }

  switchOff(name: string): void {
    this.setReachable(name, false);
    this.#node(name).writers.clear();
  }

  /** What `berth node remove` writes. */
  removeNode(name: string): void {
    if (this.get('nodes', name) !== undefined) this.delete('nodes', name);
    for (const volume of this.of(resources.persistentVolumes).list()) {
      const object = withRemovedNode(volume, name);
      if (object !== undefined) this.apply({ writes: [{ kind: 'update', resource: 'persistentvolumes', object }] });
    }
  }

  /** One plan of the standby controller, which is interrupted after `writesMax` writes. */
  reconcileStandby(writesMax?: number): void {
    this.apply({ writes: standbyController.reconcile(this, 'default/data', this.now).writes.slice(0, writesMax) });
  }

  #node(name: string): SimulatedNode {
    return this.nodes.get(name) as SimulatedNode;
  }

  /** One step of the StatefulSet, the scheduler and the pod's node. */
  runPod(): void {
    for (const node of this.nodes.values())
      for (const uid of node.writers.keys()) {
        const { seconds } = volumeCopiesOf(this.volume(this.claims[0])).standby?.fence ?? {};
        const pod = this.get('pods', 'default/db');
        const isStopped = pod?.metadata.uid !== uid || pod.metadata.deletionTimestamp !== undefined;
        const isFenced =
          seconds !== undefined &&
          this.now.monotonicMs - (node.lostSinceMs ?? Number.POSITIVE_INFINITY) >= seconds * 1_000;
        if (isFenced || (isStopped && (node.lostSinceMs ?? node.fault) === undefined)) node.writers.delete(uid);
      }
    const pod = this.of(resources.pods).get('default/db');
    const volumes = this.claims.map((name) => this.volume(name));
    const nodeName = this.nodeOf(this.claims[0]);
    if (pod === undefined) {
      if (this.podSpec === undefined) return;
      const ownerReferences = [{ kind: 'StatefulSet', name: 'db', uid: 'set', controller: true }];
      const mounts = this.claims.map((claimName) => ({ name: claimName, persistentVolumeClaim: { claimName } }));
      this.create('pods', {
        metadata: { name: 'db', namespace: 'default', labels: { app: 'db' }, ownerReferences },
        spec: { containers: [], volumes: mounts, ...this.podSpec },
      });
    } else if (pod.spec.nodeName === undefined) {
      const isUsable = volumes.every(
        (volume) =>
          switchReason(volumeAccess(volume)) === undefined && localVolumeLocation(volume)?.nodeName === nodeName,
      );
      if (!isUsable || this.#node(nodeName).lostSinceMs !== undefined) return;
      this.edit('pods', 'default/db', ({ spec }) => ({ spec: { ...spec, nodeName } }));
      this.editStatus('pods', 'default/db', { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] });
      this.#node(nodeName).writers.set(
        pod.metadata.uid,
        podClaims(pod).map(({ name }) => localVolumeLocation(this.volume(name))?.directory ?? ''),
      );
    } else if (
      this.#node(pod.spec.nodeName).lostSinceMs === undefined &&
      this.#node(pod.spec.nodeName).writers.size === 0
    )
      this.finishDeletion('default/db');
  }

  write(): void {
    for (const { disk, writers } of this.nodes.values())
      for (const directories of writers.values())
        for (const [at, directory] of directories.entries()) {
          disk.set(directory, Number(disk.get(directory)) + 1);
          this.written.set(this.claims[at] ?? '', Number(disk.get(directory)));
        }
  }

  /** The agent learns its tasks and advances each by one step. */
  runAgent(name: string): void {
    const node = this.#node(name);
    if (node.lostSinceMs !== undefined) return;
    const assigned = this.of(resources.persistentVolumes)
      .list()
      .flatMap(volumeTasks)
      .filter(({ nodeName }) => nodeName === name);
    for (const id of node.tasks.keys()) if (!assigned.some((each) => each.id === id)) node.tasks.delete(id);
    for (const { id, task } of assigned) {
      const running = node.tasks.get(id) ?? { task, report: { state: 'running' } };
      node.tasks.set(id, running);
      if (running.report.state !== 'running') continue;
      running.report = this.forcedReports.get(task.kind) ?? this.#advance(node, running);
    }
  }

  #advance(node: SimulatedNode, running: RunningTask): TaskReport {
    const { task } = running;
    if (task.kind === 'copy') return this.#copy(node, running, task);
    if (task.kind === 'check') return { state: 'done', result: { fault: node.fault } };
    if (task.kind === 'remove') node.disk.delete(task.directory);
    if (task.kind === 'release') node.writers.clear();
    return { state: 'done' };
  }

  #copy({ disk }: SimulatedNode, running: RunningTask, task: CopyTask): TaskReport {
    const { directory = '', nodeName = '' } =
      localVolumeLocation(this.at('persistentvolumes', task.volume) as Volume) ?? {};
    const source = this.#node(nodeName);
    if (source.lostSinceMs !== undefined) return { state: 'failed', error: 'the source is unreachable' };
    const captureId = task.pauseSeconds === undefined ? undefined : task.refresh?.id;
    if (running.read === undefined) {
      if (captureId !== undefined && !this.#captures.has(captureId))
        this.#captures.set(captureId, new Map(source.disk));
      running.read = Number((this.#captures.get(captureId ?? '') ?? source.disk).get(directory));
      disk.set(task.directory, 'partial');
      return { state: 'running', progress: { bytes: 2 ** 20, percent: 50 } };
    }
    if (this.failing === task.mode) return { state: 'failed', error: 'no space left on device' };
    disk.set(task.directory, running.read);
    return { state: 'done', result: { isConsistent: true, captureId, ...this.resultOf(task) } };
  }

  /** A restarted agent repeats its unfinished tasks. */
  restartAgent(name: string): void {
    const { tasks } = this.#node(name);
    for (const [id, { report }] of tasks) if (report.state !== 'done') tasks.delete(id);
  }

  /** The leader records the node's last report, which may be outdated. */
  recordReports(name: string): void {
    const reports = new Map([...this.#node(name).tasks].map(([id, { report }]) => [id, report]));
    for (const volume of this.of(resources.persistentVolumes).list()) {
      const object = withTaskReports(volume, name, reports, this.now.wallMs);
      if (object !== undefined) this.apply({ writes: [{ kind: 'update', resource: 'persistentvolumes', object }] });
    }
  }

  /** Runs everything without interruptions, and checks the invariants after each second. */
  run(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      this.advance(1_000);
      this.runPod();
      this.write();
      for (const name of nodeNames) {
        this.runAgent(name);
        this.recordReports(name);
      }
      this.loops.wakeDue();
      this.loops.settle();
      this.check();
    }
  }

  check(): void {
    const mayLoseWrites = this.events.some(({ reason }) => reason === 'VolumeFailedOver');
    const writers = [...this.nodes].filter(([, node]) => node.writers.size > 0).map(([name]) => name);
    if (writers.length > 1) throw new Error(`pods write on the nodes ${writers}`);
    for (const name of this.claims) {
      const { directory = '', nodeName = '' } = localVolumeLocation(this.volume(name)) ?? {};
      const valid = this.#node(nodeName).disk.get(directory);
      if (typeof valid !== 'number' || (!mayLoseWrites && valid !== this.written.get(name)))
        throw new Error(`the valid copy of ${name} has ${valid} of ${this.written.get(name)} writes`);
      const { standby } = volumeCopiesOf(this.volume(name));
      const complete = standby?.complete && this.#node(standby.nodeName).disk.get(standby.complete.directory);
      if (standby?.complete !== undefined && typeof complete !== 'number')
        throw new Error(`the standby copy of ${name} is ${complete}`);
    }
  }

  /** The directories that no volume knows, as `NODE/DIRECTORY`. */
  orphans(): readonly string[] {
    const known = this.of(resources.persistentVolumes)
      .list()
      .flatMap((volume) => [localVolumeLocation(volume), ...copyLocations(volumeCopiesOf(volume))]);
    const all = [...this.nodes].flatMap(([name, { disk }]) =>
      [...disk.keys()].map((directory) => `${name}/${directory}`),
    );
    return all.filter((path) => !known.some((each) => path === `${each?.nodeName}/${each?.directory}`));
  }

  directoryCount(): number {
    return [...this.nodes.values()].reduce((sum, { disk }) => sum + disk.size, 0);
  }
}
