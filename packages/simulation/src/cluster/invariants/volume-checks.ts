import {
  failoverFromAnnotation,
  type LocalVolumeLocation,
  localVolumeLocation,
  type PersistentVolume,
  resources,
  type Stored,
  standbyCondition,
  volumeHistoryOf,
} from '@berth/api';
import {
  type Backup,
  hasUnwrittenObjects,
  restoredAnnotation,
  restoreSourceOf,
  restoringAnnotation,
} from '@berth/api/backup';
import { volumeCopiesOf } from '@berth/api/volume-copy';
import type { Network } from '../machine/network.ts';
import { consistentCopies, databaseVolumes } from '../volumes/database.ts';
import type { Mount } from '../volumes/node-disk.ts';
import { type Content, describeContent, type VolumeObserver, VolumeWorld } from '../volumes/volume-world.ts';
import { DataChecks } from './data-checks.ts';
import type { Observer } from './observer.ts';
import { SuspensionChecks } from './operation-checks.ts';
import { conditionOf, isDeleting } from './stored-state.ts';

type Volume = Stored<PersistentVolume>;

const sampleMs = 250;

/** Compares the contents of volumes, standby copies and backups with what the stored objects say about them. */
export class VolumeChecks implements VolumeObserver {
  readonly world: VolumeWorld;
  readonly #observer: Observer;
  readonly #data: DataChecks;
  /** What each volume must contain, by name. Only a write, a failover or a completed restore changes it. */
  readonly #expected = new Map<string, Content | undefined>();
  /** The volumes that have failed over to a copy that was not called consistent, until their next write. */
  readonly #inconsistent = new Set<string>();
  /** What the volumes held together after each such failover. A copy of that instant has the same contents. */
  readonly #mixedInstants: ReadonlySet<Content | undefined>[] = [];
  /** For each restored volume, the restored content and all that was written since. */
  readonly #sinceRestore = new Map<string, Set<Content | undefined>>();

  constructor(observer: Observer, network: Network) {
    this.#observer = observer;
    this.world = new VolumeWorld(network, this);
    this.#data = new DataChecks(observer, this.world);
    const suspensions = new SuspensionChecks(observer, this.world);
    network.virtual.timers.every(sampleMs, () => {
      suspensions.check();
      this.#data.check();
      this.#checkCopies();
    });
    observer.onCommit((changes) => {
      for (const { after, before, resource } of changes) {
        if (after === undefined || before === undefined) continue;
        if (resource === resources.persistentVolumes.resource) this.#volumeChanged(before as Volume, after as Volume);
        if (resource === resources.backups.resource) this.#checkBackup(after as unknown as Backup);
      }
    });
  }

  writing(node: string, mounts: readonly Mount[], next: Content): void {
    const { fail, state } = this.#observer;
    for (const mount of mounts) this.#data.writing(node, mount);
    if (!mounts.some(({ volume }) => this.#inconsistent.has(volume)))
      this.#checkInstant(
        `the volumes of pod ${next.writer}`,
        mounts.map(({ directory }) => directory.content),
      );
    for (const { directory, name, volume } of mounts) {
      const stored = state.of(resources.persistentVolumes).get(volume);
      const valid = stored && localVolumeLocation(stored);
      if (valid !== undefined && this.world.disks.get(valid.nodeName)?.directories.get(valid.directory) !== directory)
        fail(5, `pod ${next.writer} writes to ${name} on ${node}, which is no longer the data of its volume`);
      this.#checkData(volume, directory.content);
      this.#expected.set(volume, next);
      this.#sinceRestore.get(volume)?.add(next);
      this.#inconsistent.delete(volume);
    }
  }

  filled(node: string, work: string): void {
    this.#observer.fail(30, `${work} has filled the disk of ${node}`);
  }

  expired(what: string, invariant: 19 | 27 = 19): void {
    this.#observer.fail(invariant, `the retention has removed ${what}`);
  }

  fenced(node: string, uid: string): void {
    const { fail, faults, fencedPods } = this.#observer;
    if (!fencedPods.has(uid) && faults.isQuiet([node])) fail(8, `${node} stopped a pod for a failover without a fault`);
    fencedPods.add(uid);
  }

  held(uid: string): void {
    this.#observer.fencedPods.add(uid);
  }

  erased(node: string): void {
    this.#observer.fail(33, `a conversion has erased the volumes of ${node}`);
  }

  #contentAt(location: LocalVolumeLocation | undefined): Content | undefined {
    return location && this.world.disks.get(location.nodeName)?.directories.get(location.directory)?.content;
  }

  #volumeChanged(before: Volume, after: Volume): void {
    const observer = this.#observer;
    const { annotations, name } = after.metadata;
    const [was, is] = [before, after].map((each) => volumeCopiesOf(each).standby);
    const [from, to] = [before, after].map(localVolumeLocation);
    const subject = `claim ${after.spec?.claimRef?.name}`;
    observer.note(() => `VOLUME ${subject} on ${to?.nodeName} has the copies ${JSON.stringify(volumeCopiesOf(after))}`);
    if (volumeHistoryOf(before).adoption?.isRestore && from?.directory !== to?.directory)
      this.#expected.set(name, this.#contentAt(to));
    if (from?.nodeName !== to?.nodeName) {
      observer.note(() => `VOLUME ${subject} has ${was?.isFailingOver ? 'failed over' : 'moved'} to ${to?.nodeName}`);
      if (was?.isFailingOver) this.#failedOver(name, this.#contentAt(to));
    } else if (was?.complete?.isConsistent && was.pauseSeconds && !is?.complete?.isConsistent) {
      // After a move to the node of the standby, that copy protects nothing.
      if (!observer.objects.isTearingDown && was.nodeName !== to?.nodeName)
        observer.fail(19, `${subject} has given up its consistent standby copy without a newer one`);
    }
    if (annotations?.[restoredAnnotation] !== before.metadata.annotations?.[restoredAnnotation]) {
      const source = restoreSourceOf(before.metadata.annotations?.[restoringAnnotation]);
      observer.note(() => `VOLUME ${subject} is restored from ${source?.backup}`);
      const waiting = observer.state.of(resources.restores).list().filter(hasUnwrittenObjects);
      const isEarly = waiting.some(({ spec }) =>
        spec.claims.some((each) => restoreSourceOf(each.source)?.id === source?.id),
      );
      // An adoption ends a restore too.
      if (isEarly && volumeHistoryOf(after).isCopy !== false)
        observer.fail(19, `${subject} was unlocked before the objects of its restore were written`);
      this.#expected.set(name, this.world.snapshots.get(source?.snapshot ?? ''));
      this.#sinceRestore.set(name, new Set([this.#expected.get(name)]));
    }
    this.#checkCopies();
  }

  #failedOver(name: string, content: Content | undefined): void {
    const all = databaseVolumes(this.#observer.state);
    const own = all.find(({ volume }) => volume.metadata.name === name);
    if (this.#isReplaced(name, content)) {
      if (!all.some(({ claim }) => claim.metadata.annotations?.[failoverFromAnnotation] !== undefined))
        this.#observer.fail(19, `an automatic failover has undone the restore of volume ${name}`);
      this.#sinceRestore.delete(name);
    }
    this.#expected.set(name, content);
    if (conditionOf(own?.claim, standbyCondition)?.reason !== 'Consistent') this.#inconsistent.add(name);
    if (this.#inconsistent.size > 0 && all.every(({ standby }) => standby?.isFailingOver !== true))
      this.#mixedInstants.push(new Set(all.map(({ location }) => this.#contentAt(location))));
  }

  #isReplaced(volume: string, content: Content | undefined): boolean {
    return this.#sinceRestore.get(volume)?.has(content) === false;
  }

  #checkCopies(): void {
    const { fail, objects, state } = this.#observer;
    if (objects.isTearingDown) return;
    for (const claim of state.of(resources.persistentVolumeClaims).list()) {
      const volume = state.of(resources.persistentVolumes).get(claim.spec?.volumeName ?? '');
      if (
        volume !== undefined &&
        !isDeleting(claim) &&
        volume.metadata.annotations?.[restoringAnnotation] === undefined
      )
        this.#checkData(volume.metadata.name, this.#contentAt(localVolumeLocation(volume)));
    }
    const copies = databaseVolumes(state).flatMap(({ claim, standby, volume }) => {
      if (standby?.complete === undefined) return [];
      const content = this.#contentAt({ ...standby.complete, nodeName: standby.nodeName });
      if (content === undefined)
        fail(19, `the standby copy of claim ${claim.metadata.name} is missing or partly overwritten`);
      if (standby.complete.predatesRestore !== true && this.#isReplaced(volume.metadata.name, content))
        fail(21, `the standby copy of claim ${claim.metadata.name} is older than a restore, and is not marked`);
      return standby.complete.isConsistent ? [{ content, generation: standby.complete.generation }] : [];
    });
    if (copies[0]?.generation === copies[1]?.generation)
      this.#checkInstant(
        'the consistent standby copies',
        copies.map(({ content }) => content),
      );
  }

  #checkBackup(backup: Backup): void {
    const contents = consistentCopies(backup).map(({ snapshot = '' }) => this.world.snapshots.get(snapshot));
    if (contents.includes(undefined))
      this.#observer.fail(21, `${backup.metadata.name} reports a copy that it does not have`);
    this.#checkInstant(`the consistent copies in ${backup.metadata.name}`, contents);
  }

  #checkData(volume: string, found: Content | undefined): void {
    const expected = this.#expected.get(volume);
    if (this.#expected.has(volume) && (found === undefined || found !== expected))
      this.#observer.fail(19, `volume ${volume} has ${describeContent(found)} instead of ${describeContent(expected)}`);
  }

  #checkInstant(what: string, contents: readonly (Content | undefined)[]): void {
    const found = new Set(contents);
    if (found.size > 1 && !this.#mixedInstants.some((instant) => found.isSubsetOf(instant)))
      this.#observer.fail(18, `${what} have ${contents.map(describeContent).join(' and ')}`);
  }
}
