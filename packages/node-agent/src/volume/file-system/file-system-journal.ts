import type { Clock } from '@berth/world';
import {
  type FileSystemRecord,
  isAt,
  isOwn,
  mayErase,
  type Observation,
  type OwnPlace,
  type VolumePlace,
} from './file-system-record.ts';

/** The machine's side of the journal. Every method can be repeated after an interruption. */
export interface Places {
  read(): Promise<FileSystemRecord>;
  /** Durable when it resolves. */
  write(record: FileSystemRecord): Promise<void>;
  observe(): Promise<Observation>;
  /** Formats a new file system with room for this much data, and gives it the marker. */
  create(place: OwnPlace, neededBytes: number): Promise<void>;
  /** Unmounts the target of a copy, if it is mounted. */
  closeCopy(): Promise<void>;
  /** Takes the place away from `volumes`, with its data. */
  detach(place: VolumePlace): Promise<void>;
  attach(place: VolumePlace): Promise<void>;
  mountAtBoot(place: VolumePlace): Promise<void>;
  /** Deletes a directory or a loop file. A disk keeps its data. */
  erase(place: VolumePlace): Promise<void>;
}

/** Changes where the volumes are, in steps that survive a kill or a power loss. One call at a time. */
export class FileSystemJournal {
  readonly #places: Places;
  readonly #clock: Pick<Clock, 'wallMs'>;
  #record: FileSystemRecord | undefined;

  constructor(places: Places, clock: Pick<Clock, 'wallMs'>) {
    this.#places = places;
    this.#clock = clock;
  }

  /** Undefined until it has been read. While a write is not confirmed, it keeps a switch open. */
  get record(): FileSystemRecord | undefined {
    return this.#record;
  }

  /** No pod may use the volumes while this is true, because the switch may still end on either side. */
  get isSwitching(): boolean {
    return this.#record?.conversion?.step === 'switching';
  }

  /** Ends an interrupted switch, and mounts the volumes if the boot has not done so. */
  async recover(): Promise<FileSystemRecord> {
    this.#record ??= await this.#places.read();
    const record = this.#record;
    const { conversion, current } = record;
    if (conversion?.step === 'switching') {
      // The old place stays valid until the new one is attached, and is never valid afterwards.
      const isDone = isAt(conversion.target, await this.#places.observe(), record);
      if (isDone) {
        const oldData = { id: conversion.id, place: current, sinceMs: Math.floor(this.#clock.wallMs()) };
        await this.#places.mountAtBoot(conversion.target);
        return await this.#write({ current: conversion.target, oldData });
      }
      await this.#replace(conversion.target, current, record);
      return await this.#write({ ...record, conversion: { ...conversion, step: 'copying' } });
    }
    if (!isOwn(current)) return record;
    const { hasMarker, isMounted } = await this.#places.observe();
    // With the marker, an administrator has chosen to continue without the file system.
    if (!isMounted && !hasMarker) await this.#places.attach(current);
    return record;
  }

  /** Creates the target beside `source`, unless it is the old data. Call `abandon` first. */
  async begin(id: string, source: VolumePlace, target: VolumePlace, neededBytes: number): Promise<void> {
    const record = { ...(await this.recover()), current: source };
    if (record.oldData === undefined && isOwn(target)) {
      await this.#write({ ...record, conversion: { id, target, step: 'creating' } });
      await this.#places.create(target, neededBytes);
    }
    await this.#write({ ...record, conversion: { id, target, step: 'copying' } });
  }

  /** Call when the target is verified and nothing uses the volumes. If it rejects, they are back or `isSwitching` is true. */
  async switchOver(): Promise<void> {
    const before = await this.recover();
    const { conversion, current } = before;
    if (conversion?.step !== 'copying') throw new Error('no copy of the volumes is ready');
    if (!isAt(current, await this.#places.observe(), before)) throw new Error('the volumes are no longer mounted');
    await this.#places.closeCopy();
    const record = { ...before, conversion: { ...conversion, step: 'switching' as const } };
    // A write that fails may still have reached the disk.
    this.#record = record;
    try {
      await this.#places.write(record);
      await this.#replace(current, conversion.target, record);
    } finally {
      await this.recover();
    }
  }

  /** Gives up the conversion, and deletes the loop file that it has created. */
  async abandon(): Promise<void> {
    const record = await this.recover();
    const { conversion, oldData } = record;
    if (conversion === undefined) return;
    const { target } = conversion;
    await this.#places.closeCopy();
    if (oldData === undefined) await this.#erase(target, record);
    const abandonedDisk = oldData === undefined && target.kind === 'Disk' ? target.uuid : record.abandonedDisk;
    await this.#write({ ...record, conversion: undefined, abandonedDisk });
  }

  /** Resolves with the place, or with undefined if this conversion has left no old data. */
  async removeOldData(id: string): Promise<VolumePlace | undefined> {
    await this.abandon();
    const record = await this.recover();
    const { oldData } = record;
    if (oldData?.id !== id) return undefined;
    await this.#erase(oldData.place, record);
    await this.#write({ ...record, oldData: undefined });
    return oldData.place;
  }

  /** The only caller of `erase`. */
  async #erase(place: VolumePlace, record: FileSystemRecord): Promise<void> {
    if (!mayErase(place, await this.#places.observe(), record))
      throw new Error('it may be the only copy, because the volumes are not mounted');
    await this.#places.erase(place);
  }

  /** The boot is changed in between, so that it never mounts a file system over a directory with data. */
  async #replace(from: VolumePlace, to: VolumePlace, record: FileSystemRecord): Promise<void> {
    const isThere = async () => isAt(to, await this.#places.observe(), record);
    const wasThere = await isThere();
    if (!wasThere) await this.#places.detach(from);
    await this.#places.mountAtBoot(to);
    if (!wasThere) await this.#places.attach(to);
    if (!(await isThere())) throw new Error('the file system that was mounted is not that of the volumes');
  }

  async #write(record: FileSystemRecord): Promise<FileSystemRecord> {
    await this.#places.write(record);
    this.#record = record;
    return record;
  }
}
