import type { Command } from 'commander';
import type { DevContext } from '../dev/dev-cluster.ts';
import type { LinkQuality } from '../dev/fleet.ts';
import { asRoot } from './as-root.ts';
import { dataCenter, milliseconds, percent } from './flag-values.ts';

/** Commands that inject and clear faults on the hosts and links of a local cluster. */
export function addFaults(dev: Command, context: DevContext): void {
  const cluster = () => import('../dev/dev-cluster.ts');
  dev
    .command('kill <host>')
    .description('simulate a power failure: kill all processes on the host')
    .action(asRoot(context, async (host: string) => (await cluster()).kill(context, host)));
  dev
    .command('start <host>')
    .description('power on a killed host')
    .action(asRoot(context, async (host: string) => (await cluster()).start(context, host)));
  dev
    .command('freeze <host>')
    .description('suspend all processes on the host; its network link stays up')
    .action(asRoot(context, async (host: string) => (await cluster()).freeze(context, host, 'frozen')));
  dev
    .command('thaw <host>')
    .description('resume a frozen host')
    .action(asRoot(context, async (host: string) => (await cluster()).freeze(context, host, 'running')));
  dev
    .command('link')
    .argument('<dc1>', 'first data center', dataCenter)
    .argument('<dc2>', 'second data center', dataCenter)
    .description('set the quality of the link between two data centers (requires --isolated)')
    .option('--latency <time>', 'one-way latency, e.g. 40ms; at most 10s', milliseconds)
    .option('--loss <share>', 'packet loss in each direction, e.g. 1%', percent)
    .option('--cut', 'drop all packets')
    .option('--heal', 'remove all faults from the link')
    .action(
      asRoot(context, async (from: number, to: number, flags: LinkFlags) =>
        (await cluster()).link(context, from, to, linkQuality(flags)),
      ),
    );
}

interface LinkFlags {
  readonly latency?: number;
  readonly loss?: number;
  readonly cut?: boolean;
  readonly heal?: boolean;
}

/** Each command describes the whole link, so omitted flags mean no fault. */
function linkQuality({ cut, heal, latency, loss }: LinkFlags): LinkQuality {
  const hasFaults = cut === true || latency !== undefined || loss !== undefined;
  if (hasFaults === (heal === true)) throw new Error('specify either faults (--latency, --loss, --cut) or --heal');
  return { latencyMs: latency ?? 0, lossPercent: loss ?? 0, cut: cut === true };
}
