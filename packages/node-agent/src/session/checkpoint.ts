import { mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { unfinishedSuffix, writeFileAtomically } from '@berth/world';

export type CheckpointKind =
  'pods' | 'config' | 'node' | 'network' | 'differences' | 'sections' | 'changes' | 'bases' | 'offline';

/** The methods of a checkpoint, for one that is not kept in files. */
export type CheckpointStore = Pick<Checkpoint, keyof Checkpoint>;

export interface CheckpointEntry {
  readonly key: string;
  readonly bytes: Uint8Array;
}

export interface StoredEntry extends CheckpointEntry {
  readonly kind: CheckpointKind;
}

export async function loadEntries(
  checkpoint: Pick<CheckpointStore, 'load'>,
  kinds: readonly CheckpointKind[],
): Promise<readonly StoredEntry[]> {
  const loading = kinds.map(async (kind) => (await checkpoint.load(kind)).map((entry) => ({ ...entry, kind })));
  return (await Promise.all(loading)).flat();
}

/**
 * The last state received from the servers, for an agent that starts while none is reachable. It is stored on tmpfs
 * because it contains Secrets, so a reboot clears it along with the containers that it describes.
 */
export class Checkpoint {
  readonly #directory: string;
  /** Serializes the writes of each entry. */
  readonly #writing = new Map<string, Promise<void>>();

  constructor(runtimeDir: string) {
    this.#directory = join(runtimeDir, 'assigned');
  }

  /** Best effort. A failed write only affects an agent that starts offline. */
  put(kind: CheckpointKind, key: string, bytes: Uint8Array): void {
    const path = this.#path(kind, key);
    this.#enqueue(this.#queueOf(kind, key), async () => {
      await mkdir(join(this.#directory, kind), { recursive: true, mode: 0o700 });
      await writeFileAtomically(path, bytes);
    });
  }

  delete(kind: CheckpointKind, key: string): void {
    const path = this.#path(kind, key);
    this.#enqueue(this.#queueOf(kind, key), () => rm(path, { force: true }));
  }

  async load(kind: CheckpointKind): Promise<readonly CheckpointEntry[]> {
    const directory = join(this.#directory, kind);
    const names = await readdir(directory).catch(() => []);
    const entries = names
      .filter((name) => !name.endsWith(unfinishedSuffix))
      .map(async (name): Promise<CheckpointEntry | undefined> => {
        const bytes = await readFile(join(directory, name)).catch(() => undefined);
        return bytes === undefined ? undefined : { key: decodeURIComponent(name), bytes };
      });
    return (await Promise.all(entries)).filter((entry) => entry !== undefined);
  }

  /** Removes all entries whose key is not in `keys`. */
  async retainOnly(kind: CheckpointKind, keys: ReadonlySet<string>): Promise<void> {
    const names = await readdir(join(this.#directory, kind)).catch(() => []);
    for (const name of names.filter((each) => !keys.has(decodeURIComponent(each)))) {
      const path = join(this.#directory, kind, name);
      // A temporary file is a leftover only once the pending writes of its entry are done.
      const entry = path.endsWith(unfinishedSuffix) ? path.slice(0, -unfinishedSuffix.length) : path;
      this.#enqueue(entry, () => rm(path, { force: true }));
    }
  }

  /** Resolves when all queued writes are done. */
  async idle(): Promise<void> {
    while (this.#writing.size > 0) await Promise.all(this.#writing.values());
  }

  #path(kind: CheckpointKind, key: string): string {
    const name = encodeURIComponent(key);
    // An entry's name must not look like the temporary file of another.
    return join(this.#directory, kind, name.endsWith(unfinishedSuffix) ? name.replaceAll('.', '%2E') : name);
  }

  /** The differences must neither be deleted nor replaced before the section that contains them is written. */
  #queueOf(kind: CheckpointKind, key: string): string {
    if (kind === 'changes' || kind === 'bases') return this.#path('sections', key);
    return this.#path(kind === 'differences' ? 'network' : kind, key);
  }

  #enqueue(path: string, write: () => Promise<void>): void {
    const before = this.#writing.get(path) ?? Promise.resolve();
    const now = before.then(write).catch(() => undefined);
    this.#writing.set(path, now);
    void now.then(() => {
      if (this.#writing.get(path) === now) this.#writing.delete(path);
    });
  }
}
