import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

type Call = readonly [id: number, method: string, args: unknown[]];
type Result = readonly [id: number, value: unknown, error?: string];

/** Answers the calls of the parent process, and exits with it. */
export function serveCalls(calls: object): void {
  const methods = calls as Record<string, (...args: unknown[]) => Promise<unknown>>;
  process.on('disconnect', () => process.exit());
  process.on('message', ([id, method, args]: Call) => {
    methods[method]?.(...args).then(
      (value) => process.send?.([id, value]),
      (error: unknown) => process.send?.([id, undefined, String(error)]),
    );
  });
  process.send?.([0, 'ready']);
}

export interface LabProcess<Calls> {
  readonly calls: Calls;
  readonly child: ChildProcess;
  kill(): Promise<void>;
}

/** Runs a program that uses `serveCalls` in a network namespace. */
export async function startInNamespace<Calls extends object>(
  namespace: string,
  program: URL,
  args: readonly string[] = [],
  env: NodeJS.ProcessEnv = process.env,
): Promise<LabProcess<Calls>> {
  const command = ['netns', 'exec', namespace, process.execPath, program.pathname, ...args];
  const child = spawn('ip', command, {
    env,
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    serialization: 'advanced',
  });
  const waiting = new Map<number, PromiseWithResolvers<unknown>>();
  const resultOf = (id: number): Promise<unknown> => {
    const result = Promise.withResolvers<unknown>();
    waiting.set(id, result);
    return result.promise;
  };
  child.on('message', ([id, value, error]: Result) => {
    if (error === undefined) waiting.get(id)?.resolve(value);
    else waiting.get(id)?.reject(new Error(error));
  });
  const exited = once(child, 'exit').then(() => {
    for (const { reject } of waiting.values()) reject(new Error(`the program in ${namespace} has exited`));
  });
  await resultOf(0);
  const call =
    (method: string) =>
    (...values: unknown[]) => {
      child.send([waiting.size, method, values] satisfies Call);
      return resultOf(waiting.size);
    };
  return {
    calls: new Proxy({} as Calls, { get: (_target, method) => (method === 'then' ? undefined : call(String(method))) }),
    child,
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}
