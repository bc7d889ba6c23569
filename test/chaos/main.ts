import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '@berth/world';
import { Cluster } from '../system/support/cluster.ts';
import { root, run } from '../system/support/command.ts';
import { copyTestImages } from '../system/support/test-image.ts';
import { runChaos } from './chaos.ts';
import { type StepKind, stepKinds } from './steps.ts';

const usage = `npm run chaos [-- --minutes 15] [--seed 1] [--kinds ${stepKinds.join(',')}] [--engine DIR] [--earlier DIR] [--keep]

Starts a cluster of isolated hosts (needs root) and injects faults: it restarts and removes containers, restarts, reconfigures
and replaces engines and agents, and reboots hosts. After each round the cluster must converge to its desired state, without
duplicates.

  --engine DIR   binaries of another Docker version; engines are switched to it and back
  --earlier DIR  checkout of an earlier commit, with its packages installed; agents are upgraded from it
  --keep         keep the cluster after a failure; the next run reuses it
`;

const namespace = 'chaos';
const startTimeoutMs = 600_000;

async function main(args: readonly string[]): Promise<void> {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean' } as const;
  const options = { minutes: text, seed: text, kinds: text, engine: text, earlier: text, keep: flag, help: flag };
  const { values } = parseArgs({ args: [...args], options });
  if (values.help === true) {
    process.stdout.write(usage);
    return;
  }
  const seed = Number(values.seed ?? 1);
  const limitMs = Number(values.minutes ?? 15) * 60_000;
  const kinds = stepKinds.filter((kind) => values.kinds?.split(',').includes(kind) ?? true) as readonly StepKind[];
  const cluster = new Cluster();
  const up = ['dev', 'up', '--isolated', '--dcs', '1', '--nodes', '3', '--servers', '1', '--port', '0'];
  await run(join(root, 'berth'), up, { env: cluster.environment, timeoutMs: startTimeoutMs });
  await cluster.kubectl.run('delete', 'namespace', namespace, '--ignore-not-found');
  await copyTestImages((await cluster.nodes()).map(({ name }) => cluster.engineSocket(name)));
  const begin = performance.now();
  const shouldContinue = (): boolean => performance.now() < begin + limitMs;
  const log = (line: string): void => void process.stdout.write(`${line}\n`);
  log(`seed ${seed}`);
  const others = {
    ...(values.engine === undefined ? {} : { otherEngine: resolve(values.engine) }),
    ...(values.earlier === undefined ? {} : { earlierAgent: resolve(values.earlier) }),
  };
  const failure = await runChaos({ cluster, namespace, seed, kinds, shouldContinue, log, ...others }).then(
    () => undefined,
    (error: unknown) => messageOf(error),
  );
  if (failure !== undefined) {
    process.exitCode = 1;
    log(failure);
  }
  if (failure === undefined || values.keep !== true) await cluster.down();
}

await main(process.argv.slice(2));
