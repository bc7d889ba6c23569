import type { Command } from 'commander';
import type { CopyOptions } from '../client/pod-files.ts';
import type { ExecOptions } from './exec.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { PortForwardOptions } from './port-forward.ts';

const targetText = 'POD, or TYPE/NAME for one of its pods';

/** Adds the commands that open streams to pods. */
export function streamCommands(berth: Command, { terminal, withClient }: ObjectCommands): void {
  berth
    .command('exec <target> <command...>')
    .description(`run a command in a container: ${targetText}`)
    .option('-n, --namespace <name>', 'namespace to use')
    .option('-c, --container <name>', 'container name, if the pod has several')
    .option('-i, --stdin', 'pass standard input to the container')
    .option('-t, --tty', 'allocate a terminal')
    .passThroughOptions()
    .action(async (target: string, args: string[], _flags: ExecOptions, parser: Command) => {
      // Flags may also follow the target, as in kubectl.
      const { operands, unknown } = parser.parseOptions(args);
      if (unknown[0] !== undefined) throw new Error(`unknown option ${unknown[0]}: put the command after "--"`);
      if (operands.length === 0) throw new Error('no command given: put it after "--"');
      const flags = parser.opts<ExecOptions>();
      return withClient(async (client) => (await import('./exec.ts')).exec(client, terminal, target, operands, flags));
    });
  berth
    .command('port-forward <target> <ports...>')
    .description(`forward local ports to a pod ([LOCAL:]REMOTE): ${targetText}`)
    .option('-n, --namespace <name>', 'namespace to use')
    .option('--address <ip>', 'local address to listen on', '127.0.0.1')
    .action(async (target: string, ports: readonly string[], flags: PortForwardOptions) =>
      withClient(async (client) =>
        (await import('./port-forward.ts')).portForward(client, terminal, target, ports, flags),
      ),
    );
  berth
    .command('cp <from> <to>')
    .description('copy files and directories to or from a container; one side is TARGET:PATH')
    .option('-n, --namespace <name>', 'namespace to use')
    .option('-c, --container <name>', 'container name, if the pod has several')
    .action(async (from: string, to: string, flags: CopyOptions) =>
      withClient(async (client) => (await import('../client/pod-files.ts')).copy(client, terminal, from, to, flags)),
    );
}
