import { ProcessError, runProcess } from '@berth/world';

/** The slowest of these commands is `docker push`. */
const timeoutMs = 2 * 3_600_000;

/** Runs a program and returns its stdout. On failure, throws an error with its stderr. */
export async function run(program: string, ...args: readonly string[]): Promise<string> {
  try {
    return await runProcess(program, args, { timeoutMs });
  } catch (error) {
    if (error instanceof ProcessError && error.isMissing)
      throw new Error(`the program ${program} is missing on this machine`, { cause: error });
    throw error;
  }
}

/** The same inside a named network namespace. Not `ip netns exec`, which would hide the cgroup mounts. */
export function runIn(namespace: string, program: string, ...args: readonly string[]): Promise<string> {
  return run('nsenter', `--net=/run/netns/${namespace}`, '--', program, ...args);
}
