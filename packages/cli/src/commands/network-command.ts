import type { Command } from 'commander';
import type { ObjectCommands } from './object-commands.ts';
import { policyCommands } from './policy-commands.ts';

/** `berth network`. */
export function networkCommand(network: Command, commands: ObjectCommands): void {
  const { terminal, withClient } = commands;
  network.description('inspect and configure the pod network');
  policyCommands(network, commands);
  network
    .command('set [settings...]')
    .description('change and show the settings: overlay=on|off, policies=enforce|audit, ingress=on|explicit|off')
    .action(async (settings: readonly string[]) =>
      withClient(async (client) => (await import('./network-settings.ts')).setNetwork(client, terminal, settings)),
    );
}
