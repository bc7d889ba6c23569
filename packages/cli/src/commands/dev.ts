import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { realWorld } from '@berth/world';
import { type Command, Option } from 'commander';
import { selectLocalCluster } from '../client/kubeconfig.ts';
import { devDirectory, readState } from '../dev/cluster-state.ts';
import { callerDirectory } from '../dev/container/container-caller.ts';
import type { DevContext, UpOptions, UpResult } from '../dev/dev-cluster.ts';
import { isSimulated } from '../dev/simulated/simulated-state.ts';
import { typed } from '../installation.ts';
import { terminalSteps } from '../terminal/steps.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { asRoot, canBecomeRoot, onClusterHost } from './as-root.ts';
import { addFaults } from './dev-faults.ts';
import { addInternals } from './dev-internals.ts';
import { byClusterKind, loadSimulated } from './dev-simulated.ts';
import { offlineDuration, offlineStartHelp, wholeNumber } from './flag-values.ts';

/**
 * `berth dev`: a complete local cluster with fault injection. The implementation is loaded only when a command runs.
 */
export function addDevCommands(dev: Command, terminal: Terminal, directoryPath: string): void {
  const caller = callerDirectory();
  const context: DevContext = {
    directory: devDirectory(directoryPath),
    ...(caller === undefined ? {} : { caller: devDirectory(caller) }),
    steps: terminalSteps(terminal, realWorld.clock),
    world: realWorld,
  };
  dev.description('run a complete cluster on this machine for evaluation, development and fault testing');
  addLifecycle(dev, terminal, context);
  addFaults(dev, context);
  addInternals(dev);
  // Tells `npm run up` what to install, and whether to start a simulated cluster instead.
  dev
    .command('inspect-host', { hidden: true })
    .option('--isolated')
    .action(async (flags: { readonly isolated?: boolean }) => {
      const { machineTools } = await import('../dev/machine-tools.ts');
      const { suitabilityOf } = await import('../dev/host-suitability.ts');
      const { directory } = context;
      const existing = isSimulated(directory) ? 'simulated' : readState(directory) && 'real';
      terminal.line(JSON.stringify({ existing, ...machineTools(flags), ...(await suitabilityOf(directory, flags)) }));
    });
  dev
    .command('simulate', { hidden: true })
    .action(async () =>
      (await import('../dev/simulated/simulated-process.ts')).serveSimulatedCluster(context.directory),
    );
}

const noCluster = 'There is no local cluster.';
const dataKept = `The local cluster was stopped, and its data was kept. \`${typed.up}\` resumes it, and \`${typed.down}\` removes it.`;

interface UpFlags {
  readonly dcs?: number;
  readonly nodes?: number;
  readonly servers?: number;
  readonly isolated?: boolean;
  readonly simulated?: boolean;
  readonly port?: number;
  readonly demo: boolean;
  readonly optionalPrograms: boolean;
  readonly schedulerConfig?: string;
  readonly offlineStart?: string;
  readonly loopFile?: boolean;
}

function addLifecycle(dev: Command, terminal: Terminal, context: DevContext): void {
  const upForReal = asRoot(
    context,
    async (flags: UpFlags) => {
      const { ensureMachineTools } = await import('../dev/machine-tools.ts');
      await ensureMachineTools(flags);
      const { up } = await import('../dev/dev-cluster.ts');
      const result = await explained(terminal, context, () => up(context, upOptions(flags)));
      await reportUp(terminal, context, flags.demo, result);
    },
    { makesCluster: true },
  );
  const downForReal = asRoot(context, async (flags: { keepData: boolean }) => {
    const { down } = await import('../dev/dev-cluster.ts');
    if ((await down(context, flags)) === 'nothing-there') terminal.line(noCluster);
    else terminal.line(flags.keepData ? dataKept : 'The local cluster was removed.');
  });
  dev
    .command('up')
    .description('start the local cluster, or the parts of it that are not running')
    .option(
      '--dcs <count>',
      'data centers with nodes, 1 to 24 (default 2); simulated: 1 to 99 (default 6)',
      wholeNumber,
    )
    .option(
      '--nodes <count>',
      'nodes in each data center, 1 to 100 (default 2); simulated: 1 to 250 (default 10)',
      wholeNumber,
    )
    .option(
      '--servers <count>',
      'servers, 1 to 7 (default 3), spread over the data centers; with two, the last of 3, 5 or 7 gets a third one',
      wholeNumber,
    )
    .option(
      '--isolated',
      'give each host its own Linux namespaces and Docker Engine, with a routed network between data centers (requires root)',
    )
    .option('--simulated', 'simulate the nodes in one process, without Docker or root; no container runs')
    .option('--port <port>', 'loopback port for kubectl; 0 picks a free port (default 6443 if free)', wholeNumber)
    .option('--scheduler-config <file>', 'scheduler profiles for all servers')
    .option('--offline-start <duration>', offlineStartHelp, offlineDuration)
    .option(
      '--loop-file',
      "keep each node's volumes in a loop file with XFS, as on a server; each takes up to 9 GiB at first",
    )
    .option('--demo', 'deploy a small web application and wait until it responds', false)
    .addOption(new Option('--no-optional-programs').hideHelp())
    .action(async (flags: UpFlags) => {
      const diskFlag = flags.loopFile === true ? '--loop-file' : flags.offlineStart && '--offline-start';
      if (flags.simulated === true && diskFlag !== undefined)
        throw new Error(`${diskFlag} cannot be used with --simulated, because simulated nodes have no disk`);
      selectLocalCluster(context.directory.kubeconfig);
      if (flags.simulated === true) return await (await loadSimulated()).upSimulated(terminal, context, flags);
      if (isSimulated(context.directory))
        throw new Error('the existing local cluster is simulated: add --simulated, or remove it with `berth dev down`');
      // A user in the group docker gets here twice, the second time as root.
      await (await import('../dev/host-suitability.ts')).expectSuitableHost(context.directory, flags);
      await upForReal(flags);
    });
  dev
    .command('down')
    .description('stop the local cluster and remove all its resources')
    .option('--keep-data', 'keep the state for the next `berth dev up`', false)
    .action(
      byClusterKind(
        context,
        async (simulated, flags: { keepData: boolean }) => {
          await simulated.downSimulated(context, flags);
          terminal.line('The local cluster was removed.');
        },
        async (flags: { keepData: boolean }) => {
          // With access to the engine, there may still be a cluster in a container, or an elevation image to remove.
          if (readState(context.directory) === undefined && !(await canBecomeRoot())) terminal.line(noCluster);
          else await downForReal(flags);
        },
      ),
    );
  dev
    .command('status')
    .description('show the hosts, their processes and their state in the cluster')
    .action(
      byClusterKind(
        context,
        (simulated) => simulated.printSimulatedStatus(terminal, context),
        onClusterHost(context, { makesCluster: false }, async () => {
          const [{ stateOf }, { printDevStatus }] = await Promise.all([
            import('../dev/dev-cluster.ts'),
            import('../dev/dev-status.ts'),
          ]);
          await printDevStatus(terminal, context.directory, stateOf(context));
        }),
      ),
    );
  dev
    .command('reset')
    .description('recreate the cluster with the same topology and empty state')
    .action(
      byClusterKind(
        context,
        (simulated) => simulated.resetSimulated(terminal, context),
        asRoot(context, async () => {
          const { reset } = await import('../dev/dev-cluster.ts');
          const result = await explained(terminal, context, () => reset(context));
          await reportUp(terminal, context, result.state.demoUrl !== undefined, result);
        }),
      ),
    );
}

/** Runs `start`. If it fails or is interrupted, prints where the logs are and how to clean up. */
async function explained<T>(
  terminal: Terminal,
  { caller, directory }: DevContext,
  start: () => Promise<T>,
): Promise<T> {
  const hint = `logs are in ${(caller ?? directory).path}/logs; \`berth dev down\` removes what was started`;
  const onInterrupt = (): void => {
    terminal.line();
    terminal.error(`interrupted; ${hint}`);
    process.exit(130);
  };
  process.once('SIGINT', onInterrupt);
  try {
    return await start();
  } catch (error) {
    if (existsSync(directory.path)) terminal.error(hint);
    throw error;
  } finally {
    process.off('SIGINT', onInterrupt);
  }
}

function upOptions({
  dcs,
  demo,
  isolated,
  loopFile,
  nodes,
  offlineStart,
  port,
  schedulerConfig,
  servers,
}: UpFlags): UpOptions {
  return {
    topology: {
      ...(isolated === undefined ? {} : { isolated }),
      ...(dcs === undefined ? {} : { dataCenters: dcs }),
      ...(nodes === undefined ? {} : { nodesPerDataCenter: nodes }),
      ...(servers === undefined ? {} : { servers }),
      ...(schedulerConfig === undefined ? {} : { schedulerConfig: resolve(schedulerConfig) }),
      ...(offlineStart === undefined ? {} : { offlineStart }),
      ...(loopFile === undefined ? {} : { loopFile }),
    },
    proxyPort: port,
    demo,
  };
}

async function reportUp(terminal: Terminal, context: DevContext, demo: boolean, result: UpResult): Promise<void> {
  const { nextSteps, printDevStatus } = await import('../dev/dev-status.ts');
  if (result.kind === 'already-up') {
    terminal.line('The local cluster is already running:');
    terminal.line();
    await printDevStatus(terminal, context.directory, result.state);
  } else {
    const what = demo ? 'from start to a responding demo' : 'from start to all nodes Ready';
    const verdict = result.kind === 'started' ? 'The cluster is up' : 'The missing parts of the cluster are up';
    terminal.line();
    terminal.line(terminal.style('bold', `${verdict}: ${what} in ${(result.tookMs / 1000).toFixed(1)} s.`));
  }
  terminal.line();
  for (const line of nextSteps(context.caller ?? context.directory, result.state)) terminal.line(line);
}
