import { parseArgs } from 'node:util';
import { invariantNames } from '../../packages/simulation/src/cluster/invariants/violation.ts';
import { Overload, ScaleRun, stages } from './scale-run.ts';

const usage = `npm run sim:scale -- [--nodes 5000] [--pods 30] [--zones 24] [--mbit 1000] [--cpu 1] [--seed 1] [--policies] [--skip STAGE] [--trace]

Takes a large cluster through these stages on virtual time: ${Object.keys(stages).join(', ')}.
  --nodes     101 to 16000
  --pods      on each node, 1 to 30
  --zones     at least 4
  --mbit      the bandwidth of each machine, in Mbit/s
  --cpu       multiplies the servers' CPU costs
  --policies  give each namespace a network policy
  --skip      leave out a stage other than the first; may be given several times
  --trace     print the progress of each simulated second
`;

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values: flags } = parseArgs({
  options: {
    ...{
      nodes: text('5000'),
      pods: text('30'),
      zones: text('24'),
      mbit: text('1000'),
      cpu: text('1'),
      seed: text('1'),
    },
    skip: { type: 'string', multiple: true, default: [] },
    policies: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

const print = (line: string): void => void process.stdout.write(`${line}\n`);
const cpuSeconds = (): string => ((process.cpuUsage().user + process.cpuUsage().system) / 1e6).toFixed(0);
const isWithin = (value: number, min: number, max: number) => Number.isInteger(value) && value >= min && value <= max;

async function main(): Promise<number> {
  const [nodes, podsPerNode, zones] = [Number(flags.nodes), Number(flags.pods), Number(flags.zones)];
  const [mbitPerSecond, cpuFactor, seed] = [Number(flags.mbit), Number(flags.cpu), Number(flags.seed)];
  const validity = {
    nodes: isWithin(nodes, 101, 16_000),
    pods: isWithin(podsPerNode, 1, 30),
    zones: isWithin(zones, 4, nodes),
    mbit: mbitPerSecond > 0,
    cpu: cpuFactor > 0,
    seed: Number.isInteger(seed),
    skip: flags.skip.every((name) => Object.keys(stages).indexOf(name) > 0),
  };
  const invalid = (Object.keys(validity) as (keyof typeof validity)[]).find((flag) => !validity[flag]);
  if (flags.help || invalid !== undefined) {
    process.stderr.write(invalid === undefined ? usage : `--${invalid} cannot be "${flags[invalid]}".\n\n${usage}`);
    return invalid === undefined ? 0 : 2;
  }
  const run = new ScaleRun({ nodes, podsPerNode, zones, mbitPerSecond, cpuFactor, seed, hasPolicies: flags.policies });
  await run.prepare();
  print('| stage | seconds | sessions | writes | MB sent | cores at rest |\n| --- | --- | --- | --- | --- | --- |');
  for (const [name, stage] of Object.entries(stages).filter(([each]) => !flags.skip.includes(each))) {
    try {
      const trace = (state: string) => flags.trace && print(`${name}, ${state} (after ${cpuSeconds()} CPU seconds)`);
      const { cores, megabytes, seconds, sessions, writes } = await run.run(stage, trace);
      print(`| ${[name, seconds.toFixed(0), sessions, writes, megabytes.toFixed(0), cores.toFixed(2)].join(' | ')} |`);
    } catch (error) {
      if (!(error instanceof Overload)) throw error;
      print(`\nseed ${seed} violates invariant 31 (${invariantNames[31]}) at ${name}, ${error.message}`);
      for (const [reason, count] of run.nodes.ended) print(`${count} sessions ended: ${reason}`);
      return 1;
    }
  }
  const megabytes = (process.resourceUsage().maxRSS / 1_000).toFixed(0);
  print(`\nAll stages settled, and no healthy node was lost (${cpuSeconds()} CPU seconds, ${megabytes} MB).`);
  return 0;
}

process.exitCode = await main();
