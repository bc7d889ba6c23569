import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';

type Call = keyof typeof files;

/** Replaces a call. `real` runs the original. */
type StandIn = (path: string, real: () => Promise<unknown>) => Promise<unknown>;

/** Until it is disposed of, every such call of this process goes to `standIn`. */
export function intercept(call: Call, standIn: StandIn): Disposable {
  const real = files[call] as (...args: unknown[]) => Promise<unknown>;
  const put = (value: unknown): void => {
    Object.assign(files, { [call]: value });
    syncBuiltinESMExports();
  };
  put((...args: unknown[]) => standIn(String(args[0]), () => real(...args)));
  return { [Symbol.dispose]: () => put(real) };
}

/** Until it is disposed of, `before` runs ahead of every function of `node:fs/promises` that this process calls. */
export function beforeEveryCall(before: () => void): Disposable {
  const stack = new DisposableStack();
  for (const call of Object.keys(files) as Call[]) {
    if (typeof files[call] !== 'function') continue;
    stack.use(
      intercept(call, (_path, real) => {
        before();
        return real();
      }),
    );
  }
  return stack;
}

/** Makes such calls fail with EMFILE for paths that contain `part`. */
export function failing(call: Call, part = ''): Disposable {
  const error = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
  return intercept(call, (path, real) => (path.includes(part) ? Promise.reject(error) : real()));
}

/** Keeps the stopped work reachable, because Node warns when it collects an open file. */
const never = new Promise<never>(() => undefined);

/**
 * Runs `work` and suspends it forever, as if killed, right before its first such call for a path that contains `part`.
 */
export async function killedAt(call: Call, part: string, work: () => Promise<unknown>): Promise<void> {
  const reached = Promise.withResolvers<void>();
  using _call = intercept(call, (path, real) => {
    if (!path.includes(part)) return real();
    reached.resolve();
    return never;
  });
  await Promise.race([reached.promise, work()]);
}
