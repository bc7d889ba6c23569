import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startingServer, temporaryDirectory } from '@berth/testing';
import { berthProgram } from '../src/installation.ts';

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface SimulatedCluster extends AsyncDisposable {
  readonly directory: string;
  readonly kubeconfig: string;
  /** Runs a program with this cluster's kubeconfig. */
  run(program: string, ...args: readonly string[]): Promise<Outcome>;
  berth(...args: readonly string[]): Promise<Outcome>;
  /** Starts `berth fork`. Disposing interrupts it. */
  fork(): Promise<AsyncDisposable & { readonly kubeconfig: string }>;
}

/** `berth dev up --simulated` in a temporary directory and on a free port. The demo uses the namespace `shop`. */
export async function startSimulatedCluster({ hasDemo = true }: { hasDemo?: boolean } = {}): Promise<SimulatedCluster> {
  await using parts = new AsyncDisposableStack();
  const { path: directory } = parts.use(await temporaryDirectory('fork'));
  const kubeconfig = join(directory, 'dev/kubeconfig');
  const env = { ...process.env, HOME: directory, BERTH_DEV_DIR: join(directory, 'dev'), KUBECONFIG: kubeconfig };
  const run = (program: string, ...args: readonly string[]): Promise<Outcome> =>
    new Promise((resolve) => {
      execFile(program, args, { env }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
      );
    });
  const berth = run.bind(undefined, berthProgram);
  const demo = hasDemo ? ['--demo'] : [];
  const up = await startingServer(() =>
    berth('dev', 'up', '--simulated', ...demo, '--dcs', '3', '--nodes', '2', '--port', '0'),
  );
  if (up.code !== 0) throw new Error(up.stderr);
  parts.defer(async () => void (await berth('dev', 'down')));
  const fork: SimulatedCluster['fork'] = async () => {
    const child = spawn(berthProgram, ['fork'], { env, stdio: ['ignore', 'pipe', 'inherit'] });
    const exited = once(child, 'exit');
    for await (const line of createInterface(child.stdout)) {
      const [, path] = /KUBECONFIG=(.+)/.exec(line) ?? [];
      if (path !== undefined)
        return { kubeconfig: path, [Symbol.asyncDispose]: async () => void (child.kill('SIGINT') && (await exited)) };
    }
    throw new Error('berth fork exited');
  };
  const started = parts.move();
  return { directory, kubeconfig, run, berth, fork, [Symbol.asyncDispose]: () => started.disposeAsync() };
}
