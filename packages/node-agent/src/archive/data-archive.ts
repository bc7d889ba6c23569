// The earlier data that this node keeps of stacks: PostgreSQL's log with its bases, and snapshots of other volumes.
import { join } from 'node:path';
import type { SectionEntries } from '@berth/api';
import type { ArchivedNamespace, ArchiveReport } from '@berth/api/archive';
import type { SavedLogBase } from '@berth/api/databases';
import type { MemberMoment } from '@berth/api/volume-copy';
import { RetryLoop } from '@berth/world';
import type { CaptureRequest } from '../volume/capture/capture-run.ts';
import type { Capture } from '../volume/capture/volume-captures.ts';
import { flush } from '../volume/copy/rsync.ts';
import { hasReflinks } from '../volume/file-system/tree-commands.ts';
import { listNames } from '../volume/files/agent-files.ts';
import { archiveName } from '../volume/records/data-removal.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { expiredDirectories } from './archive-retention.ts';
import { ArchiveSpace } from './archive-space.ts';
import { PartArchiver, type PartAssignment, type PartPorts } from './part-archiver.ts';
import { directoriesOf } from './part-record.ts';
import { PartStore, placeOfPart } from './part-store.ts';
import { type PastCapturePorts, takePast } from './past-captures.ts';
import { SnapshotRounds } from './snapshot-rounds.ts';

export type DataArchivePorts = Omit<PartPorts, 'hasReflinks' | 'room'> &
  PastCapturePorts & {
    readonly space: Pick<VolumeSpace, 'measure' | 'reclaimFirst'>;
    report(report: ArchiveReport): void;
  };

/** A backup's places in the histories of its servers. */
export interface BackupMarks {
  readonly bases: readonly SavedLogBase[];
  /** Call it when the target has the backup. Never rejects. */
  stored(target: string): Promise<void>;
}

/** The node looks for servers, and reports, this often. */
const followMs = 2_000;
const upkeepMs = 10_000;
/** The removal of a large snapshot, and a round of them, can take minutes. */
const overdueMs = 30 * 60_000;

export class DataArchive implements AsyncDisposable {
  readonly #ports: DataArchivePorts;
  readonly #partPorts: PartPorts;
  readonly #room: ArchiveSpace;
  readonly #closing = new AbortController();
  readonly #cleanup = new AsyncDisposableStack();
  readonly #loops: readonly RetryLoop[];
  /** By place. It includes the parts that have left this node, until their data expires. */
  readonly #stores = new Map<string, PartStore>();
  readonly #parts = new Map<string, PartArchiver>();
  #assignments: ReadonlyMap<string, PartAssignment> = new Map();
  #isLoaded = false;
  #hasReflinks = false;
  #reported = '{}';

  constructor(ports: DataArchivePorts) {
    const { commands, directories, space } = ports;
    const { signal } = this.#closing;
    this.#ports = ports;
    this.#room = new ArchiveSpace(
      space,
      () => [...this.#stores.values()],
      () => flush(commands, directories.persistent, signal),
    );
    this.#partPorts = { ...ports, room: this.#room, hasReflinks: () => this.#hasReflinks };
    space.reclaimFirst(() => this.#room.reclaimable());
    const rounds = new SnapshotRounds({ ...ports, room: this.#room });
    this.#cleanup.defer(
      async () => void (await Promise.all(this.#parts.values().map((part) => part[Symbol.asyncDispose]()))),
    );
    this.#loops = [
      this.#repeat(followMs, () => this.#follow()),
      this.#repeat(upkeepMs, () => this.#keepUp()),
      this.#repeat(followMs, () => rounds.run([...this.#parts.values()], signal)),
    ];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the agent is stopping'));
    await this.#cleanup.disposeAsync();
  }

  assign(entries: SectionEntries<ArchivedNamespace>): void {
    const all = [...entries].flatMap(([namespace, entry]) => entry.parts.map((part) => ({ namespace, entry, part })));
    this.#assignments = new Map(all.map((each) => [placeOfPart(each.entry.uid, each.part.name), each]));
    for (const loop of this.#loops) loop.request();
  }

  /** Only the namespace's own data can be asked for. */
  async capture(namespace: string, request: CaptureRequest, moments: readonly MemberMoment[]): Promise<Capture> {
    const members = moments.map(async (moment) => {
      const part = this.#partsIn(namespace).find(({ assignment }) => assignment.part.name === moment.part);
      await part?.log?.catchUp();
      return { ...moment, store: part?.store, isCloned: this.#hasReflinks };
    });
    return await takePast(this.#ports, request, await Promise.all(members));
  }

  /** Call it before a backup captures these claims and host directories, and its result after a consistent capture. */
  beginBackup(namespace: string, names: readonly string[]): () => Promise<BackupMarks> {
    const logs = this.#partsIn(namespace).flatMap(({ assignment, log }) =>
      log !== undefined && names.includes(assignment.part.name) ? { log, end: log.beginBackup() } : [],
    );
    return async () => {
      const ended = await Promise.all(logs.map(async ({ end, log }) => ({ log, base: await end() })));
      const marks = ended.flatMap(({ base, log }) => (base === undefined ? [] : { base, log }));
      return {
        bases: marks.map(({ base }) => base),
        stored: async (target) =>
          void (await Promise.allSettled(marks.map(({ base, log }) => log.backedUp(target, base)))),
      };
    };
  }

  #partsIn(namespace: string): readonly PartArchiver[] {
    return [...this.#parts.values()].filter(({ assignment }) => assignment.namespace === namespace);
  }

  /** A node without the data of a stack has no timer. */
  #repeat(everyMs: number, work: () => Promise<void>): RetryLoop {
    const attempt = async (): Promise<void> => {
      await work();
      if (this.#assignments.size + this.#stores.size > 0 || !this.#isLoaded) loop.requestAfter(everyMs);
    };
    const loop: RetryLoop = new RetryLoop('dataArchive', attempt, { ...this.#ports, overdueMs, retryMsMax: upkeepMs });
    return this.#cleanup.use(loop);
  }

  /** The node reports a missing disk by itself. */
  async #onDisk(work: () => Promise<void>): Promise<void> {
    let hasBegun = false;
    const begin = (): Promise<void> => {
      hasBegun = true;
      return work();
    };
    await this.#ports.withDisk(begin).catch((error: unknown) => (hasBegun ? Promise.reject(error) : undefined));
  }

  async #load(): Promise<void> {
    const { directories } = this.#ports;
    const namesIn = (place: string) => listNames(directories.own(directories.persistentVolume(place)));
    for (const uid of await namesIn(archiveName))
      for (const name of await namesIn(join(archiveName, uid))) {
        const store = await PartStore.load(this.#ports, join(archiveName, uid, name));
        if (store !== undefined) this.#stores.set(store.place, store);
      }
    this.#isLoaded = true;
  }

  async #follow(): Promise<void> {
    const { directories } = this.#ports;
    for (const [place, part] of this.#parts) {
      if (this.#assignments.has(place)) continue;
      this.#parts.delete(place);
      await part[Symbol.asyncDispose]();
    }
    await this.#onDisk(async () => {
      if (!this.#isLoaded) await this.#load();
      if (this.#assignments.size > 0) this.#hasReflinks = await hasReflinks(directories.own(directories.persistent));
      for (const [place, assignment] of this.#assignments) {
        const record = { version: 1, name: assignment.part.name, histories: [], snapshots: [] } as const;
        const store = this.#stores.getOrInsertComputed(place, () => new PartStore(this.#ports, place, record));
        const part = this.#parts.getOrInsertComputed(place, () => new PartArchiver(store, assignment, this.#partPorts));
        part.assignment = assignment;
        await part.update();
      }
    });
    const byUid = Map.groupBy(this.#parts.values(), ({ assignment }) => assignment.entry.uid);
    const entriesOf = (parts: readonly PartArchiver[]) =>
      parts.map((each) => [each.assignment.part.name, each.report()]);
    const report = Object.fromEntries([...byUid].map(([uid, parts]) => [uid, Object.fromEntries(entriesOf(parts))]));
    if (JSON.stringify(report) !== this.#reported) this.#ports.report(report);
    this.#reported = JSON.stringify(report);
  }

  async #keepUp(): Promise<void> {
    if (this.#stores.size === 0) return;
    await this.#onDisk(async () => {
      for (const [place, store] of this.#stores) {
        const isCloned = this.#parts.get(place)?.isCloned ?? true;
        await store.forgetMissing();
        const expired = expiredDirectories(store.record, { nowMs: this.#ports.world.clock.wallMs(), isCloned });
        await store.remove(expired.filter((directory) => !store.isRead(directory)));
        if (this.#assignments.has(place) || this.#parts.has(place) || directoriesOf(store.record).length > 0) continue;
        await store.erase();
        this.#stores.delete(place);
      }
      await this.#room.thin();
    });
  }
}
