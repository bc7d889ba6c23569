import { execFile, spawn } from 'node:child_process';
import { accessSync, constants, realpathSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';

/** The supported releases. */
export const kubectlReleases: readonly string[] = ['1.30', '1.31', '1.32', '1.33'];

/** The installed releases, found as `kubectl.1.33` and so on next to kubectl. Oldest first. */
export function presentReleases(): readonly string[] {
  return kubectlReleases.filter((release) => kubectlPath(release) !== undefined);
}

export interface Finished {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface Kubectl {
  /** Runs to completion. The result includes stderr. */
  run(...args: readonly string[]): Promise<Finished>;
  /** Runs with a manifest on its input. */
  feed(manifest: unknown, ...args: readonly string[]): Promise<Finished>;
  /** Starts kubectl and yields lines as they are printed. */
  follow(...args: readonly string[]): Following;
}

interface Following extends AsyncDisposable {
  line(): Promise<string | undefined>;
}

/** The path of a release's binary, or undefined if it is not installed. */
export function kubectlPath(release: string): string | undefined {
  for (const directory of (process.env['PATH'] ?? '').split(delimiter)) {
    try {
      const path = join(dirname(realpathSync(join(directory, 'kubectl'))), `kubectl.${release}`);
      accessSync(path, constants.X_OK);
      return path;
    } catch {
      // Not in this directory.
    }
  }
  return undefined;
}

/** kubectl with a home, a cache and a kubeconfig of its own; `edit` runs the program `editor` in that home. */
export function kubectl(path: string, kubeconfig: string, home: string): Kubectl {
  const env = {
    PATH: process.env['PATH'],
    HOME: home,
    KUBECONFIG: kubeconfig,
    KUBE_EDITOR: join(home, 'editor'),
    // The process is short-lived, so Go collects garbage only near the memory limit.
    GOGC: 'off',
    GOMEMLIMIT: '256MiB',
  };
  const execute = (args: readonly string[], input = ''): Promise<Finished> => {
    const { promise, resolve } = Promise.withResolvers<Finished>();
    const child = execFile(path, [...args], { env }, (error, out, err) =>
      resolve({ code: typeof error?.code === 'number' ? error.code : error === null ? 0 : 1, out, err }),
    );
    child.stdin?.end(input);
    return promise;
  };
  return {
    run: (...args) => execute(args),
    feed: (manifest, ...args) => execute([...args, '-f', '-'], JSON.stringify(manifest)),
    follow(...args) {
      const child = spawn(path, [...args], { env, stdio: ['ignore', 'pipe', 'inherit'] });
      const closed = new Promise((resolve) => child.once('close', resolve));
      const lines = linesOf(child.stdout);
      return {
        async line() {
          const { value, done } = await lines.next();
          return done === true ? undefined : value;
        },
        async [Symbol.asyncDispose]() {
          child.kill();
          await closed;
        },
      };
    },
  };
}

async function* linesOf(output: AsyncIterable<Buffer>): AsyncGenerator<string, void> {
  let rest = '';
  for await (const bytes of output) {
    rest += bytes.toString();
    const lines = rest.split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}
