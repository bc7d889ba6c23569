import { createHook } from 'node:async_hooks';

/** The asynchronous resources whose order does not depend on the machine. The virtual world itself uses `Immediate`. */
const deterministicResources: ReadonlySet<string> = new Set(['PROMISE', 'TickObject', 'Microtask', 'Immediate']);

/**
 * Reports each use of the real clock, real timers, real randomness, real I/O or the thread pool, with the line that made
 * it, until disposed of. It watches the whole thread, so nothing but the simulation may run meanwhile.
 */
export function detectEscapes(report: (message: string) => void): Disposable {
  const undo = new DisposableStack();
  const escaped = (what: string): void => {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 40;
    const lines = (new Error(what).stack ?? '').split('\n').slice(1);
    Error.stackTraceLimit = stackTraceLimit;
    // Synchronous compression creates an asynchronous resource, but does not use the thread pool.
    if (lines.some((line) => /syncBufferWrapper.*node:zlib/.test(line))) return;
    const outside = lines.filter((line) => !line.includes(import.meta.url) && !/[( ]node:/.test(line));
    const line = outside.find((each) => !each.includes('/node_modules/')) ?? outside[0] ?? 'at an unknown line';
    report(`${what} is used ${line.trim()}`);
  };
  const replace = (owner: object, name: string, handler: ProxyHandler<() => unknown>): void => {
    const original = Reflect.get(owner, name) as () => unknown;
    Reflect.set(owner, name, new Proxy(original, handler));
    undo.defer(() => void Reflect.set(owner, name, original));
  };
  const functions = [
    ['Date.now', Date],
    ['Math.random', Math],
    ['performance.now', performance],
    ['setImmediate', globalThis],
  ] as const;
  for (const [what, owner] of functions) {
    replace(owner, what.split('.').at(-1) ?? '', {
      apply(original, self, args) {
        escaped(what);
        return Reflect.apply(original, self, args);
      },
    });
  }
  replace(globalThis, 'Date', {
    construct(original, args) {
      if (args.length === 0) escaped('new Date()');
      return Reflect.construct(original, args) as object;
    },
  });
  const hook = createHook({
    trackPromises: false,
    init(_id, type) {
      if (!deterministicResources.has(type)) escaped(`a real ${type}`);
    },
  }).enable();
  undo.defer(() => void hook.disable());
  return undo;
}
