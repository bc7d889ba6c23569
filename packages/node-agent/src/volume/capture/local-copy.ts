import type { HostCommands } from '../../host/host-commands.ts';
import type { ScriptName } from './capture-scripts.ts';
import { cloneVolume, EarlyClone } from './early-clone.ts';
import { type CopyPlace, runScript, type ScriptResult, type Step } from './script-runs.ts';

const vanishedFiles = 24;

export interface Scan {
  /** Cloned volumes count in neither size. */
  readonly totalBytes: number;
  /** The size of the files that the next pass has to copy. */
  readonly staleBytes: number;
  /** Compared with the scan before the last pass. `recent` means equal, with times that are too young to prove it. */
  readonly state: 'unchanged' | 'recent' | 'changed';
}

/** The copies of several volumes on their own disk. Disposing of it ends its processes, and leaves its files. */
export class LocalCopy implements AsyncDisposable {
  /** `Staging` if any place is copied. */
  readonly method: 'Reflink' | 'Staging';
  readonly hasClones: boolean;
  readonly lacksReflinks: boolean;
  lacksWatcher = false;
  /** Why the last pass has left out files that still exist. */
  failure: string | undefined;
  readonly #commands: Pick<HostCommands, 'startOnHost'>;
  readonly #places: readonly CopyPlace[];
  readonly #cloned: readonly CopyPlace[];
  readonly #early = new Map<CopyPlace, EarlyClone>();

  private constructor(
    commands: Pick<HostCommands, 'startOnHost'>,
    places: readonly CopyPlace[],
    cloned: readonly CopyPlace[],
  ) {
    this.#commands = commands;
    this.#places = places;
    this.#cloned = cloned;
    this.method = cloned.length === places.length ? 'Reflink' : 'Staging';
    this.hasClones = cloned.length > 0;
    this.lacksReflinks = !this.hasClones && places.some(({ host }) => host === undefined);
  }

  /** Clones the volumes if reflinks work for all of them. Host directories are always copied. */
  static async open(
    commands: Pick<HostCommands, 'startOnHost'>,
    places: readonly CopyPlace[],
    signal: AbortSignal,
  ): Promise<LocalCopy> {
    const volumes = places.filter(({ host }) => host === undefined);
    const probes = volumes.map((place) => runScript(commands, 'probe', place, { mode: 'urgent', signal }));
    const canClone = (await Promise.allSettled(probes)).every(({ status }) => status === 'fulfilled');
    return new LocalCopy(commands, places, canClone ? volumes : []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const place of this.#places) await this.#dropEarlyClone(place);
  }

  isCloned(place: CopyPlace): boolean {
    return this.#cloned.includes(place);
  }

  /** Clones the volumes that have too many files for a pause. Their copies are not consistent afterwards. */
  async cloneEarly(step: Step): Promise<void> {
    await all(this.#cloned, async (place) => {
      await this.#dropEarlyClone(place);
      if ((await this.#run('hasManyFiles', place, step)).numbers[0] === 0) return;
      const clone = new EarlyClone((script, ...rest) => runScript(this.#commands, script, place, ...rest), place.name);
      this.#early.set(place, clone);
      await clone.create(step).catch(() => this.#dropEarlyClone(place));
      step.signal.throwIfAborted();
      this.lacksWatcher ||= clone.lacksWatcher;
    });
  }

  /** A clone first writes the file's changed pages, which should not happen in the pause. */
  async sync(step: Step): Promise<void> {
    await all(this.#cloned, async (place) => {
      await this.#run('sync', place, step);
      const clone = this.#early.get(place);
      if (clone === undefined) return;
      await clone.catchUp(step);
      await this.#run('sync', place, step);
    });
  }

  async scan(step: Step): Promise<Scan> {
    const results = await all(this.#places, (place) => this.#run('scan', place, step));
    const staged = results.filter((_, at) => !this.#cloned.includes(this.#places[at] as CopyPlace));
    const sum = (list: readonly ScriptResult[], at: number): number =>
      list.reduce((total, { numbers }) => total + Number(numbers[at]), 0);
    const state = sum(results, 3) !== results.length ? 'changed' : sum(results, 2) === 0 ? 'unchanged' : 'recent';
    return { totalBytes: sum(staged, 0) * 1024, staleBytes: sum(staged, 1) * 1024, state };
  }

  /** Makes the next scan compare with the last one, without a pass. The copy is useless afterwards. */
  async remember(step: Step): Promise<void> {
    await all(this.#places, (place) => this.#run('remember', place, step));
  }

  /** Copies what the last scan has found. */
  async pass(step: Step): Promise<void> {
    const results = await all(this.#places, async (place) => {
      if (step.mode === 'paused' && (await this.#updateEarlyClone(place, step))) return { numbers: [0], errors: '' };
      await this.#dropEarlyClone(place);
      if (!this.#cloned.includes(place)) return await this.#run('stage', place, step);
      const result = await cloneVolume((script) => this.#run(script, place, step), 'clone', step);
      if (step.mode !== 'paused' && result.numbers[0] === 0) await this.#run('markPrepared', place, step);
      return result;
    });
    this.failure = results.find(({ numbers: [code] }) => code !== 0 && code !== vanishedFiles)?.errors;
  }

  /** False if the paused pass has missed a change. The next one compares all files. */
  async confirm(step: Step): Promise<boolean> {
    return (await all([...this.#early.values()], (clone) => clone.confirm(step))).every(Boolean);
  }

  /** With false, the whole volume has to be cloned. */
  async #updateEarlyClone(place: CopyPlace, step: Step): Promise<boolean> {
    const clone = this.#early.get(place);
    return clone !== undefined && (await Promise.allSettled([clone.update(step)]))[0].status === 'fulfilled';
  }

  async #dropEarlyClone(place: CopyPlace): Promise<void> {
    await this.#early.get(place)?.[Symbol.asyncDispose]();
    this.#early.delete(place);
  }

  #run(script: ScriptName, place: CopyPlace, step: Step): Promise<ScriptResult> {
    return runScript(this.#commands, script, place, step);
  }
}

/** Settles only when all work has ended. */
async function all<Item, Result>(items: readonly Item[], work: (item: Item) => Promise<Result>): Promise<Result[]> {
  const runs = items.map(work);
  await Promise.allSettled(runs);
  return await Promise.all(runs);
}
