import { type ApiObject, type Kind, notFound } from '@berth/api';
import type { Consistency, Revision, Store } from '@berth/store';
import type { World } from '@berth/world';
import type { KindDirectory } from '../kind-directory.ts';
import type { ObjectName } from '../registry.ts';
import { storageKey } from '../stored/resource-key.ts';
import { toApiError } from '../stored/store-failure.ts';
import { Written } from '../stored/written.ts';
import { type CauseChain, causeChain } from './cause-chain.ts';
import { findMoment, type Moment, oldestMoment } from './moment.ts';
import { type PastChanges, type PastChangesRequest, pastChanges } from './past-changes.ts';
import { valueAt } from './past-value.ts';

/** Reads the retained history of the store. Methods reject with an `ApiError`, like those of the registry. */
export interface Past {
  /**
   * Resolves a revision or an RFC 3339 time. Rejects with 410 if it was compacted, and with 400 if it is in the future.
   */
  moment(text: string, fresh: Consistency): Promise<Moment>;
  /** The start of the retained history, but not before `notBefore`; undefined if there are no changes yet. */
  oldest(notBefore?: Revision): Promise<Moment | undefined>;
  read<T extends ApiObject>(kind: Kind<T>, name: ObjectName, at: Revision): Promise<Written<T>>;
  /** The changes of the keys in a range, newest first. */
  changes(request: PastChangesRequest): Promise<PastChanges>;
  /** The cause chain of an object's last change between two revisions; 404 if there is no such change. */
  causes(
    kind: Kind,
    name: ObjectName,
    bounds: Pick<PastChangesRequest, 'after' | 'before' | 'fresh'>,
  ): Promise<CauseChain>;
}

export function openPast(store: Store, world: World, kinds: KindDirectory): Past {
  return {
    moment: (text, fresh) => refusing(() => findMoment(store, text, fresh, world.clock.wallMs())),
    oldest: (notBefore) => refusing(() => oldestMoment(store, notBefore)),
    read: <T extends ApiObject>(kind: Kind<T>, name: ObjectName, at: Revision) =>
      refusing(async () => {
        const found = await valueAt(store, storageKey(kind, name), at);
        if (found === undefined) throw missing(kind, name);
        return new Written<T>(found);
      }),
    changes: (request) => refusing(() => pastChanges(store, request)),
    causes: (kind, name, bounds) =>
      refusing(async () => {
        const search = { ...bounds, from: storageKey(kind, name), limit: 1 };
        let found = await pastChanges(store, search);
        while (found.changes.length === 0 && found.before !== undefined)
          found = await pastChanges(store, { ...search, before: found.before });
        const [last] = found.changes;
        if (last === undefined) throw missing(kind, name);
        return await causeChain(store, kinds, last);
      }),
  };
}

function missing({ group, plural }: Kind, { name }: ObjectName): Error {
  return notFound({ group, resource: plural }, name);
}

async function refusing<R>(run: () => Promise<R>): Promise<R> {
  try {
    return await run();
  } catch (error) {
    throw toApiError(error, 'read');
  }
}
