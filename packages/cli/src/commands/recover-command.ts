import { type Command, InvalidArgumentError } from 'commander';
import type { ObjectCommands } from './object-commands.ts';

interface Flags {
  readonly dataDir?: readonly string[];
  readonly yes?: boolean;
  readonly acceptLoss?: boolean;
  readonly afterRevision?: number;
}

/** `berth recover`. */
export function recoverCommand(recover: Command, { terminal, withClient, world }: ObjectCommands): void {
  recover
    .description('recover from permanent quorum loss, using the most up-to-date server')
    .option(
      '--data-dir <dir...>',
      'data directories of stopped servers; the most up-to-date one is recovered (default: query the running servers)',
    )
    .option('--yes', 'do not ask for confirmation')
    .option('--accept-loss', 'recover even if the server has lost entries that it had acknowledged')
    .option(
      '--after-revision <revision>',
      'with --data-dir: start the new epoch above this revision, which a refusing node names',
      parseRevision,
    )
    .action(async ({ dataDir, ...flags }: Flags) => {
      const { lookForSurvivors, recover: recoverStopped } = await import('./recover.ts');
      if (dataDir === undefined) await withClient((client) => lookForSurvivors(client, terminal));
      else process.exitCode = await recoverStopped(terminal, world, { ...flags, dataDir });
    });
}

function parseRevision(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number of at most 15 digits.');
  return Number(text);
}
