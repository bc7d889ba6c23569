import type { World } from '@berth/world';
import { type Command, Option } from 'commander';
import { berthProgram } from '../installation.ts';
import type { InstallFlags } from '../service/install.ts';
import type { ServiceRole } from '../service/service-files.ts';
import type { UninstallFlags } from '../service/uninstall.ts';
import type { Terminal } from '../terminal/terminal.ts';

/** The flags that choose the volume file system of a new node. */
export function withVolumeFlags(command: Command): Command {
  return command
    .addOption(new Option('--loop-file').hideHelp())
    .option('--no-loop-file', 'keep the volumes of a new node in a plain directory, also without reflinks')
    .option('--volume-disk <device>', 'format this empty disk, and keep the volumes of a new node on it');
}

/** `berth server install`, `berth agent install` and `berth uninstall`. */
export function serviceCommands(
  { agent, berth, server }: Readonly<Record<'berth' | 'server' | 'agent', Command>>,
  terminal: Terminal,
  world: World,
): void {
  const add = (command: Command, role: ServiceRole): Command =>
    withVolumeFlags(command.command('install'))
      .usage(`[options] [flags of berth ${role}]`)
      .description(`install berth ${role} as a system service and wait until it is ready (requires root)`)
      .option('--check', 'only run the preflight checks')
      .option('--force', 'install even if a preflight check fails')
      .addOption(new Option('--remote-wait <seconds>').argParser(Number).hideHelp())
      .argument('[flags...]', `flags of berth ${role}; on a reinstall, they replace the previous flags`)
      .allowUnknownOption()
      .action(async (flags: readonly string[], options: InstallFlags) => {
        const { install, thisMachine } = await import('../service/install.ts');
        process.exitCode = await install(thisMachine(berthProgram), terminal, world, role, flags, options);
      });
  add(server, 'server').option('--with-agent', 'also install the agent, so that this machine runs pods');
  add(agent, 'agent');
  berth
    .command('uninstall')
    .description('stop and remove the Berth services and their resources; asks before deleting data (requires root)')
    .option('--keep-data', 'keep the identity, state and volumes')
    .option('--yes', 'do not ask for confirmation')
    .action(async (options: UninstallFlags) => {
      const { thisMachine } = await import('../service/install.ts');
      const { uninstall } = await import('../service/uninstall.ts');
      process.exitCode = await uninstall(thisMachine(berthProgram), terminal, world, options);
    });
}
