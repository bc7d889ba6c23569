import { useEffect, useState } from 'react';
import { ApiError, apiRequest, messageOf } from './api-request.ts';

export interface QueryResult<T> {
  /** The last response, which is kept during a refresh. */
  readonly value: T | undefined;
  /** Why the last request failed. */
  readonly problem: string | undefined;
  /** The request was denied. */
  readonly isForbidden?: boolean;
}

interface QueryOptions {
  /** The request is repeated when `of` changes, and every `everyMs`. */
  readonly of?: string | undefined;
  readonly everyMs?: number;
}

/** Fetches a path with GET. No request is sent while the path is undefined. */
export function useApiQuery<T>(path: string | undefined, { everyMs, of }: QueryOptions = {}): QueryResult<T> {
  const [answer, setAnswer] = useState<QueryResult<T> & { readonly path: string | undefined }>({
    path,
    value: undefined,
    problem: undefined,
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
        setAnswer({ path, value, problem: undefined });
      } catch (error) {
        if (signal.aborted) return;
        const problem = messageOf(error);
        const isForbidden = error instanceof ApiError && error.code === 403;
        setAnswer((before) => ({ path, value: before.path === path ? before.value : undefined, problem, isForbidden }));
      }
      if (everyMs !== undefined && !signal.aborted) waiting = setTimeout(() => void look(), everyMs);
    };
    void look();
    return () => {
      cleanup.abort();
      clearTimeout(waiting);
    };
  }, [path, everyMs, of]);
  return answer.path === path ? answer : { value: undefined, problem: undefined };
}
