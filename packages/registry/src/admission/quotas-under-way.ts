import type { ResourceQuota, Stored } from '@berth/api';
import { type Operation, prefixRange } from '@berth/store';
import { nextKey } from '../stored/resource-key.ts';
import type { Companions } from '../write/companions.ts';

/** A quota as it is once the writes are done that are on their way. */
export interface Foreseen {
  readonly quota: Stored<ResourceQuota>;
  /** How often it was written by then. */
  readonly version: number;
}

/** Writes of one server to one namespace that follow one another without waiting for their answers. */
export interface Chain {
  /** Written by each of them and by nobody else: its version tells how many were made. */
  readonly key: string;
  readonly length: number;
  /** By their keys. */
  readonly quotas: ReadonlyMap<string, Foreseen>;
}

const noBytes = new Uint8Array(0);

/**
 * What quotas will have counted when all that was sent is done. So nobody waits for the disks of those before him: each write
 * supposes that those before it were made, and is decided anew if one was not.
 */
export class QuotasUnderWay {
  readonly #chains = new Map<string, Chain>();
  readonly #writes = new Map<string, Set<Promise<void>>>();

  of(namespace: string): Chain | undefined {
    return this.#chains.get(namespace);
  }

  /** Resolves when nothing that counts for quotas of this namespace is on its way. */
  async settled(namespace: string): Promise<void> {
    await Promise.all(this.#writes.get(namespace) ?? []);
  }

  /** Puts a write behind those that it was decided upon. It counts from the moment in which it is sent until it is done. */
  add(namespace: string, ahead: Chain | undefined, changed: Chain['quotas'], companions: Companions): void {
    const { key, length, quotas } = ahead ?? newChain(namespace, companions);
    companions.suppose({ key, target: 'version', is: '=', version: length });
    companions.also({ kind: 'put', key, value: noBytes });
    const chain = { key, length: length + 1, quotas: new Map([...quotas, ...changed]) };
    const { promise, resolve } = Promise.withResolvers<void>();
    const writes = this.#writes.get(namespace) ?? new Set();
    companions.whenSent(() => {
      this.#chains.set(namespace, chain);
      this.#writes.set(namespace, writes.add(promise));
    });
    companions.whenSettled((at) => {
      // What others have built upon a write that was not made comes to nothing, too.
      if (at === undefined || this.#chains.get(namespace) === chain) this.#chains.delete(namespace);
      writes.delete(promise);
      if (writes.size === 0 && this.#writes.get(namespace) === writes) this.#writes.delete(namespace);
      resolve();
    });
  }
}

/** For a quota that goes. */
export function forgetChains(namespace: string): Operation {
  return { kind: 'delete', ...prefixRange(prefixOf(namespace)) };
}

function prefixOf(namespace: string): string {
  return `/berth/quota-chains/${namespace}/`;
}

/** Its first write removes the key of the chain before, in two ranges: a transaction may not put what it deletes. */
function newChain(namespace: string, companions: Companions): Chain {
  const { from, to } = prefixRange(prefixOf(namespace));
  const key = `${from}${companions.integer(2 ** 32)}`;
  companions.also({ kind: 'delete', from, to: key }, { kind: 'delete', from: nextKey(key), to });
  return { key, length: 0, quotas: new Map() };
}
