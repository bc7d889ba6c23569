import { useEffect, useRef, useState } from 'react';
import { messageOf } from './api-request.ts';

export type TaskState<T> =
  | { readonly kind: 'running' }
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'failed'; readonly message: string };

/** Rejects when the signal is aborted. */
export function pause(durationMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    setTimeout(() => (signal?.aborted === true ? reject(signal.reason) : resolve()), durationMs);
  });
}

/** Runs `work` once for each `key`, and aborts it when the key changes. Nothing runs while the key is undefined. */
export function useTask<T>(key: string | undefined, work: (signal: AbortSignal) => Promise<T>): TaskState<T> {
  const [result, setResult] = useState<{ readonly key: string; readonly state: TaskState<T> }>();
  const latest = useRef(work);
  latest.current = work;
  useEffect(() => {
    if (key === undefined) return undefined;
    const cleanup = new AbortController();
    const finish = (state: TaskState<T>): void => {
      if (!cleanup.signal.aborted) setResult({ key, state });
    };
    latest.current(cleanup.signal).then(
      (value) => finish({ kind: 'done', value }),
      (error: unknown) => finish({ kind: 'failed', message: messageOf(error) }),
    );
    return () => cleanup.abort();
  }, [key]);
  return result !== undefined && result.key === key ? result.state : { kind: 'running' };
}
