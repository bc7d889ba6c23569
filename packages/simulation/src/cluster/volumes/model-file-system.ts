import { agentParts } from '@berth/node-agent';
import type { SimProcess } from '../machine/host.ts';
import type { Directory, NodeDisk } from './node-disk.ts';
import { copyDelay } from './volume-world.ts';

type VolumePlace = agentParts.VolumePlace;

interface Copy {
  readonly directories: readonly (readonly [string, Directory])[];
  readonly staged: NodeDisk['staged'];
}

const nameOf = (place: VolumePlace): string => ('uuid' in place ? place.uuid : place.kind);

/** The file systems of one machine. `NodeDisk` has the content of the one that was last at `volumes`. */
export class ModelFileSystems {
  readonly #disk: NodeDisk;
  record: agentParts.FileSystemRecord = { current: { kind: 'Directory' } };
  /** Undefined while nothing is at `volumes`. */
  attached: VolumePlace | undefined = this.record.current;
  #live = nameOf(this.record.current);
  atBoot: VolumePlace = this.record.current;
  /** The contents of the others. */
  readonly #copies = new Map<string, Copy>();

  constructor(disk: NodeDisk) {
    this.#disk = disk;
  }

  /** The boot mounts what its unit names. A directory is wherever it was last renamed to. */
  losePower(): void {
    if (this.atBoot.kind !== 'Directory') this.#attach(this.atBoot);
    else if (this.attached?.kind !== 'Directory') this.attached = undefined;
  }

  /** The product's journal on these file systems. Each step takes effect at some point of its call. */
  machineOf(process: SimProcess): agentParts.ConversionMachine & { readonly journal: agentParts.FileSystemJournal } {
    const { clock, random } = process.world;
    const step = async <T>(work: () => T): Promise<T> => {
      const result = await process.later(1 + random.integer(150), work);
      return await process.later(1 + random.integer(150), () => result);
    };
    const places: agentParts.Places = {
      read: () => process.later(1, () => this.record),
      write: (record) => step(() => void Object.assign(this, { record })),
      observe: () => process.later(1, () => this.#observe()),
      create: (place) => step(() => void this.#copies.set(nameOf(place), { directories: [], staged: new Map() })),
      closeCopy: () => step(() => undefined),
      detach: () => step(() => void Object.assign(this, { attached: undefined })),
      attach: (place) => step(() => this.#attach(place)),
      mountAtBoot: (place) => step(() => void Object.assign(this, { atBoot: place })),
      erase: (place) => step(() => this.#erase(place)),
    };
    const journal = new agentParts.FileSystemJournal(places, clock);
    return {
      journal,
      exclusively: (work) => work(journal),
      prepare: async (task) => this.#prepare(task),
      copyTo: (target) => ({
        runningPass: ({ signal }) => this.#pass(process, target, signal),
        stoppedPass: ({ signal }) => this.#pass(process, target, signal),
      }),
      volumeMounts: async () => [...this.#disk.mounts.keys()],
      removalText: () => 'the old data was removed',
    };
  }

  #observe(): agentParts.Observation {
    const { attached } = this;
    const uuid = attached !== undefined && 'uuid' in attached ? attached.uuid : undefined;
    return { isMounted: uuid !== undefined, uuid, hasMarker: attached !== undefined, hasOldDirectory: false };
  }

  #prepare({ action, conversion }: Parameters<agentParts.ConversionMachine['prepare']>[0]) {
    const { current: source, oldData } = this.record;
    if ((action === 'UseDisk') === (oldData !== undefined)) throw new Error(`${action} is not possible now`);
    const figures = { dataBytes: 1, files: 1, neededBytes: 1, freeBytes: 1, downtimeSeconds: 1 };
    const target = oldData?.place ?? ({ kind: 'Disk', uuid: conversion, device: '/dev/sdb' } as const);
    const plan = {
      source: nameOf(source),
      target: nameOf(target),
      ...figures,
      ...(oldData && { oldDataID: oldData.id }),
    };
    return { plan, source, target, neededBytes: 1 };
  }

  /** The copy has what the volumes had when the pass began. */
  async #pass(process: SimProcess, target: VolumePlace, signal: AbortSignal): Promise<void> {
    const { directories, staged } = this.#disk;
    const copy = {
      directories: [...directories].map(([name, each]) => [name, { ...each }] as const),
      staged: new Map(staged),
    };
    await copyDelay(process, signal);
    this.#copies.set(nameOf(target), copy);
  }

  #attach(place: VolumePlace): void {
    const { directories, staged } = this.#disk;
    const copy = this.#copies.get(nameOf(place));
    this.attached = place;
    if (nameOf(place) === this.#live) return;
    this.#copies.set(this.#live, { directories: [...directories], staged: new Map(staged) });
    this.#live = nameOf(place);
    directories.clear();
    staged.clear();
    for (const [name, directory] of copy?.directories ?? []) directories.set(name, directory);
    for (const [name, files] of copy?.staged ?? []) staged.set(name, files);
  }

  #erase(place: VolumePlace): void {
    if (nameOf(place) === this.#live) this.#disk.world.observer.erased(this.#disk.node);
    this.#copies.delete(nameOf(place));
  }
}
