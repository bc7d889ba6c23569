import { useEffect, useRef, useState } from 'react';
import { afterFailure } from '../cluster/read-failure.ts';
import { pause } from '../cluster/use-task.ts';
import { type Known, known, loading } from '../model/known.ts';

interface Refresh {
  /** A change of it asks for another read. */
  readonly of?: string;
  readonly everyMs: number;
}

/** The changes of a rollout within this time share one read. */
const gapMs = 500;

/**
 * Keeps the result of `read` up to date, for what the page reads with the functions of the command. A change never
 * aborts a read, so that it ends also during a rollout. Nothing is read while `key` is undefined.
 */
export function useReading<T>(
  key: string | undefined,
  { everyMs, of }: Refresh,
  read: (signal: AbortSignal) => Promise<T>,
): Known<T> {
  const [result, setResult] = useState<{ readonly key: string; readonly data: Known<T> }>();
  const latest = useRef(read);
  latest.current = read;
  const wake = useRef<() => void>(undefined);
  // This effect comes first, so that a new key is not read twice.
  // biome-ignore lint/correctness/useExhaustiveDependencies: only the change of `of` matters.
  useEffect(() => wake.current?.(), [of]);
  useEffect(() => {
    if (key === undefined) return undefined;
    const cleanup = new AbortController();
    const { signal } = cleanup;
    const follow = async (): Promise<void> => {
      while (!signal.aborted) {
        const change = Promise.withResolvers<void>();
        wake.current = change.resolve;
        const data = await latest.current(signal).then(known<T>, afterFailure<T>);
        if (signal.aborted) return;
        setResult({ key, data });
        await Promise.all([pause(gapMs), Promise.race([change.promise, pause(everyMs)])]);
      }
    };
    void follow();
    return () => cleanup.abort();
  }, [key, everyMs]);
  return result !== undefined && result.key === key ? result.data : loading;
}
