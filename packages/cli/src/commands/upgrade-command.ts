import type { Command } from 'commander';
import type { ApplyFlags, SlotFlags } from '../upgrade/upgrade-actions.ts';
import { seconds, wholeNumber } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

const slotsHelp = 'how many nodes may upgrade or reboot at once; the cluster keeps the value (default 1)';
const detachHelp = 'return at once instead of showing the progress';
const actions = () => import('../upgrade/upgrade-actions.ts');

/** `berth version`, `berth upgrade` and `berth node reboot`. */
export function upgradeCommands(berth: Command, { terminal, withClient, world }: ObjectCommands): void {
  berth
    .command('version')
    .description('show the versions of this command, the servers and the nodes')
    .option('--client', 'show only the version of this command')
    .action(async ({ client: isLocal }: { readonly client?: boolean }) => {
      const { showClientVersion, showVersions } = await import('../upgrade/upgrade-text.ts');
      showClientVersion(terminal);
      if (isLocal !== true) await withClient((client) => showVersions(client, terminal));
    });
  const upgrade = berth.command('upgrade').description('upgrade servers and agents without restarting containers');
  upgrade
    .command('plan [package]')
    .description('check version skew, health and backups, and show the waves')
    .option('--slots <n>', slotsHelp, wholeNumber)
    .action(async (file: string | undefined, flags: SlotFlags) =>
      withClient(async (client) => (await actions()).plan({ client, terminal, world }, file, flags)),
    );
  upgrade
    .command('apply <package>')
    .description('take a snapshot, and upgrade the servers one by one and then the agents in waves')
    .option('--slots <n>', slotsHelp, wholeNumber)
    .option('--health-timeout <time>', 'how long a new build may take to become healthy (default 2m)', seconds)
    .option('--sha256 <digest>', 'refuse a package that has another digest')
    .option('--force', 'start although the cluster has critical problems, or a downgrade stops serving an object')
    .option('--detach', detachHelp)
    .action(async (file: string, flags: ApplyFlags) =>
      withClient(async (client) => (await actions()).apply({ client, terminal, world }, file, flags)),
    );
  upgrade
    .command('status')
    .description('show the last upgrade, the reboots and the cluster version')
    .option('--watch', 'show the progress until the upgrade ends')
    .action(async ({ watch = false }: { readonly watch?: boolean }) =>
      withClient(async (client) => (await actions()).status({ client, terminal, world }, watch)),
    );
  upgrade
    .command('cancel')
    .description('stop the upgrade and the reboots; a machine that is restarting finishes')
    .action(async () => withClient(async (client) => (await actions()).cancel({ client, terminal, world })));
  upgrade
    .command('finalize')
    .description('raise the cluster version, after which earlier releases cannot run in the cluster')
    .option('--yes', 'do not ask for confirmation')
    .action(async ({ yes = false }: { readonly yes?: boolean }) =>
      withClient(async (client) => (await actions()).finalize({ client, terminal, world }, yes)),
    );
  berth.commands
    .find((command) => command.name() === 'node')
    ?.command('reboot <names...>')
    .description('drain, reboot and uncordon nodes, in the slots that upgrades use')
    .option('--slots <n>', slotsHelp, wholeNumber)
    .option('--detach', detachHelp)
    .action(async (names: readonly string[], flags: SlotFlags) =>
      withClient(async (client) => (await actions()).reboot({ client, terminal, world }, names, flags)),
    );
}
