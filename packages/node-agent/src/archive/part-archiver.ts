// Decides how one claim or host directory is archived, and says what the node has of it.
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import type { ArchivedNamespace, ArchivedPart, ArchiveTarget, PartArchive } from '@berth/api/archive';
import type { FoundServer } from '../copy-data/copy-places.ts';
import { sharedBytes } from './archive-retention.ts';
import type { ArchiveSpace } from './archive-space.ts';
import type { RunningServer } from './live-log.ts';
import { LogArchiver, type LogArchiverPorts } from './log-archiver.ts';
import { endHistory } from './log-recording.ts';
import type { UploadAccess } from './log-uploads.ts';
import { openHistory, rangesOf } from './part-record.ts';
import { isOnePostgres, type PartServer, serversOn } from './part-servers.ts';
import type { PartStore } from './part-store.ts';

export interface PartPorts
  extends Pick<LogArchiverPorts, 'commands' | 'directories' | 'log' | 'space' | 'withDisk' | 'world'> {
  readonly nodeName: string;
  /** The pods of a namespace on this node, with their status. */
  podsIn(namespace: string): readonly Pod[];
  serversOf(pod: Pod): Promise<readonly FoundServer[]>;
  hasReflinks(): boolean;
  readonly room: Pick<ArchiveSpace, 'makeRoom'>;
  access(namespace: string, target: ArchiveTarget, signal: AbortSignal): Promise<UploadAccess>;
  forgetAccess(namespace: string, target: ArchiveTarget): void;
}

export interface PartAssignment {
  readonly namespace: string;
  readonly entry: ArchivedNamespace;
  readonly part: ArchivedPart;
}

export class PartArchiver implements AsyncDisposable {
  readonly store: PartStore;
  assignment: PartAssignment;
  /** Why the last snapshot has failed. */
  snapshotProblem: string | undefined;
  readonly #ports: PartPorts;
  #log: LogArchiver | undefined;

  constructor(store: PartStore, assignment: PartAssignment, ports: PartPorts) {
    this.store = store;
    this.assignment = assignment;
    this.#ports = ports;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const log = this.#log;
    this.#log = undefined;
    await log?.[Symbol.asyncDispose]();
  }

  get log(): LogArchiver | undefined {
    return this.#log;
  }

  /** A host directory is on another file system than the archive. */
  get isCloned(): boolean {
    return this.#ports.hasReflinks() && this.assignment.part.directory !== undefined;
  }

  /** A PostgreSQL whose log cannot be archived gets snapshots, like any other database. */
  get isLogged(): boolean {
    const hasLog = (openHistory(this.store.record)?.batches.length ?? 0) > 0;
    return hasLog || (isOnePostgres(this.#servers()) && this.#log?.state.problem === undefined);
  }

  /** Follows the servers that the pods have reported. */
  async update(): Promise<void> {
    const { store } = this;
    const servers = this.#servers();
    const database = servers.some(({ kind }) => kind.role === 'primary') ? 'primary' : 'secondary';
    if (servers.length > 0)
      await store.change((record) => (record.database === database ? record : { ...record, database }));
    if (servers.length > 0 && !isOnePostgres(servers)) {
      await this[Symbol.asyncDispose]();
      await endHistory(store, 'another database server used the volume');
    } else if (servers.length > 0 || store.record.histories.length > 0) this.#log ??= this.#openLog();
  }

  report(): PartArchive {
    const { record } = this.store;
    const { liveUntilMs, problem: logProblem, uploads = [] } = this.#log?.state ?? {};
    const ranges = rangesOf(record, liveUntilMs);
    const isLive = liveUntilMs !== undefined && ranges.at(-1)?.untilMs === liveUntilMs;
    const problem = logProblem ?? (this.isLogged ? undefined : (this.#snapshotObstacle() ?? this.snapshotProblem));
    return {
      content: this.isLogged ? 'log' : (record.database ?? 'files'),
      ...{ ranges, uploads, snapshots: record.snapshots.map(({ takenMs, untilMs }) => ({ takenMs, untilMs })) },
      ...(isLive && { isLive }),
      ...(problem !== undefined && { problem }),
    };
  }

  #snapshotObstacle(): string | undefined {
    const { nodeName } = this.#ports;
    if (this.assignment.part.directory === undefined) return 'only named volumes get periodic snapshots';
    if (this.#ports.hasReflinks()) return undefined;
    return `periodic snapshots need reflinks, which "berth node storage ${nodeName} --loop-file" sets up`;
  }

  #servers(): readonly PartServer[] {
    return serversOn(this.assignment.part, this.#ports.podsIn(this.assignment.namespace));
  }

  async #findServer(): Promise<RunningServer | undefined> {
    const { directory, name } = this.assignment.part;
    const top = directory === undefined ? name : this.#ports.directories.persistentVolume(directory);
    for (const { container: service, path, pod, ...own } of this.#servers()) {
      const running = await this.#ports.serversOf(pod);
      const container = running.find((each) => each.service === service && each.directory === own.directory);
      if (container?.root !== undefined) return { container, root: container.root, source: join(top, path), path };
    }
    return undefined;
  }

  #openLog(): LogArchiver {
    const { namespace, part } = this.assignment;
    const { access, forgetAccess, room } = this.#ports;
    return new LogArchiver(this.store, {
      ...this.#ports,
      subject: `${namespace}/${part.name}`,
      findServer: () => this.#findServer(),
      isCloned: () => this.isCloned,
      makeRoom: (bytes) => {
        const growth = Math.max(0, bytes - sharedBytes(this.store.record));
        return room.makeRoom(growth + (this.isCloned ? 0 : bytes), this.store);
      },
      targets: () => (this.assignment.part.hasBackup ? this.assignment.entry.targets : []),
      access: (target, signal) => access(namespace, target, signal),
      forgetAccess: (target) => forgetAccess(namespace, target),
    });
  }
}
