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

/** What was, as far back as the store keeps it. Rejects with an `ApiError`, like the registry. */
export interface Past {
  /** See `findMoment`. */
  moment(text: string, fresh: Consistency): Promise<Moment>;
  /** Where the kept history begins, at `notBefore` at the earliest; undefined while nothing has happened. */
  oldest(notBefore?: Revision): Promise<Moment | undefined>;
  read<T extends ApiObject>(kind: Kind<T>, name: ObjectName, at: Revision): Promise<Written<T>>;
  /** What happened to the keys of a range, newest first. */
  changes(request: PastChangesRequest): Promise<PastChanges>;
  /** What the last change of an object between two revisions followed from; 404 when nothing is known of it. */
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
