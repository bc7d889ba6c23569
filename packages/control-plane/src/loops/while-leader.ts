import type { Fence, Store } from '@berth/store';

/**
 * Runs work while this server is the leader: starts it with the fence of each leadership term, and stops it when the
 * term ends. The work of one term stops completely before the next starts. Disposing stops the current work.
 */
export function whileLeader(
  store: Pick<Store, 'onLeadership'>,
  start: (fence: Fence) => AsyncDisposable,
): AsyncDisposable {
  let wanted: Fence | undefined;
  let present: { readonly fence: Fence; readonly work: AsyncDisposable } | undefined;
  let changing: Promise<void> = Promise.resolve();
  let isClosed = false;

  const change = async (): Promise<void> => {
    if (present !== undefined && present.fence.token !== wanted?.token) {
      const { work } = present;
      present = undefined;
      await work[Symbol.asyncDispose]();
    }
    // Leadership may have changed again while the old work was stopping. The next queued change handles that.
    if (present === undefined && wanted !== undefined && !isClosed) present = { fence: wanted, work: start(wanted) };
  };
  const following = store.onLeadership((leadership) => {
    wanted = leadership.kind === 'leader' ? leadership.fence : undefined;
    changing = changing.then(change);
  });
  return {
    async [Symbol.asyncDispose]() {
      isClosed = true;
      wanted = undefined;
      following[Symbol.dispose]();
      changing = changing.then(change);
      await changing;
    },
  };
}
