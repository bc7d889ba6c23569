import {
  isSameLocation,
  type Kind,
  localVolumeLocation,
  resources,
  volumeHistoryOf,
  withVolumeHistory,
} from '@berth/api';
import { expectedVolumes } from '@berth/controllers';
import type { Registry } from '@berth/registry';
import type { Cluster } from '../hosts/cluster.ts';
import type { Observer } from '../invariants/observer.ts';
import { databaseName } from '../scenario/scenario.ts';
import { type DatabaseVolume, databaseVolumes } from './database.ts';
import type { Directory } from './node-disk.ts';
import { operationRequest } from './operation-requests.ts';

const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
/** Enough for an adoption and its first standby copies, or for the report of a lost copy. */
const settleMs = 15_000;
/** Longer than an automatic failover takes to begin. */
const outageMs = 45_000;

/** What happens to the disks around the recoveries of a run. */
export class DiskEvents {
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  readonly #runFor: (durationMs: number) => Promise<void>;
  /** By node: what its disk had before the recoveries. */
  readonly #images = new Map<string, readonly (readonly [string, Directory])[]>();

  constructor(cluster: Cluster, observer: Observer, runFor: (durationMs: number) => Promise<void>) {
    this.#cluster = cluster;
    this.#observer = observer;
    this.#runFor = runFor;
    for (const [node, { directories }] of cluster.environment.volumes?.disks ?? [])
      this.#images.set(
        node,
        [...directories].map(([name, directory]) => [name, { ...directory }]),
      );
  }

  /** The user deletes a claim that is in use, and binds its volume to a new one. `onStep` follows each request. */
  async rescueClaim(onStep: (step: number) => void): Promise<void> {
    const [own] = databaseVolumes(this.#observer.state);
    const pod = this.#observer.state.of(resources.pods).get(`${databaseName.namespace}/${databaseName.name}-0`);
    if (own === undefined || pod?.status?.phase !== 'Running') return;
    const { persistentVolumeClaims: claims, persistentVolumes, statefulSets } = resources;
    const {
      apiVersion,
      kind,
      metadata: { name, namespace = '' },
      spec,
    } = own.claim;
    const patch = (of: Kind, object: { name: string }, changes: object) => (registry: Registry) =>
      registry.patch(of, object, 'object', { type: 'merge', value: { spec: changes } }, context);
    const steps: readonly ((registry: Registry) => Promise<unknown>)[] = [
      (registry) => registry.delete(claims, { name, namespace }, {}, context),
      patch(persistentVolumes as Kind, own.volume.metadata, { persistentVolumeReclaimPolicy: 'Retain' }),
      patch(statefulSets as Kind, databaseName, { replicas: 0 }),
      patch(persistentVolumes as Kind, own.volume.metadata, { claimRef: { uid: null } }),
      (registry) =>
        registry.create(claims, namespace, { apiVersion, kind, metadata: { name, namespace }, spec }, context),
      patch(statefulSets as Kind, databaseName, { replicas: 1 }),
    ];
    for (const [index, step] of steps.entries()) {
      await this.#request(step, 1_000);
      const cache = this.#cluster.leader?.running?.core.cache;
      if (index === 0 && cache && !expectedVolumes(cache, namespace).some(({ claim }) => claim === name))
        this.#observer.fail(27, `a backup would omit claim ${name}, which is still in use`);
      onStep(index);
      await this.#runFor(index === 2 ? settleMs : 2_000);
    }
  }

  /** Lets the deletion of a claim proceed. */
  async deletePod(): Promise<void> {
    const pod = { ...databaseName, name: `${databaseName.name}-0` };
    if (databaseVolumes(this.#observer.state).some(({ claim }) => claim.metadata.deletionTimestamp))
      await this.#request((registry) => registry.delete(resources.pods, pod, {}, context), settleMs);
  }

  /** The schedule makes up for the times that it has missed. */
  async runSchedule(): Promise<void> {
    for (const name of ['missed-1', 'missed-2']) {
      const request = operationRequest(
        { kind: 'operate', operation: 'scheduled-backup', name, pick: 0 },
        this.#cluster,
        this.#observer.state,
      );
      await this.#request(async (registry) => request?.(registry, context), 5_000);
    }
  }

  async #request(send: (registry: Registry) => Promise<unknown>, waitMs: number): Promise<void> {
    const { process, running } = this.#cluster.leader ?? {};
    if (running !== undefined)
      process
        ?.later(0, () => send(running.core.registry))
        .catch((error: unknown) => this.#observer.note(() => `RECOVERY a request failed: ${error}`));
    await this.#runFor(waitMs);
  }

  /** Follows the advice of the problem `VolumeOutdated`. */
  async adoptLatest(): Promise<void> {
    const { fail, state } = this.#observer;
    const conflicts = () => databaseVolumes(state).filter(({ volume }) => volumeHistoryOf(volume).conflict);
    const { process, running } = this.#cluster.leader ?? {};
    if (conflicts().length === 0 || running === undefined) return;
    const outdated = conflicts();
    const hasCopy = ({ standby }: DatabaseVolume) =>
      this.#cluster.environment.volumes?.disks
        .get(standby?.nodeName ?? '')
        ?.directories.has(standby?.complete?.directory ?? '');
    const copied = outdated.filter(hasCopy);
    for (const { location, volume } of outdated) {
      const adopt = (stored: typeof volume) => {
        const history = volumeHistoryOf(stored);
        return withVolumeHistory(stored, { ...history, adoption: history.conflict?.newer ?? location });
      };
      process
        ?.later(0, () =>
          running.core.registry.modify(resources.persistentVolumes, volume.metadata, 'object', adopt, context),
        )
        .catch((error: unknown) => this.#observer.crashed('the adoption', error));
    }
    await this.#runFor(settleMs);
    for (const { claim } of copied.filter((each) => !hasCopy(each)))
      fail(27, `the adoption has removed the standby copy of claim ${claim.metadata.name}`);
    for (const { claim } of conflicts())
      fail(28, `the adoption has not ended the conflict of claim ${claim.metadata.name}`);
    for (const { location, volume } of outdated) {
      const adopted = volumeHistoryOf(volume).conflict?.newer ?? location;
      const { former = [] } = volumeHistoryOf(
        state.of(resources.persistentVolumes).get(volume.metadata.name) ?? volume,
      );
      if (former.some((each) => each.isReplaced && isSameLocation(each, adopted)))
        fail(27, `a restore has replaced the adopted directory ${adopted.directory}`);
    }
  }

  /** The volume's node is off for a while, during which the standby's node gets an empty or an older disk. */
  async replaceStandbyDisk(pick: number): Promise<void> {
    const { environment, nodes } = this.#cluster;
    const { fail, state } = this.#observer;
    const [own] = databaseVolumes(state);
    const disk = environment.volumes?.disks.get(own?.standby?.nodeName ?? '');
    const source = nodes.find(({ host }) => host.name === own?.location.nodeName);
    if (!disk || !source || !own?.standby?.fence?.isConfirmed || disk.node === source.host.name) return;
    source.kill();
    source.losePower();
    const beforeMs = 3_000 + pick * 250;
    await this.#runFor(beforeMs);
    const latest = new Map(disk.directories);
    this.#observer.note(() => `VOLUME the disk of ${disk.node} is replaced`);
    disk.replace(pick % 2 === 0 ? [] : (this.#images.get(disk.node) ?? []));
    const replaced = new Map([...disk.directories].map(([name, { content }]) => [name, content]));
    await this.#runFor(outageMs - beforeMs);
    const volume = state.of(resources.persistentVolumes).get(own.volume.metadata.name);
    const { directory = '', nodeName } = (volume && localVolumeLocation(volume)) ?? {};
    if (nodeName === disk.node && replaced.get(directory) !== latest.get(directory)?.content)
      fail(29, `claim ${own.claim.metadata.name} has failed over to a copy that ${nodeName} had lost`);
    source.start();
    await this.#runFor(settleMs);
    for (const { claim, standby } of databaseVolumes(state)) {
      const copy = standby?.nodeName === disk.node ? standby.complete : undefined;
      if (copy && !copy.isLost && disk.directories.get(copy.directory)?.content === undefined)
        fail(29, `the lost standby copy of claim ${claim.metadata.name} is not reported`);
    }
  }
}
