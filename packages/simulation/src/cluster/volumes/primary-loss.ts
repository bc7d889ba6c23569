import { copyStartMs, failoverFromAnnotation, volumeHistoryOf } from '@berth/api';
import type { Cluster } from '../hosts/cluster.ts';
import type { Observer } from '../invariants/observer.ts';
import { type DatabaseVolume, databaseVolumes } from './database.ts';
import { annotate } from './operation-requests.ts';

const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
const sampleMs = 50;
/** Longer than a refresh interval, and than a failover by command. */
const waitMs = 15_000;

/** The database's node is lost with the servers, and the user fails over after the recovery. */
export class PrimaryLoss {
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  readonly #runFor: (durationMs: number) => Promise<void>;
  readonly #volumes: readonly DatabaseVolume[];
  #failedOver: readonly string[] = [];

  constructor(cluster: Cluster, observer: Observer, runFor: (durationMs: number) => Promise<void>) {
    this.#cluster = cluster;
    this.#observer = observer;
    this.#runFor = runFor;
    this.#volumes = databaseVolumes(observer.state);
  }

  /** Restarts the standby's agent when a refresh has completed the copy of only one claim. */
  async interruptRefresh(): Promise<void> {
    const isPartial = () => new Set(this.#newestCopies().map(({ asOfMs }) => asOfMs)).size > 1;
    for (let ms = 0; ms < waitMs && !isPartial(); ms += sampleMs) await this.#runFor(sampleMs);
    const node = this.#cluster.nodes.find(({ host }) => host.name === this.#volumes[0]?.standby?.nodeName);
    node?.kill();
    node?.start();
  }

  /** Until it is disposed, the newest complete copy of each claim has to stay, in use or as an orphan. */
  watchCopies(): Disposable {
    const newest = new Map(this.#newestCopies().map((copy) => [copy.claim, copy]));
    return this.#cluster.environment.virtual.timers.every(sampleMs, () => {
      for (const copy of this.#newestCopies())
        if (copy.asOfMs > (newest.get(copy.claim)?.asOfMs ?? 0)) newest.set(copy.claim, copy);
      for (const { claim, exists } of newest.values())
        if (!exists()) this.#observer.fail(27, `the newest standby copy of claim ${claim} was destroyed`);
    });
  }

  async failOver(): Promise<void> {
    const request = annotate(0, failoverFromAnnotation, this.#volumes[0]?.location.nodeName);
    const { process, running } = this.#cluster.leader ?? {};
    if (running === undefined) return;
    const onLostNode = () =>
      databaseVolumes(this.#observer.state).flatMap(({ location, volume }) =>
        location.nodeName === this.#volumes[0]?.location.nodeName ? volume.metadata.uid : [],
      );
    const before = onLostNode();
    process
      ?.later(0, () => request(running.core.registry, context))
      .catch((error: unknown) => this.#observer.note(() => `RECOVERY the failover failed: ${error}`));
    await this.#runFor(waitMs);
    this.#failedOver = before.filter((uid) => !onLostNode().includes(uid));
  }

  checkReturn(): void {
    for (const { claim, volume } of databaseVolumes(this.#observer.state)) {
      const { nodeName } = volumeHistoryOf(volume).conflict?.newer ?? {};
      if (this.#failedOver.includes(volume.metadata.uid) && nodeName === this.#volumes[0]?.location.nodeName)
        this.#observer.fail(
          28,
          `the return of ${nodeName} has stopped claim ${claim.metadata.name} after its failover`,
        );
    }
  }

  #newestCopies() {
    return this.#volumes.flatMap(({ claim, standby, volume }) => {
      const { directories } = this.#cluster.environment.volumes?.disks.get(standby?.nodeName ?? '') ?? {};
      const copies = [...(directories ?? [])].flatMap(([name, directory]) => {
        if (directory.record.state !== 'complete' || !name.startsWith(`${volume.metadata.name}-standby-`)) return [];
        const exists = () => directories?.get(name) === directory;
        return { claim: claim.metadata.name, asOfMs: copyStartMs(directory.record.taskId), exists };
      });
      return copies.toSorted((a, b) => b.asOfMs - a.asOfMs).slice(0, 1);
    });
  }
}
