import type { Command } from 'commander';
import { devDirectory } from '../dev/cluster-state.ts';
import { isSimulated } from '../dev/simulated/simulated-state.ts';
import type { CeilingFlags } from '../drill/cluster-drill.ts';
import type { DrillFlags } from '../drill/drill.ts';
import { localClusterDirectory } from '../installation.ts';
import { terminalSteps } from '../terminal/steps.ts';
import { asRoot } from './as-root.ts';
import { oneOf } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

/** The exit code of a drill that could not run. Code 1 means that it ran and a check failed. */
const notRun = 2;

/** `berth drill FILE` and `berth drill ceiling`. */
export function drillCommand(drill: Command, commands: ObjectCommands): void {
  const { terminal, withClient, world } = commands;
  // Standard output holds only the report.
  const steps = terminalSteps({ ...terminal, line: (text = '') => terminal.error(text) }, world.clock);
  const dev = { directory: devDirectory(localClusterDirectory), steps, world };
  const run = async (file: string, flags: DrillFlags) =>
    (await import('../drill/drill.ts')).drill(commands, dev, file, flags);
  drill
    .description('run the faults and checks of a Drill file, and grade the result')
    .argument('<file>', 'a file with one Drill; - is standard input')
    .option('--on <target>', 'where it runs: fork, local or cluster', oneOf(['fork', 'local', 'cluster']), 'fork')
    .option('--force', 'with --on cluster: start the drill even if it is predicted to fail')
    .option('-o, --output <form>', 'output format: json; default: text', oneOf(['json']))
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : notRun))
    .action(async (file: string, flags: DrillFlags) => {
      if (flags.force === true && flags.on !== 'cluster') drill.error('error: --force requires --on cluster');
      if (flags.on !== 'local') return run(file, flags);
      if (isSimulated(dev.directory)) drill.error('error: the local cluster is simulated: use --on fork');
      return asRoot(dev, run)(file, flags);
    });
  drill
    .command('ceiling')
    .description('show or set the most that a drill may do on this cluster; without a ceiling, drills are off')
    .option('--nodes <count>', 'nodes with a fault at one time: a number or a percentage')
    .option('--duration <time>', 'length of a drill, at most 24h')
    .option('--faults <names>', 'allowed faults, e.g. kill-container,delete-pod (default: all that Berth can undo)')
    .option('--off', 'remove the ceiling, which also aborts a running drill')
    .action(async (flags: CeilingFlags) =>
      withClient(async (client) => (await import('../drill/cluster-drill.ts')).setCeiling(client, terminal, flags)),
    );
}
