import { resources } from '@berth/api';
import { trialReport } from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';

type Cache = Pick<ObjectCache, 'of' | 'onChange'>;

const { healthReports } = resources;

/** Starts work, and starts it again without `isTrial` when a trial restore is released. No trial begins later. */
export function acrossTrial(
  cache: Cache,
  start: (state: { readonly isTrial: boolean }) => AsyncDisposable,
): AsyncDisposable {
  const isTrial = () => cache.of(healthReports).get(`${trialReport.namespace}/${trialReport.name}`) !== undefined;
  if (!isTrial()) return start({ isTrial: false });
  const held = start({ isTrial: true });
  let released: Promise<AsyncDisposable> | undefined;
  const release = async (): Promise<AsyncDisposable> => {
    await held[Symbol.asyncDispose]();
    return start({ isTrial: false });
  };
  const following = cache.onChange(
    () => {
      if (!isTrial()) released ??= release();
    },
    { resources: [healthReports.resource] },
  );
  return {
    async [Symbol.asyncDispose]() {
      following[Symbol.dispose]();
      await ((await released) ?? held)[Symbol.asyncDispose]();
    },
  };
}

/** For work that has an effect outside the cluster. */
export function afterTrial(cache: Cache, start: () => AsyncDisposable): AsyncDisposable {
  return acrossTrial(cache, ({ isTrial }) => (isTrial ? new AsyncDisposableStack() : start()));
}
