import type { ResourceQuota, Stored } from '@berth/api';
import { type Operation, prefixRange } from '@berth/store';
import { nextKey } from '../stored/resource-key.ts';
import type { AdditionalOperations } from '../transaction/additional-operations.ts';

/** The expected state of a quota once all pending writes have been committed. */
export interface ExpectedQuota {
  readonly quota: Stored<ResourceQuota>;
  /** The store's version of the quota's key at that point. */
  readonly version: number;
}

/** Pipelined writes of one server to one namespace: each is sent without waiting for the previous one. */
export interface Chain {
  /** Only the writes of this chain put this key, so its version counts how many were committed. */
  readonly key: string;
  readonly length: number;
  /** By storage key. */
  readonly quotas: ReadonlyMap<string, ExpectedQuota>;
}

const noBytes = new Uint8Array(0);

/**
 * Tracks the quota usage of writes that were sent but are not committed yet, so that a write need not wait for earlier
 * ones to reach disk. Each write is conditional on the earlier ones, and is retried if one of them failed.
 */
export class PendingQuotaUsage {
  readonly #chains = new Map<string, Chain>();
  readonly #writes = new Map<string, Set<Promise<void>>>();

  of(namespace: string): Chain | undefined {
    return this.#chains.get(namespace);
  }

  /** Resolves when no write that counts against this namespace's quotas is pending. */
  async settled(namespace: string): Promise<void> {
    await Promise.all(this.#writes.get(namespace) ?? []);
  }

  /** Appends a write to the chain on which it was admitted. It is counted from when it is sent until it settles. */
  add(
    namespace: string,
    ahead: Chain | undefined,
    changed: Chain['quotas'],
    additionalOps: AdditionalOperations,
  ): void {
    const { key, length, quotas } = ahead ?? newChain(namespace, additionalOps);
    additionalOps.addCondition({ key, target: 'version', is: '=', version: length });
    additionalOps.addOperations({ kind: 'put', key, value: noBytes });
    const chain = { key, length: length + 1, quotas: new Map([...quotas, ...changed]) };
    const { promise, resolve } = Promise.withResolvers<void>();
    const writes = this.#writes.get(namespace) ?? new Set();
    additionalOps.whenSent(() => {
      this.#chains.set(namespace, chain);
      this.#writes.set(namespace, writes.add(promise));
    });
    additionalOps.whenSettled((at) => {
      // If this write failed, the writes that depend on it fail too.
      if (at === undefined || this.#chains.get(namespace) === chain) this.#chains.delete(namespace);
      writes.delete(promise);
      if (writes.size === 0 && this.#writes.get(namespace) === writes) this.#writes.delete(namespace);
      resolve();
    });
  }
}

/** Deletes the chain keys of a namespace. Used when a quota is deleted. */
export function forgetChains(namespace: string): Operation {
  return { kind: 'delete', ...prefixRange(prefixOf(namespace)) };
}

function prefixOf(namespace: string): string {
  return `/berth/quota-chains/${namespace}/`;
}

/**
 * The first write of a chain deletes the previous chain's key. It uses two ranges, because a transaction may not put a
 * key that it deletes.
 */
function newChain(namespace: string, additionalOps: AdditionalOperations): Chain {
  const { from, to } = prefixRange(prefixOf(namespace));
  const key = `${from}${additionalOps.integer(2 ** 32)}`;
  additionalOps.addOperations({ kind: 'delete', from, to: key }, { kind: 'delete', from: nextKey(key), to });
  return { key, length: 0, quotas: new Map() };
}
