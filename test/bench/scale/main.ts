import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { ownCheckout } from '../kubernetes/control-planes.ts';
import { interrupt } from '../kubernetes/waiting.ts';
import { type Server, startScaleCluster } from './scale-cluster.ts';
import { Stages } from './stages.ts';

const usage = `npm run bench:scale -- [--nodes 500] [--zones 24] [--rest 20] [--etcd PROGRAM] [--servers CHECKOUT]

Runs three servers with hollow agents, which use real sessions but report pods as running at once. For each node, the
cluster has 30 pods and one Service; for every five an Ingress; and for every ten a namespace with a network policy
and a Job. It also has five load balancers, two DaemonSets and the agents' Events. One node in each zone is an ingress
proxy. At the end, a zone is lost, a follower is restarted and the leader is killed.
  --rest     seconds to measure the cluster at rest
  --etcd     keep the state in one member of this etcd, whose own use is not counted
  --servers  run the servers of another checkout
`;

const text = (value: string) => ({ type: 'string', default: value }) as const;
const { values: flags } = parseArgs({
  options: {
    ...{ nodes: text('500'), zones: text('24'), rest: text('20'), etcd: text(''), servers: text(ownCheckout) },
    help: { type: 'boolean', default: false },
  },
});

/** The log is deleted with its server. */
function printWarnings({ directory, name }: Server): void {
  if (!existsSync(directory)) return;
  const lines = readFileSync(join(directory, 'log'), 'utf8').split('\n');
  const warnings = lines.filter((line) => line !== '' && !line.startsWith('{"level":"info"'));
  process.stderr.write(`The last warnings of ${name}:\n${warnings.slice(-20).join('\n')}\n`);
}

async function main(): Promise<number> {
  const [nodes, zones, rest] = [Number(flags.nodes), Number(flags.zones), Number(flags.rest)];
  const isValid =
    [nodes, zones, rest].every((each) => Number.isInteger(each) && each > 0) &&
    zones >= 6 &&
    zones <= Math.min(nodes, 90);
  if (flags.help || !isValid) {
    if (!isValid)
      process.stderr.write('The numbers must be positive integers, with 6 to 90 zones and a node in each.\n\n');
    process.stderr.write(usage);
    return flags.help ? 0 : 2;
  }
  const [load = 0] = loadavg();
  await using cluster = await startScaleCluster({ checkout: flags.servers, etcd: flags.etcd, zones });
  process.stdout.write(`| | ${nodes} nodes |\n| --- | --- |\n`);
  await Stages.run(cluster, { nodes, zones, restMs: rest * 1000 }, (row, value) =>
    process.stdout.write(`| ${row} | ${Number(value.toPrecision(3))} |\n`),
  ).catch((error: unknown) => {
    for (const server of cluster.servers) printWarnings(server);
    throw error;
  });
  const machine = `${availableParallelism()} x ${cpus()[0]?.model}, Node ${process.versions.node}`;
  process.stdout.write(`\n${machine}, load ${load.toFixed(1)} at the start\n`);
  return 0;
}

// By default, these would end this process and leave its servers running.
process.on('unhandledRejection', interrupt).on('uncaughtException', interrupt);
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupt(new Error(`stopped by ${signal}`)));
const exitCode = await main().catch((error: unknown) => {
  process.stderr.write(`${inspect(error)}\n`);
  return 1;
});
// After a failure, the other requests of its stage would wait forever.
process.exit(exitCode);
