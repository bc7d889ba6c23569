import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { ClusterPlan } from '../../../packages/cli/src/dev/cluster-plan.ts';
import { cgroupTree } from '../../../packages/cli/src/dev/isolated/cgroup-tree.ts';
import { initPid } from '../../../packages/cli/src/dev/isolated/isolated-host.ts';
import { footprintOf } from '../../../packages/cli/src/dev/machine-footprint.ts';

export interface HostCommands {
  /** A bash script that stops at the first failing command. */
  readonly commands: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Runs shell commands as root on an isolated host and returns their output. Throws when they fail. Processes that they
 * start belong to the host and stop with it.
 */
export async function runOnHost(plan: ClusterPlan, name: string, { commands, env }: HostCommands): Promise<string> {
  const { controlGroup, runDirectory } = footprintOf(plan);
  const init = initPid({ run: join(runDirectory, name), disk: '' });
  const enter = cgroupTree(controlGroup)
    .procsFiles(name)
    .map((file) => `echo $$ > ${file}`);
  const machine = `nsenter --target ${init} --net --mount --pid --uts --ipc`;
  const script = [...enter, `exec ${machine} -- bash -euc 'eval "$TYPED"'`].join('\n');
  const shell = spawn('bash', ['-c', script], {
    env: { ...env, TYPED: commands },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [out, errors, [code]] = await Promise.all([text(shell.stdout), text(shell.stderr), once(shell, 'close')]);
  if (code !== 0) throw new Error(`${name}: ${commands}\nexited with code ${code}\n${out}\n${errors}`);
  return out;
}
