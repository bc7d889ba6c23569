import type { EndedRunList, Pod } from '@berth/api';
import { useEffect, useMemo, useState } from 'react';
import { apiRequest, messageOf } from './api-request.ts';

/** Each log needs a WebSocket. `berth logs` shows the older ones. */
const runsMax = 50;
/** Every node is asked, so the changes of a rollout share a request. */
const settleMs = 1_000;

type EndedRuns = EndedRunList & { readonly failure?: string };
const none: EndedRuns = { items: [], omitted: 0, unreachable: [] };

/** The container runs of a workload's pods that are gone. `owner` is `Kind/name`; without it, there are none. */
export function useEndedRuns(namespace: string, owner: string | undefined, pods: readonly Pod[]): EndedRuns {
  const [list, setList] = useState(none);
  const uids = pods
    .map(({ metadata }) => metadata.uid)
    .sort()
    .join();
  // biome-ignore lint/correctness/useExhaustiveDependencies: the list changes when a pod is deleted.
  useEffect(() => {
    if (owner === undefined) return;
    let isCurrent = true;
    const path = `/berth/v1/logs/${namespace}?${new URLSearchParams({ owner, limit: String(runsMax) })}`;
    const load = async (): Promise<void> => {
      const found = await apiRequest<EndedRunList>(path).catch((error) => ({ ...none, failure: messageOf(error) }));
      if (isCurrent) setList(found);
    };
    const timer = setTimeout(() => void load(), settleMs);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [namespace, owner, uids]);
  return useMemo(() => ({ ...list, items: list.items.filter(({ podUid }) => !uids.includes(podUid)) }), [list, uids]);
}
