// The directory in which a node keeps the earlier data of one claim or host directory.
import { hash } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import { listNames, readText, removeIfEmpty, renameEntry } from '../volume/files/agent-files.ts';
import { ignoring } from '../volume/files/open-path.ts';
import { archiveName, type RemovalPorts, removeVolumeData } from '../volume/records/data-removal.ts';
import { directoriesOf, type History, type PartRecord, withoutDirectories } from './part-record.ts';

interface Reader {
  readonly directories: readonly string[];
  readonly stop: AbortController;
  readonly ended: Promise<unknown>;
}

const recordName = 'record.json';

/** Relative to `volumes`. A namespace that is created again has another UID, so it gets nothing of the earlier one. */
export function placeOfPart(namespaceUid: string, part: string): string {
  return join(archiveName, namespaceUid, hash('sha256', part).slice(0, 32));
}

/** A directory counts only while the record lists it, and it is listed only after its files are on disk. */
export class PartStore {
  readonly place: string;
  readonly #ports: RemovalPorts;
  readonly #mutex = new KeyedMutex();
  readonly #readers = new Set<Reader>();
  #record: PartRecord;

  constructor(ports: RemovalPorts, place: string, record: PartRecord) {
    this.#ports = ports;
    this.place = place;
    this.#record = record;
  }

  /** Removes what an earlier agent has not finished. Undefined if the place has no record, or one of a later release. */
  static async load(ports: RemovalPorts, place: string): Promise<PartStore | undefined> {
    const own = ports.directories.own(ports.directories.persistentVolume(place));
    const text = await readText(join(own, recordName));
    const record = text === undefined ? undefined : (JSON.parse(text) as PartRecord);
    if (record !== undefined && record.version !== 1) return undefined;
    const listed = record === undefined ? [] : [recordName, ...directoriesOf(record)];
    for (const name of await listNames(own))
      if (!listed.includes(name)) await removeVolumeData(ports, join(place, name), 'discarded');
    return record && new PartStore(ports, place, record);
  }

  get record(): PartRecord {
    return this.#record;
  }

  hostPath(directory = ''): string {
    return this.#ports.directories.persistentVolume(join(this.place, directory));
  }

  ownPath(directory = ''): string {
    return this.#ports.directories.own(this.hostPath(directory));
  }

  history(id: string): History | undefined {
    return this.#record.histories.find(({ identity }) => identity.id === id);
  }

  /** Only root can enter it. */
  async makeDirectory(directory = ''): Promise<void> {
    await mkdir(this.ownPath(directory), { recursive: true, mode: 0o700 });
  }

  /** No other change, and no removal, happens during `work`. */
  change(work: (record: PartRecord) => PartRecord | Promise<PartRecord>): Promise<void> {
    return this.#mutex.run('', async () => {
      const changed = await work(this.#record);
      if (changed === this.#record) return;
      this.#record = changed;
      await this.#save();
    });
  }

  changeHistory(id: string, work: (history: History) => History | Promise<History>): Promise<void> {
    return this.change(async (record) => {
      const before = this.history(id);
      if (before === undefined) return record;
      return { ...record, histories: record.histories.with(record.histories.indexOf(before), await work(before)) };
    });
  }

  /** A removal of one of the directories stops the work first, so that it never reads half of one. */
  async read<T>(
    directories: readonly string[],
    signal: AbortSignal,
    work: (own: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const stop = new AbortController();
    const ended = work(AbortSignal.any([signal, stop.signal]));
    const reader = { directories, stop, ended };
    this.#readers.add(reader);
    try {
      return await ended;
    } finally {
      this.#readers.delete(reader);
    }
  }

  isRead(directory: string): boolean {
    return this.#readers.values().some(({ directories }) => directories.includes(directory));
  }

  /** It writes the record last, because the disk may be full. */
  async remove(directories: readonly string[]): Promise<void> {
    if (directories.length === 0) return;
    const removed = new Set(directories);
    await this.#mutex.run('', async () => {
      this.#record = withoutDirectories(this.#record, removed);
    });
    const readers = [...this.#readers].filter((each) => each.directories.some((name) => removed.has(name)));
    for (const { stop } of readers) stop.abort(new Error('the node has removed the earlier data for lack of space'));
    await Promise.allSettled(readers.map(({ ended }) => ended));
    for (const directory of directories) await this.discard(directory);
    await this.#mutex.run('', () => this.#save());
  }

  /** For a directory that the record does not list. The rename keeps a stored record from leading to half of it. */
  async discard(directory: string): Promise<void> {
    await renameEntry(this.ownPath(directory), this.ownPath(`ending-${directory}`)).catch(ignoring('ENOENT'));
    await removeVolumeData(this.#ports, join(this.place, `ending-${directory}`), 'discarded');
  }

  /** A conversion of the file system leaves the archive behind, and an interrupted removal leaves its entries. */
  forgetMissing(): Promise<void> {
    return this.change(async (record) => {
      const present = new Set(await listNames(this.ownPath()));
      const missing = new Set(directoriesOf(record)).difference(present);
      return missing.size === 0 ? record : withoutDirectories(record, missing);
    });
  }

  async erase(): Promise<void> {
    await removeVolumeData(this.#ports, this.place, 'discarded');
    await removeIfEmpty(this.ownPath('..'));
  }

  async #save(): Promise<void> {
    await this.makeDirectory();
    await writeFileAtomically(this.ownPath(recordName), JSON.stringify(this.#record));
  }
}
