// Keeps the archives of all parts within the space that nothing else needs.
import { KeyedMutex } from '@berth/world';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { byRemovalOrder, type Removable, removableIn, spareBytes } from './archive-retention.ts';
import type { PartStore } from './part-store.ts';

export class ArchiveSpace {
  readonly #space: Pick<VolumeSpace, 'measure'>;
  readonly #stores: () => readonly PartStore[];
  readonly #sync: () => Promise<unknown>;
  readonly #mutex = new KeyedMutex();

  /** After `sync`, the free space includes the files that were removed before. */
  constructor(space: Pick<VolumeSpace, 'measure'>, stores: () => readonly PartStore[], sync: () => Promise<unknown>) {
    this.#space = space;
    this.#stores = stores;
    this.#sync = sync;
  }

  /** For work that needs the space, in the order in which it may go. */
  reclaimable(): readonly { readonly path: string; remove(): Promise<void> }[] {
    return this.#removable()
      .filter(({ directory, store }) => !store.isRead(directory))
      .map(({ directory, store }) => ({ path: store.hostPath(directory), remove: () => store.remove([directory]) }));
  }

  /** Gives back what the archive must not keep. Only the log that is being written stays. */
  async thin(): Promise<void> {
    await this.#free(0, ({ rank }) => rank !== 'current');
  }

  /** Removes older data for newer. Resolves with the bytes that are still missing. */
  makeRoom(bytes: number, store?: PartStore): Promise<number> {
    return this.#free(bytes, (each) => each.rank === 'older' && (store ?? each.store) === each.store);
  }

  #removable(): readonly (Removable & { readonly store: PartStore })[] {
    const all = this.#stores().flatMap((store) => removableIn(store.record).map((each) => ({ ...each, store })));
    return all.toSorted(byRemovalOrder);
  }

  #free(bytes: number, mayGo: (each: Removable & { readonly store: PartStore }) => boolean): Promise<number> {
    return this.#mutex.run('', async () => {
      for (;;) {
        const records = this.#stores().map(({ record }) => record);
        const missingBytes = bytes - spareBytes(await this.#space.measure(), records);
        const next = missingBytes > 0 ? this.#removable().find(mayGo) : undefined;
        if (next === undefined) return Math.max(0, missingBytes);
        await next.store.remove([next.directory]);
        await this.#sync();
      }
    });
  }
}
