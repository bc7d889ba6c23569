import { readFile } from 'node:fs/promises';
import { KeyedMutex, messageOf, writeFileAtomically } from '@berth/world';
import type { Log } from '../logging/log.ts';

/** Beyond this, the image that was pulled longest ago counts as one that came from no registry. */
const imagesMax = 4_096;

/** The IDs of the images that this node has pulled. The containerd image store does not tell them from built or loaded ones. */
export class PulledImages {
  readonly #path: string;
  readonly #log: Log;
  readonly #writes = new KeyedMutex();
  /** Oldest first. */
  #ids: ReadonlySet<string>;

  private constructor(path: string, log: Log, ids: readonly string[]) {
    this.#path = path;
    this.#log = log;
    this.#ids = new Set(ids);
  }

  /** The file has one ID on each line. */
  static async open(path: string, log: Log): Promise<PulledImages> {
    const text = await readFile(path, 'utf8').catch(() => '');
    return new PulledImages(path, log, text.match(/\S+/g) ?? []);
  }

  has(imageId: string): boolean {
    return this.#ids.has(imageId);
  }

  /** Never rejects: a full disk must not fail a pull. */
  async add(imageId: string | undefined): Promise<void> {
    if (imageId === undefined || this.has(imageId)) return;
    this.#ids = new Set([...this.#ids, imageId].slice(-imagesMax));
    await this.#writes
      .run('', () => writeFileAtomically(this.#path, `${[...this.#ids].join('\n')}\n`))
      .catch((error: unknown) =>
        this.#log.warn({ path: this.#path, error: messageOf(error) }, 'cannot save the record of pulled images'),
      );
  }
}
