import { addAbortListener } from 'node:events';
import { basename, dirname, join } from 'node:path';
import { messageOf, onSharedTick, type World } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import type { Log } from '../../logging/log.ts';
import type { VolumeGate } from '../file-system/volume-gate.ts';
import { makeDirectory, renameEntry } from '../files/agent-files.ts';
import { OpenPath } from '../files/open-path.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { preparedTreesOf } from '../records/data-removal.ts';
import { readRecord } from '../records/directory-records.ts';
import { isData } from '../records/directory-rules.ts';
import type { VolumeSpace } from '../space/volume-space.ts';
import type { ScriptName } from './capture-scripts.ts';
import { type CopyPlace, runScript } from './script-runs.ts';

/** Data that was skipped as unchanged for this long is read again. */
export const fullCheckMs: number = 7 * 86_400_000;
/** A file that changes or is deleted stays in a prepared tree for about this long. */
const sweepMs = 10 * 60_000;
/** A copy of a stack clones its volumes right after it has got them. Their lists are removed after this time. */
const heirMs = 3_600_000;

export interface PreparedTreesOptions {
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly space: Pick<VolumeSpace, 'dropWhenShort' | 'write'>;
  readonly gate: Pick<VolumeGate, 'use'>;
  /** Removes a directory below `.captures`, given as a path on the host. */
  remove(path: string): Promise<void>;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Pick<Log, 'warn'>;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
}

export interface TreeUse {
  /** Backups keep a tree to themselves, because restic recognizes unchanged files by their inodes. */
  readonly purpose: 'backup' | 'copy';
  readonly isForCopy: boolean;
}

/** The work directory of a capture, or of a clone that was made in advance. */
interface Tree {
  readonly place: CopyPlace;
  readonly purpose: TreeUse['purpose'];
  /** Of the volume's directory. */
  readonly identity: string | undefined;
  /** When all its files were last cloned. */
  readonly builtMs: number;
  readonly stop: AbortController;
  /** Present while a script works on it. It never rejects. */
  work?: Promise<void> | undefined;
}

/** A capture that was kept for a copy of a stack. `place` has its lists, and names its origin. */
interface Heir {
  readonly place: CopyPlace;
  readonly keptMs: number;
}

/**
 * Keeps clones of the unchanged files of volumes, from which the next captures start. They are only a cache: a capture
 * compares every file with the tree's list, and clones all files if it has no tree or cannot update it.
 */
export class PreparedTrees {
  readonly #options: PreparedTreesOptions;
  readonly #trees = new Set<Tree>();
  /** By the identity of their directories, which a rename keeps. */
  readonly #heirs = new Map<string, Heir>();
  readonly #lentBuiltMs = new WeakMap<CopyPlace, number>();
  /** The volumes of which a stack was copied. Such a copy needs two trees. */
  readonly #origins = new Set<string>();
  readonly #background = new Set<Promise<void>>();
  #sweeping: Promise<void> | undefined;
  #count = 0;

  constructor(options: PreparedTreesOptions) {
    this.#options = options;
    options.space.dropWhenShort(() => this.#dropAll());
    const sweeps = onSharedTick(options.world.timers, sweepMs, () => {
      this.#sweeping ??= this.#track(this.sweep()).finally(() => {
        this.#sweeping = undefined;
      });
    });
    addAbortListener(options.signal, () => sweeps[Symbol.dispose]());
  }

  /** Resolves when no tree is being prepared or removed. */
  async settled(): Promise<void> {
    while (this.#background.size > 0) await Promise.all(this.#background);
  }

  /** Moves a tree to the missing work directory, if there is one. It waits for a tree that is being prepared. */
  async lend(place: CopyPlace, { purpose }: TreeUse, signal: AbortSignal): Promise<void> {
    const own = await this.#takeTree(place.name, purpose, signal);
    const heir = own || purpose === 'backup' ? undefined : await this.#heirAt(place.source);
    const tree = own ?? (heir && (await this.#takeTree(heir.place.name, purpose, signal)));
    if (tree === undefined) return;
    try {
      await this.#move(tree.place, place);
      this.#lentBuiltMs.set(place, tree.builtMs);
      if (heir === undefined) return;
      const input = `${heir.place.name} prepared/${heir.place.name}/${basename(heir.place.workDirectory)}\n`;
      await runScript(this.#options.commands, 'inherit', place, { mode: 'background', signal }, { input });
    } catch {
      this.#lentBuiltMs.delete(place);
      for (const { workDirectory } of [place, tree.place]) await this.#options.remove(workDirectory);
    } finally {
      if (heir !== undefined) void this.#track(this.#replenish(heir.place));
    }
  }

  /** For a consistent clone. When the result is disposed of, the next tree is made of what is left of the capture. */
  async follow(place: CopyPlace, use: TreeUse): Promise<AsyncDisposable> {
    const clone = join(place.workDirectory, place.name);
    const [identity, cloneIdentity] = [await this.#identityOf(place.source), await this.#identityOf(clone)];
    const { purpose } = use;
    const giveBack = async (): Promise<void> => {
      if (this.#options.signal.aborted || !(await this.#isInUse(place, identity))) return;
      if (purpose === 'copy' && !(await this.#hasManyFiles(place))) return;
      if ((await this.#identityOf(clone)) === undefined) return await this.#afterKept(place, use, cloneIdentity);
      if (this.#treesOf(place.name, purpose).length >= (purpose === 'backup' ? 1 : this.#sparesOf(place) + 1)) return;
      const tree = this.#newTree(place, purpose, identity, this.#lentBuiltMs.get(place));
      await this.#move(place, tree.place);
      void this.#prepare(tree, ['trim']);
    };
    return { [Symbol.asyncDispose]: () => this.#track(giveBack()) };
  }

  /** Removes changed and deleted files from the trees, and the trees that are old or whose volume is gone. */
  async sweep(): Promise<void> {
    const { remove, world } = this.#options;
    for (const [identity, { keptMs, place }] of [...this.#heirs])
      if (world.clock.monotonicMs() - keptMs >= heirMs && this.#heirs.delete(identity))
        await remove(place.workDirectory);
    for (const tree of [...this.#trees]) {
      const isInUse = await this.#isInUse(tree.place, tree.identity);
      if (!this.#trees.has(tree) || tree.work !== undefined) continue;
      if (isInUse && !this.#isOld(tree)) {
        await this.#prepare(tree, ['trim']);
        continue;
      }
      await this.#drop(tree);
      if (!isInUse) this.#origins.delete(tree.place.name);
      else if (tree.purpose === 'copy') await this.#replenish(tree.place);
    }
  }

  async #afterKept(place: CopyPlace, { isForCopy }: TreeUse, cloneIdentity: string | undefined): Promise<void> {
    if (isForCopy && (await this.#heirAt(place.source)) !== undefined) return;
    if (isForCopy && cloneIdentity !== undefined) {
      const heir = { place: this.#newPlace(place), keptMs: this.#options.world.clock.monotonicMs() };
      await this.#move(place, heir.place);
      this.#heirs.set(cloneIdentity, heir);
      this.#origins.add(place.name);
    }
    await this.#replenish(place);
  }

  /** Resolves once a tree is being prepared. The missing ones follow it one at a time, unless it fails. */
  async #replenish(place: CopyPlace): Promise<void> {
    const identity = await this.#identityOf(place.source);
    const trees = this.#treesOf(place.name, 'copy');
    if (identity === undefined || trees.length >= this.#sparesOf(place) || this.#options.signal.aborted) return;
    const busy = trees.find(({ work }) => work !== undefined);
    const prepared =
      busy?.work?.then(() => busy.work === undefined) ??
      this.#prepare(this.#newTree(place, 'copy', identity), ['list', 'cloneEarly', 'trim']);
    void this.#track(prepared.then((hasWorked) => (hasWorked ? this.#replenish(place) : undefined)));
  }

  /** Resolves with false if the tree was dropped. */
  async #prepare(tree: Tree, scripts: readonly ScriptName[]): Promise<boolean> {
    const { commands, gate, remove, space } = this.#options;
    const signal = AbortSignal.any([this.#options.signal, tree.stop.signal]);
    // As urgent work, it makes nothing else give way, and does not wait for the removal of the trees.
    const request = { title: 'the prepared tree', isForCopy: true, isUrgent: true, signal };
    let hasWorked = false;
    const work = () =>
      space.write(request, async (grant) => {
        for (const script of scripts)
          await runScript(commands, script, tree.place, { mode: 'background', signal: grant.signal });
      });
    this.#trees.add(tree);
    tree.work = this.#track(
      gate.use(work).then(
        () => {
          [hasWorked, tree.work] = [true, undefined];
        },
        async (error: unknown) => {
          this.#trees.delete(tree);
          await remove(tree.place.workDirectory);
          if (!signal.aborted && (await this.#isInUse(tree.place, tree.identity))) throw error;
        },
      ),
    );
    await tree.work;
    return hasWorked;
  }

  async #takeTree(name: string, purpose: Tree['purpose'], signal: AbortSignal): Promise<Tree | undefined> {
    const aborted = Promise.withResolvers<unknown>();
    using _listener = addAbortListener(signal, aborted.resolve);
    for (;;) {
      signal.throwIfAborted();
      const trees = this.#treesOf(name, purpose).filter((tree) => !this.#isOld(tree));
      const ready = trees.find(({ work }) => work === undefined);
      if (ready !== undefined) this.#trees.delete(ready);
      if (ready !== undefined || trees.length === 0) return ready;
      await Promise.race([aborted.promise, ...trees.map(({ work }) => work)]);
    }
  }

  #dropAll(): Promise<void> {
    return this.#track(Promise.all([...this.#trees].map((tree) => this.#drop(tree))));
  }

  async #drop(tree: Tree): Promise<void> {
    this.#trees.delete(tree);
    tree.stop.abort();
    await (tree.work ?? this.#options.remove(tree.place.workDirectory));
  }

  /** False if the directory was replaced, or is only kept after a restore, a failover or a deletion. */
  async #isInUse({ name, source }: CopyPlace, identity: string | undefined): Promise<boolean> {
    const record = await readRecord(this.#options.directories, name);
    const isUsed = isData(record) && record.state === 'used' && record.replacedMs === undefined;
    return isUsed && !name.startsWith('.') && identity === (await this.#identityOf(source));
  }

  async #hasManyFiles(place: CopyPlace): Promise<boolean> {
    const { commands, signal } = this.#options;
    return (await runScript(commands, 'hasManyFiles', place, { mode: 'urgent', signal })).numbers[0] === 1;
  }

  #isOld({ builtMs }: Tree): boolean {
    return this.#options.world.clock.monotonicMs() - builtMs >= fullCheckMs;
  }

  #treesOf(name: string, purpose: Tree['purpose']): readonly Tree[] {
    return [...this.#trees].filter((tree) => tree.place.name === name && tree.purpose === purpose);
  }

  #sparesOf({ name }: CopyPlace): number {
    return this.#origins.has(name) ? 2 : 1;
  }

  async #heirAt(path: string): Promise<Heir | undefined> {
    return this.#heirs.get((await this.#identityOf(path)) ?? '');
  }

  /** Undefined if the directory is missing. */
  async #identityOf(path: string): Promise<string | undefined> {
    await using directory = await OpenPath.trusted(this.#options.directories.own(path)).catch(() => undefined);
    const stats = await directory?.stat();
    return stats && `${stats.dev} ${stats.ino} ${stats.birthtimeMs}`;
  }

  #newTree(place: CopyPlace, purpose: Tree['purpose'], identity: string | undefined, builtMs?: number): Tree {
    builtMs ??= this.#options.world.clock.monotonicMs();
    return { place: this.#newPlace(place), purpose, identity, builtMs, stop: new AbortController() };
  }

  #newPlace({ name, source }: CopyPlace): CopyPlace {
    this.#count += 1;
    const workDirectory = join(this.#options.directories.persistent, preparedTreesOf(name), String(this.#count));
    return { name, source, workDirectory };
  }

  async #move(from: CopyPlace, to: CopyPlace): Promise<void> {
    const { directories } = this.#options;
    await makeDirectory(directories.own(dirname(to.workDirectory)), 0o700);
    await renameEntry(directories.own(from.workDirectory), directories.own(to.workDirectory));
  }

  #track(work: Promise<unknown>): Promise<void> {
    const tracked: Promise<void> = work
      .then(
        () => undefined,
        (error: unknown) => this.#options.log.warn({ error: messageOf(error) }, 'cannot prepare the next capture'),
      )
      .finally(() => this.#background.delete(tracked));
    this.#background.add(tracked);
    return tracked;
  }
}
