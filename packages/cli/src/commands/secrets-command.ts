import type { Command } from 'commander';
import type { ObjectCommands } from './object-commands.ts';

/** `berth secrets rotate-key|status`. */
export function secretsCommand(secrets: Command, { terminal, withClient }: ObjectCommands): void {
  secrets.description("manage the key that encrypts Secrets on the servers' disks");
  secrets
    .command('rotate-key')
    .description('encrypt all Secrets with a new key, in the background')
    .action(async () => withClient(async (client) => (await import('./secrets.ts')).rotateSecretKey(client, terminal)));
  secrets
    .command('status')
    .description('show which key is in use, and how many Secrets are encrypted with it')
    .action(async () =>
      withClient(async (client) => (await import('./secrets.ts')).printSecretKeyStatus(client, terminal)),
    );
}
