import { readFile } from 'node:fs/promises';
import { type World, writeFileAtomically } from '@berth/world';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';

/** Records in a file when this node's pods last used each image. Only these images may be garbage-collected. */
export class ImageUse {
  readonly #path: string;
  readonly #world: World;
  readonly #log: Log;
  /** By content id: milliseconds since the Unix epoch. */
  readonly #lastUsedMs: Map<string, number>;
  #saving: Promise<void> = Promise.resolve();

  private constructor(path: string, world: World, log: Log, known: Readonly<Record<string, number>>) {
    this.#path = path;
    this.#world = world;
    this.#log = log;
    this.#lastUsedMs = new Map(Object.entries(known));
  }

  /** A file that is missing or broken means that nothing is known: then nothing is removed either. */
  static async open(path: string, world: World, log: Log): Promise<ImageUse> {
    const text = await readFile(path, 'utf8').catch(() => '{}');
    try {
      return new ImageUse(path, world, log, JSON.parse(text) as Record<string, number>);
    } catch (error) {
      log.warn(
        { error: messageOf(error), path },
        'cannot read the image usage file; previously used images will not be garbage-collected',
      );
      return new ImageUse(path, world, log, {});
    }
  }

  /** Records that a container of this node uses the image now. */
  record(imageId: string): void {
    if (imageId === '') return;
    const isNew = !this.#lastUsedMs.has(imageId);
    this.#lastUsedMs.set(imageId, this.#world.clock.wallMs());
    if (isNew) void this.save();
  }

  forget(imageId: string): void {
    this.#lastUsedMs.delete(imageId);
  }

  /** The images last used before this time, least recently used first. */
  before(wallMs: number): readonly string[] {
    const found = [...this.#lastUsedMs].filter(([, lastUsedMs]) => lastUsedMs <= wallMs);
    return found.sort(([, a], [, b]) => a - b).map(([imageId]) => imageId);
  }

  /** Resolves when the current state is on disk or the write has failed. */
  save(): Promise<void> {
    this.#saving = this.#saving.then(async () => {
      const text = `${JSON.stringify(Object.fromEntries(this.#lastUsedMs))}\n`;
      await writeFileAtomically(this.#path, text);
    });
    this.#saving = this.#saving.catch((error: unknown) => {
      this.#log.warn({ error: messageOf(error) }, 'cannot save the image usage file');
    });
    return this.#saving;
  }
}
