const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

export interface StopSignal extends Disposable {
  readonly requested: Promise<void>;
  request(): void;
}

/** Waits for Ctrl-C, a termination signal or a call of `request`, so that a server can clean up before it exits. */
export function stopSignal(): StopSignal {
  const { promise, resolve } = Promise.withResolvers<void>();
  const request = (): void => resolve();
  for (const signal of signals) process.once(signal, request);
  return {
    requested: promise,
    request,
    [Symbol.dispose]() {
      for (const signal of signals) process.off(signal, request);
    },
  };
}

/** Runs `cleanUp` when the result is disposed of, or before a signal ends the process. */
export function cleanUpOnExit(cleanUp: () => void): Disposable {
  const dispose = (): void => {
    for (const signal of signals) process.off(signal, onSignal);
    cleanUp();
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    dispose();
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };
  for (const signal of signals) process.on(signal, onSignal);
  return { [Symbol.dispose]: dispose };
}
