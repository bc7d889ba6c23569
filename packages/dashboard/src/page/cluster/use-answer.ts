import { useEffect, useState } from 'react';
import { ask, Refusal } from './api-request.ts';

export interface Answer<T> {
  /** The last one, also while another is asked for. */
  readonly value: T | undefined;
  /** Why the last question was not answered. */
  readonly problem: string | undefined;
  /** The user has no permission to ask. */
  readonly isForbidden?: boolean;
}

interface AnswerOptions {
  /** Asked again when this changes, or after so long. */
  readonly of?: string | undefined;
  readonly everyMs?: number;
}

/** What the API answers to a GET; nothing is asked while the path is undefined. */
export function useAnswer<T>(path: string | undefined, { everyMs, of }: AnswerOptions = {}): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T> & { readonly path: string | undefined }>({
    path,
    value: undefined,
    problem: undefined,
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: `of` is not sent, it says when the answer is old.
  useEffect(() => {
    if (path === undefined) return undefined;
    const leaving = new AbortController();
    const { signal } = leaving;
    let waiting: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      try {
        const value = await ask<T>(path, { signal });
        setAnswer({ path, value, problem: undefined });
      } catch (error) {
        if (signal.aborted) return;
        const problem = error instanceof Error ? error.message : String(error);
        const isForbidden = error instanceof Refusal && error.code === 403;
        setAnswer((before) => ({ path, value: before.path === path ? before.value : undefined, problem, isForbidden }));
      }
      if (everyMs !== undefined && !signal.aborted) waiting = setTimeout(() => void look(), everyMs);
    };
    void look();
    return () => {
      leaving.abort();
      clearTimeout(waiting);
    };
  }, [path, everyMs, of]);
  return answer.path === path ? answer : { value: undefined, problem: undefined };
}
