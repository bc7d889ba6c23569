import { basename, dirname } from 'node:path';
import { directoryCreatedAnnotation, localVolumeLocation, type PersistentVolume, volumeHistoryOf } from '@berth/api';
import { agentParts } from '@berth/node-agent';
import type { NodeEngine } from '../hosts/node-engine.ts';
import type { SimProcess } from '../machine/host.ts';
import { ModelFileSystems } from './model-file-system.ts';
import { type Content, emptyContent, type VolumeWorld } from './volume-world.ts';

export interface Directory {
  /** Undefined while a copy overwrites it. */
  content: Content | undefined;
  record: agentParts.DirectoryRecord;
  /** The result of the task that has completed the copy. */
  readonly result?: agentParts.CopyResult;
}

/** Like a bind mount, it keeps its directory when another one takes the name. */
export interface Mount {
  readonly volume: string;
  readonly volumeUid: string | undefined;
  readonly claim: string | undefined;
  /** A user has chosen the directory. */
  readonly isAdopted: boolean;
  readonly name: string;
  readonly directory: Directory;
}

export const recordDirectories = { hooks: '/data/hooks', paused: '/run/paused', leases: '/run/leases' } as const;
const writeEveryMs = 100;

/** The volumes and records of a node, the programs that write to the volumes, and the watchdog of the leases. */
export class NodeDisk {
  readonly world: VolumeWorld;
  readonly node: string;
  readonly engine: NodeEngine;
  readonly directories: Map<string, Directory> = new Map();
  /** What the disks that were taken out of the machine have. */
  readonly detached: Directory[] = [];
  /** The data of restores, by the directory that it will replace. */
  readonly staged: Map<string, { readonly id: string; readonly content: Content | undefined }> = new Map();
  /** The size of the copies that have not got all their space yet, by directory. */
  readonly partialBytes: Map<string, number> = new Map();
  /** Other files leave less space than a copy needs. */
  isAlmostFull = false;
  /** By the UID of the pod. */
  readonly mounts: Map<string, readonly Mount[]> = new Map();
  readonly fileSystems: ModelFileSystems = new ModelFileSystems(this);
  readonly #records = new Map<string, string>();

  constructor(world: VolumeWorld, node: string, engine: NodeEngine) {
    this.world = world;
    this.node = node;
    this.engine = engine;
    world.disks.set(node, this);
    const { timers } = world.network.virtual;
    timers.every(writeEveryMs, () => this.#write());
    timers.every(1_000, () => this.#enforceLeases());
  }

  get uptimeSeconds(): number {
    return this.engine.kernel.world.clock.monotonicMs() / 1_000;
  }

  /** The running containers that have volumes. */
  get writers(): readonly { readonly id: string; readonly uid: string; readonly pod: string }[] {
    if (this.mounts.size === 0) return [];
    return this.engine.containers.flatMap(({ id, labels, name, state }) => {
      const identity = state.kind === 'running' && name.startsWith('berth_main_') && agentParts.parseIdentity(labels);
      return identity && this.mounts.has(identity.uid) ? [{ id, uid: identity.uid, pod: identity.pod }] : [];
    });
  }

  losePower(): void {
    this.mounts.clear();
    this.fileSystems.losePower();
    for (const path of this.#records.keys()) if (path.startsWith('/run/')) this.#records.delete(path);
  }

  /** Follows the rules of the agent's `LocalVolumes`. */
  mount(uid: string, stored: PersistentVolume): void {
    const { annotations, name: volume = '' } = stored.metadata;
    const mounts = this.mounts.get(uid) ?? [];
    if (mounts.some((each) => each.volume === volume)) return;
    const refused = (why: string): Error => new agentParts.PodStepError('FailedMount', `volume ${volume} ${why}`);
    if (this.fileSystems.record.conversion?.step === 'switching') throw refused('is being switched');
    const name = localVolumeLocation(stored)?.directory ?? '';
    const refusal = agentParts.mountRefusal(this.directories.get(name)?.record, stored);
    if (refusal !== undefined) throw refused(refusal);
    if (!this.directories.has(name) && annotations?.[directoryCreatedAnnotation] === undefined)
      this.directories.set(name, { content: emptyContent, record: agentParts.unrecorded });
    const directory = this.directories.get(name);
    if (directory === undefined) throw refused('has no directory');
    directory.record = agentParts.mountedRecord(stored);
    const owner = { volume, volumeUid: stored.metadata.uid, claim: stored.spec?.claimRef?.name };
    const isAdopted = volumeHistoryOf(stored).isCopy === false;
    this.mounts.set(uid, [...mounts, { ...owner, isAdopted, name, directory }]);
  }

  replace(directories: readonly (readonly [string, Directory])[]): void {
    this.detached.push(...this.directories.values());
    this.directories.clear();
    this.staged.clear();
    for (const [name, directory] of directories) this.directories.set(name, directory);
  }

  remove(name: string, reason: agentParts.RemovalReason, knownMs?: number): void {
    if (agentParts.mayRemove(this.directories.get(name)?.record, reason, { knownMs })) this.directories.delete(name);
  }

  /** For a deleted volume. No run is long enough for its data to expire. */
  release(name: string, volume: string, nowMs: number): void {
    const directory = this.directories.get(name);
    if (directory === undefined) return;
    const kept = agentParts.deletedRecord(directory.record, volume, nowMs);
    if (kept !== undefined) directory.record = kept;
    else if (agentParts.mayRemove(directory.record, 'deleted', { volume })) this.directories.delete(name);
  }

  podsMounting(...names: readonly string[]): readonly string[] {
    return [...this.mounts].flatMap(([uid, mounts]) => (mounts.some(({ name }) => names.includes(name)) ? [uid] : []));
  }

  read(name: string): Content | undefined {
    const directory = this.directories.get(name);
    if (directory === undefined) throw new Error(`the directory ${name} is missing`);
    return directory.content;
  }

  recordsOf(process: SimProcess): agentParts.RecordFiles {
    const records = this.#records;
    const write = (path: string, text = '') => process.later(1, () => void records.set(path, text));
    return {
      makeDirectory: async () => undefined,
      list: (directory) => process.later(1, () => this.#pathsIn(directory).map((path) => basename(path))),
      read: (path) => process.later(1, () => records.get(path)),
      write,
      createEmpty: write,
      remove: (path) => process.later(1, () => void records.delete(path)),
    };
  }

  #pathsIn(directory: string): readonly string[] {
    return [...this.#records.keys()].filter((path) => dirname(path) === directory);
  }

  #write(): void {
    for (const { id, pod, uid } of this.writers) {
      if (this.engine.paused.has(id) || this.engine.frozen.has(id)) continue;
      const mounts = this.mounts.get(uid) ?? [];
      const next = { writes: (mounts[0]?.directory.content?.writes ?? 0) + 1, writer: `${pod} (${uid.slice(0, 8)})` };
      this.world.observer.writing(this.node, mounts, next);
      for (const { directory } of mounts) directory.content = next;
    }
  }

  #enforceLeases(): void {
    for (const path of this.#pathsIn(recordDirectories.leases)) {
      const [deadline, ...ids] = this.#records.get(path)?.trim().split(' ') ?? [];
      if (this.uptimeSeconds < Number(deadline)) continue;
      for (const { id, uid } of this.writers) if (ids.includes(id)) this.world.observer.fenced(this.node, uid);
      for (const id of ids) this.engine.killContainer(id);
    }
  }
}
