import type { Command } from 'commander';
import { collected } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';
import type { RestoreFlags } from './snapshot.ts';

/** `berth snapshot save|inspect|verify|restore`. */
export function snapshotCommand(snapshot: Command, { terminal, withClient, world }: ObjectCommands): void {
  snapshot.description('back up and restore the cluster state as a single file');
  snapshot
    .command('save <file>')
    .description('save the whole state, history included, and verify it')
    .option('--local', "save the server's local state, even without a quorum", false)
    .action(async (file: string, { local }: { readonly local: boolean }) =>
      withClient(async (client) =>
        (await import('./snapshot.ts')).save(client, terminal, file, local ? 'local' : 'linearizable'),
      ),
    );
  snapshot
    .command('inspect <file>')
    .description('print the metadata of a snapshot')
    .action(async (file: string) => void (await (await import('./snapshot.ts')).inspect(terminal, file)));
  snapshot
    .command('verify <file>')
    .description('read the whole snapshot and verify its integrity')
    .action(async (file: string) => void (await (await import('./snapshot.ts')).verify(terminal, file)));
  snapshot
    .command('restore <file>')
    .description("restore a snapshot into the data directory of a new cluster's first server")
    .requiredOption('--data-dir <dir>', "the server's data directory")
    .option(
      '--name <name>',
      'server name (default: the name in the data directory, or the first member in the snapshot)',
    )
    .option('--replace', 'move an existing store out of the way')
    .option('--revoke <account>', 'keep this admin/NAME or user/NAME out; may be repeated', collected)
    .option('--yes', 'do not ask for confirmation')
    .option('--without-secrets', 'restore Secrets whose encryption key is lost as empty Secrets')
    .action(
      async (file: string, flags: RestoreFlags) =>
        void (await (await import('./snapshot.ts')).restore(terminal, world, file, flags)),
    );
}
