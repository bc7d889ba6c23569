import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { join, relative } from 'node:path';
import { onSharedTick, type Timers } from '@berth/world';
import type { ScriptName } from '../capture/capture-scripts.ts';
import { type CopyPlace, runScript } from '../capture/script-runs.ts';
import { outputOf } from '../file-system/host-script.ts';
import { preparedTreesOf, removeVolumeData } from '../records/data-removal.ts';
import type { VolumeSpace } from '../space/volume-space.ts';
import { type ChangePorts, describeChanges, requireUnchanged } from './move-changes.ts';

/** As `basis_step` of `VolumeRequest`. */
export type BasisStep = 'begin' | 'verify' | 'changes' | 'confirm';

/** A basis that nobody reads for this long is removed, as after a cancelled move. The move then compares all files. */
const idleMinutesMax = 60;
/** XFS, ext4 and btrfs renew the change time at the first write through a memory map after a sync. tmpfs does not. */
const trustedFileSystems = new Set(['58465342', 'ef53', '9123683e']);

export interface MoveBasesOptions extends ChangePorts {
  readonly space: Pick<VolumeSpace, 'dropWhenShort' | 'write'>;
  readonly timers: Timers;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
}

interface Basis {
  readonly id: string;
  readonly place: CopyPlace;
  /** The clone, or without reflinks the volume. */
  readonly path: string;
  /** Aborted before the removal, because a reader would take the missing files for deleted ones. */
  readonly stop: AbortController;
  readers: number;
  idleMinutes: number;
}

/**
 * Keeps the state of each moving volume with which the target compares its copy while the pods run: the inodes and change
 * times of all files, and with reflinks a clone. After the stop, only the changes since that basis are read.
 */
export class MoveBases {
  readonly #options: MoveBasesOptions;
  readonly #bases = new Map<string, Basis>();

  constructor(options: MoveBasesOptions) {
    this.#options = options;
    options.space.dropWhenShort(async () => {
      for (const name of [...this.#bases.keys()]) await this.#drop(name);
    });
    const expiry = onSharedTick(options.timers, 60_000, () => {
      for (const [name, basis] of this.#bases)
        if (basis.readers === 0 && ++basis.idleMinutes > idleMinutesMax) void this.#drop(name).catch(() => undefined);
    });
    addAbortListener(options.signal, () => expiry[Symbol.dispose]());
  }

  /** The directory to send for a step. The signal is aborted if the basis is removed. */
  async open(
    name: string,
    step: string,
  ): Promise<Disposable & Pick<Basis, 'id' | 'path'> & { readonly signal: AbortSignal }> {
    const basis = step === 'begin' ? await this.#begin(name) : this.#bases.get(name);
    if (basis === undefined) throw new Error('the source no longer has the state with which the copy was compared');
    basis.idleMinutes = 0;
    const path = await this.#pathFor(basis, step);
    if (this.#bases.get(name) !== basis) throw new Error('the source needed the space of the earlier state');
    basis.readers += 1;
    const leave = (): void => {
      basis.readers -= 1;
    };
    return { id: basis.id, path, signal: basis.stop.signal, [Symbol.dispose]: leave };
  }

  async #pathFor({ path, place }: Basis, step: string): Promise<string> {
    if (step === 'changes') return await this.#write((signal) => describeChanges(this.#options, place, signal));
    if (step !== 'confirm') return path;
    await requireUnchanged(this.#options, place, this.#options.signal);
    return place.source;
  }

  async #begin(name: string): Promise<Basis> {
    const { commands, directories } = this.#options;
    await this.#drop(name);
    const [id, source] = [randomUUID(), directories.persistentVolume(name)];
    if (!trustedFileSystems.has(await outputOf(commands.startOnHost('stat', ['-f', '-c', '%t', source]), {})))
      throw new Error('the file system of the source may change a file without its change time');
    const place = { name, source, workDirectory: join(directories.persistent, preparedTreesOf(name), id) };
    const path = await this.#write(async (signal) => {
      const run = (script: ScriptName) => runScript(commands, script, place, { mode: 'background', signal });
      const [probe] = await Promise.allSettled([run('probe')]);
      await run('list');
      if (probe.status === 'rejected') return await run('remember').then(() => source);
      for (const script of ['cloneEarly', 'markPrepared'] as const) await run(script);
      return join(place.workDirectory, name);
    }).catch(async (error: unknown) => {
      await this.#remove(place);
      throw error;
    });
    await this.#drop(name);
    const basis = { id, place, path, stop: new AbortController(), readers: 0, idleMinutes: 0 };
    this.#bases.set(name, basis);
    return basis;
  }

  /** Nothing gives way for a basis, and it waits for nothing. */
  #write<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { signal, space } = this.#options;
    return space.write({ title: 'the list of changes', isForCopy: true, isUrgent: true, signal }, (grant) =>
      work(grant.signal),
    );
  }

  async #drop(name: string): Promise<void> {
    const basis = this.#bases.get(name);
    this.#bases.delete(name);
    basis?.stop.abort(new Error('the source has removed the state with which the copy is compared'));
    if (basis !== undefined) await this.#remove(basis.place);
  }

  async #remove({ workDirectory }: CopyPlace): Promise<void> {
    await removeVolumeData(this.#options, relative(this.#options.directories.persistent, workDirectory), 'discarded');
  }
}
