import { execFile, execFileSync, spawn } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface KubectlProgram {
  /** The minor version, such as `1.33`. */
  readonly version: string;
  readonly path: string;
}

/** Minor versions that must work; the newest is used where the version does not matter. */
const supported = ['1.30', '1.31', '1.32', '1.33', '1.34', '1.35', '1.36', '1.37'];

/** Every supported kubectl version in the directory of the kubectl on PATH, or else that kubectl alone. */
export function kubectlPrograms(): readonly [KubectlProgram, ...KubectlProgram[]] {
  const path = execFileSync('sh', ['-c', 'command -v kubectl'], { encoding: 'utf8' }).trim();
  const directory = dirname(realpathSync(path));
  const beside = supported
    .map((version) => ({ version, path: join(directory, `kubectl.${version}`) }))
    .filter((program) => existsSync(program.path));
  const [newest, ...others] = beside.reverse();
  if (newest !== undefined) return [newest, ...others];
  const client = JSON.parse(execFileSync(path, ['version', '--client', '-o', 'json'], { encoding: 'utf8' })) as {
    readonly clientVersion: { readonly major: string; readonly minor: string };
  };
  return [{ version: `${client.clientVersion.major}.${Number.parseInt(client.clientVersion.minor, 10)}`, path }];
}

/** The installed releases, oldest first. */
export function presentReleases(): readonly string[] {
  return kubectlPrograms()
    .map(({ version }) => version)
    .reverse();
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
  return kubectlPrograms().find(({ version }) => version === release)?.path;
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
    child.stdin?.on('error', () => undefined).end(input);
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
