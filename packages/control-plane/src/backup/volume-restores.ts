import { timingSafeEqual } from 'node:crypto';
import {
  directoryCreatedAnnotation,
  formatTime,
  isFinalPhase,
  type PersistentVolumeClaim,
  type Pod,
  type RestoreSource,
  resources,
  restoredAnnotation,
  restoreErrorAnnotation,
  restoreFromAnnotation,
  restoreProgressAnnotation,
  restoreSourceOf,
  restoringAnnotation,
  type Stored,
  volumeLock,
} from '@berth/api';
import type { ObjectCache } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { findTarget } from './opened-target.ts';
import { type LocalClaim, localClaim } from './volume-backup.ts';

const { persistentVolumeClaims: claims, persistentVolumes: volumes } = resources;
const podPollMs = 200;
const progressIntervalMs = 2_000;

interface Restore extends LocalClaim {
  readonly source: RestoreSource | undefined;
  /** No pod can mount the volume, so the restore has to be finished. */
  readonly isHeld: boolean;
}

/** The bound claims of a namespace that wait for data. */
export function pendingRestores(cache: Pick<ObjectCache, 'of'>, namespace: string): readonly Restore[] {
  return cache
    .of(claims)
    .list(namespace)
    .flatMap((claim) => {
      const local = claim.metadata.deletionTimestamp === undefined ? localClaim(cache, claim) : undefined;
      const held = local?.volume.metadata.annotations?.[restoringAnnotation];
      const text = held ?? claim.metadata.annotations?.[restoreFromAnnotation];
      return local === undefined || text === undefined
        ? []
        : [{ ...local, source: restoreSourceOf(text), isHeld: held !== undefined }];
    });
}

/**
 * Fills the claims of one namespace from backups, on the leader. The files are restored beside the volume first, so a
 * failure changes nothing. All state is in annotations, and the next leader continues from there.
 */
export class VolumeRestores {
  readonly #context: BackupContext;
  readonly #writer: ObjectWriter;
  readonly #namespace: string;
  readonly #signal: AbortSignal;

  constructor(context: BackupContext, writer: ObjectWriter, namespace: string, signal: AbortSignal) {
    this.#context = context;
    this.#writer = writer;
    this.#namespace = namespace;
    this.#signal = signal;
  }

  /** Rejects if a restore has to be tried again. */
  async run(): Promise<void> {
    await this.#replaceData();
    const failures: unknown[] = [];
    for (const restore of this.#pending().filter(({ isHeld }) => isHeld)) {
      try {
        await this.#stage(restore);
        await this.#commit(restore);
      } catch (error) {
        this.#signal.throwIfAborted();
        failures.push(error);
        const message = `the restore failed and will be tried again: ${messageOf(error)}`;
        await this.#writer.annotate(claims, restore.claim, {
          [restoreProgressAnnotation]: undefined,
          [restoreErrorAnnotation]: message,
        });
      }
    }
    if (failures.length > 0) throw failures[0];
  }

  #pending(): readonly Restore[] {
    return pendingRestores(this.#context.dependencies.cache, this.#namespace);
  }

  /** Volumes that have data are replaced together, once all their files are on the nodes, or not at all. */
  async #replaceData(): Promise<void> {
    const staged: Restore[] = [];
    const waiting = (): readonly Restore[] => this.#pending().filter(({ isHeld }) => !isHeld);
    const next = () =>
      waiting().find(({ volume }) => !staged.some((each) => each.volume.metadata.uid === volume.metadata.uid));
    for (let restore = next(); restore !== undefined; restore = next()) {
      const { claim, source, volume } = restore;
      if (source !== undefined && source.id === volume.metadata.annotations?.[restoredAnnotation]) {
        await this.#clear(claim);
        continue;
      }
      try {
        this.#checkReplacement(restore);
        await this.#stage(restore);
        staged.push(restore);
      } catch (error) {
        this.#signal.throwIfAborted();
        await this.#discard(staged);
        const message = `no data was changed, because claim ${claim.metadata.name} cannot be restored: ${messageOf(error)}`;
        for (const each of waiting()) await this.#clear(each.claim, message);
        return;
      }
    }
    // A request that was withdrawn meanwhile does not count.
    const confirmed = waiting().filter(({ source }) =>
      staged.some((each) => each.source?.signature === source?.signature),
    );
    await this.#discard(
      staged.filter(({ source }) => !confirmed.some((each) => each.source?.signature === source?.signature)),
    );
    const made = { [directoryCreatedAnnotation]: formatTime(this.#context.dependencies.world.clock.wallMs()) };
    for (const { source, volume } of confirmed)
      await this.#writer.annotate(volumes, volume, {
        ...made,
        ...volume.metadata.annotations,
        [restoringAnnotation]: JSON.stringify(source),
      });
  }

  #checkReplacement({ claim, source }: Restore): void {
    if (source?.replaces !== claim.metadata.uid)
      throw new Error('it already has a volume: use "berth backup restore --replace" to replace its data');
    const unmanaged = this.#podsOf(claim).find((pod) => !hasController(pod));
    if (unmanaged !== undefined)
      throw new Error(
        `pod ${unmanaged.metadata.name} uses it and has no controller that would create it again: delete the pod first`,
      );
  }

  async #stage({ claim, directory, nodeName, source }: Restore): Promise<void> {
    const { cache, runOnNode, world } = this.#context.dependencies;
    if (source === undefined) throw new Error(`the annotation ${restoreFromAnnotation} is not valid`);
    const target = this.#context.open(findTarget(cache, source.target), this.#signal);
    const namespaceUid = cache.of(resources.namespaces).get(this.#namespace)?.metadata.uid ?? '';
    const expected = Buffer.from(target.signature(source, namespaceUid, claim.metadata.name));
    const given = Buffer.from(source.signature);
    if (given.length !== expected.length || !timingSafeEqual(given, expected))
      throw new Error(
        `the annotation ${restoreFromAnnotation} was not issued for this claim, or the target has another password now`,
      );
    const { bytes, id, snapshot } = source;
    const task = {
      kind: 'stage',
      repository: target.nodeAccess(source.namespace),
      snapshot,
      saved: source.directory,
      bytes,
      directory,
      id,
    } as const;
    let reportedMs = world.clock.monotonicMs();
    let reporting: Promise<unknown> = this.#writer.annotate(claims, claim, {
      [restoreProgressAnnotation]: `restoring on node ${nodeName}`,
    });
    await reporting;
    await runOnNode(nodeName, task, this.#signal, (text) => {
      if (world.clock.monotonicMs() - reportedMs < progressIntervalMs) return;
      reportedMs = world.clock.monotonicMs();
      reporting = reporting
        .then(() => this.#writer.annotate(claims, claim, { [restoreProgressAnnotation]: text }))
        .catch(() => undefined);
    }).finally(() => reporting);
  }

  async #commit({ claim, directory, nodeName, source, volume }: Restore): Promise<void> {
    const { cache, runOnNode, world } = this.#context.dependencies;
    const id = source?.id ?? '';
    // Pods of replaced data may have mounted it without having started. Their successors wait for the volume, and stay.
    const earlier = source?.replaces === claim.metadata.uid ? this.#podsOf(claim).filter(hasController) : [];
    const started = (): readonly Stored<Pod>[] =>
      this.#podsOf(claim).filter(
        (pod) => hasStarted(pod) || earlier.some(({ metadata }) => metadata.uid === pod.metadata.uid),
      );
    if (started().length > 0)
      await this.#writer.annotate(claims, claim, { [restoreProgressAnnotation]: 'stopping its pods' });
    for (let pods = started(); pods.length > 0; pods = started()) {
      for (const pod of pods)
        if (pod.metadata.deletionTimestamp === undefined) await this.#writer.delete(resources.pods, pod);
      await world.timers.sleep(podPollMs, this.#signal);
    }
    const now = localClaim(cache, claim);
    if (now?.nodeName !== nodeName || now.directory !== directory) throw new Error('the volume was moved meanwhile');
    const lock = volumeLock(now.volume);
    if (lock !== undefined) throw new Error(`the volume ${lock}`);
    await runOnNode(
      nodeName,
      { kind: 'commit', directory, id, namespace: this.#namespace, claim: claim.metadata.name },
      this.#signal,
    );
    await this.#writer.annotate(volumes, volume, { [restoringAnnotation]: undefined, [restoredAnnotation]: id });
    const current = cache.of(claims).get(`${this.#namespace}/${claim.metadata.name}`);
    const asked = current?.metadata.annotations?.[restoreFromAnnotation];
    if (asked === undefined || restoreSourceOf(asked)?.id === id) await this.#clear(claim);
  }

  async #discard(restores: readonly Restore[]): Promise<void> {
    const { runOnNode } = this.#context.dependencies;
    // Files that stay are removed by the next restore, or with the volume.
    for (const { directory, nodeName } of restores)
      await runOnNode(nodeName, { kind: 'discard', directory }, this.#signal).catch(() => undefined);
  }

  #clear(claim: Stored<PersistentVolumeClaim>, error?: string): Promise<void> {
    return this.#writer.annotate(claims, claim, {
      [restoreFromAnnotation]: undefined,
      [restoreProgressAnnotation]: undefined,
      [restoreErrorAnnotation]: error,
    });
  }

  #podsOf({ metadata }: Stored<PersistentVolumeClaim>): readonly Stored<Pod>[] {
    const pods = this.#context.dependencies.cache.of(resources.pods).by('claim', `${this.#namespace}/${metadata.name}`);
    return pods.filter(({ status }) => !isFinalPhase(status?.phase));
  }
}

function hasController({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ controller }) => controller === true) === true;
}

function hasStarted({ status }: Pod): boolean {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.some(({ containerID }) => (containerID ?? '') !== '');
}
