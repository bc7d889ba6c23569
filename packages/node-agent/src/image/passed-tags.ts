import { readFile } from 'node:fs/promises';
import { recordedName } from '@berth/api';
import { KeyedMutex, messageOf, writeFileAtomically } from '@berth/world';
import type { Log } from '../logging/log.ts';

/** Beyond this, the oldest entry is dropped, and the image of its tag counts as the user's choice. */
const tagsMax = 4_096;

/**
 * By tag, the image that it named when Berth last pulled another one for it, or set it. While the tag names that image,
 * no user has moved it since, so a deploy must not take it for a request.
 */
export class PassedTags {
  readonly #path: string;
  readonly #log: Log;
  readonly #writes = new KeyedMutex();
  readonly #ids: Map<string, string>;

  private constructor(path: string, log: Log, text: string) {
    this.#path = path;
    this.#log = log;
    this.#ids = new Map([...text.matchAll(/^(\S+) (\S+)$/gm)].map(([, tag = '', id = '']) => [tag, id]));
  }

  static async open(path: string, log: Log): Promise<PassedTags> {
    return new PassedTags(path, log, await readFile(path, 'utf8').catch(() => ''));
  }

  /** A tag that a user has moved is forgotten, so that moving it back counts too. */
  async has(tag: string, imageId: string): Promise<boolean> {
    const id = this.#ids.get(recordedName(tag));
    if (id !== undefined && id !== imageId) await this.set(tag, undefined);
    return id === imageId;
  }

  /** Never rejects: a full disk must not fail a pull. */
  async set(tag: string, imageId: string | undefined): Promise<void> {
    this.#ids.delete(recordedName(tag));
    if (imageId !== undefined) this.#ids.set(recordedName(tag), imageId);
    const text = () => [...this.#ids].slice(-tagsMax).map((entry) => `${entry.join(' ')}\n`);
    await this.#writes
      .run('', () => writeFileAtomically(this.#path, text().join('')))
      .catch((error: unknown) =>
        this.#log.warn({ path: this.#path, error: messageOf(error) }, 'cannot save the record of tags'),
      );
  }
}
