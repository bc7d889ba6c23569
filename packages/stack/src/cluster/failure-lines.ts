// The end of a log, which usually shows why a container has failed.
import type { FailingContainer } from './pod-problem.ts';

export type LogQuery = Readonly<Record<string, string | number | boolean>>;

export const failureLinesRead = 500;
/** A line of a stack trace of Node.js, Java, .NET, Ruby or PHP, which print the message first. */
const frame = /^\s+at |^\s+from \S+:\d+|^\S+\.rb:\d+:in \S+$|^#\d+ \//;
/** Enough for the message of an error, its first frames, and the fields that Node.js prints after them. */
const shownLines = 30;

/** Of a stack trace, only the first frames stay, so that the message above it is shown. */
export function lastLinesOf(text: string): readonly string[] {
  const lines = text.split('\n').filter((line) => line !== '');
  const isFrame = (index: number): boolean => frame.test(lines[index] ?? '');
  return lines.filter((_, index) => ![0, 1, 2, 3].every((back) => isFrame(index - back))).slice(-shownLines);
}

/** `read` returns the log of the container's pod. */
export async function failureLines(
  read: (query: LogQuery) => Promise<string>,
  { checkFailure, container }: FailingContainer,
  { isReady }: { readonly isReady: boolean },
): Promise<readonly string[]> {
  const ask = (previous: boolean): Promise<string> => read({ container, tailLines: failureLinesRead, previous });
  // The log of a container that still waits for its check is that of the present run.
  return lastLinesOf(await ask(checkFailure === undefined && !isReady).catch(() => ask(false)));
}
