/**
 * Runs tasks concurrently. If one fails, it aborts the signal, waits for the others and throws the first error, so that
 * no task outlives the call.
 */
export async function allOrAbort(begin: (signal: AbortSignal) => readonly Promise<unknown>[]): Promise<void> {
  const failing = new AbortController();
  const running = begin(failing.signal).map((work) =>
    work.catch((error: unknown) => {
      failing.abort(error);
    }),
  );
  await Promise.all(running);
  failing.signal.throwIfAborted();
}
