import { useEffect, useState } from 'react';
import { type Known, known, loading } from '../model/known.ts';
import { apiRequest } from './api-request.ts';
import { afterFailure } from './read-failure.ts';

interface QueryOptions {
  /** The request is repeated when `of` changes, and every `everyMs`. */
  readonly of?: string | undefined;
  readonly everyMs?: number;
}

/** Fetches a path with GET. While the path is undefined, no request is sent, and the result is `loading`. */
export function useApiQuery<T>(path: string | undefined, { everyMs, of }: QueryOptions = {}): Known<T> {
  const [answer, setAnswer] = useState<{ readonly path: string | undefined; readonly data: Known<T> }>({
    path,
    data: loading,
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `of` is not sent, but a change of it triggers a refresh.
  useEffect(() => {
    if (path === undefined) return undefined;
    const cleanup = new AbortController();
    const { signal } = cleanup;
    let waiting: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      try {
        const value = await apiRequest<T>(path, { signal });
        setAnswer({ path, data: known(value) });
      } catch (error) {
        if (signal.aborted) return;
        setAnswer((before) => ({ path, data: afterFailure(error, before.path === path ? before.data : undefined) }));
      }
      if (everyMs !== undefined && !signal.aborted) waiting = setTimeout(() => void look(), everyMs);
    };
    void look();
    return () => {
      cleanup.abort();
      clearTimeout(waiting);
    };
  }, [path, everyMs, of]);
  return answer.path === path ? answer.data : loading;
}
