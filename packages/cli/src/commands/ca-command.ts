import type { Command } from 'commander';
import type { ObjectCommands } from './object-commands.ts';

/** `berth ca rotate|status|finish`. */
export function caCommand(ca: Command, { terminal, withClient }: ObjectCommands): void {
  ca.description('manage the certificate authority (CA) for servers, nodes and administrators');
  ca.command('rotate')
    .description('start a CA rotation; both the old and the new CA are trusted until it is finished')
    .action(async () => withClient(async (client) => (await import('./ca.ts')).rotateCa(client, terminal)));
  ca.command('status')
    .description('show the progress of the rotation and what still depends on the old CA')
    .action(async () => withClient(async (client) => (await import('./ca.ts')).printCaStatus(client, terminal)));
  ca.command('finish')
    .description('finish the rotation and stop trusting the old CA')
    .option('--abandon', 'finish even if nodes or users still depend on the old CA; they lose access', false)
    .action(async (flags: { readonly abandon: boolean }) =>
      withClient(async (client) => (await import('./ca.ts')).finishCaRotation(client, terminal, flags)),
    );
}
