import type { Command } from 'commander';
import type { CheckFlags } from '../migrate/migration-check.ts';
import { collected, oneOf } from './flag-values.ts';
import type { ObjectCommands } from './object-commands.ts';

/** The exit code of a check that could not run. Code 1 means that it found a difference. */
const notRun = 2;

export function migrateCommand(migrate: Command, { terminal, world }: ObjectCommands): void {
  migrate.description('move to Berth from another ingress controller');
  migrate
    .command('check')
    .description('list what Berth would do differently for each route; it changes nothing and needs no Berth cluster')
    .option(
      '-f, --filename <path>',
      'manifests, Compose files or files of Traefik: a file, directory or URL; - is standard input; can be repeated',
      collected,
    )
    .option('-R, --recursive', 'also read the subdirectories of -f')
    .option('-k, --kustomize <dir>', 'a kustomization; can be repeated', collected)
    .option(
      '-c, --compose-file <[stack=]file>',
      'a Compose file; can be repeated; the files of one stack are merged; default stack: the name of its directory',
      collected,
    )
    .option('--env-file <file>', 'a file with variables for all Compose files; can be repeated', collected)
    .option(
      '--profile <name>',
      'check only the services of this Compose profile, and those without one; can be repeated',
      collected,
    )
    .option('--from-context <name>', 'read the cluster of this kubeconfig context')
    .option('--from-kubeconfig <file>', 'read the cluster of this kubeconfig')
    .option('-n, --namespace <name>', 'namespace of manifests that name none; the only one that is read from a cluster')
    .option('-o, --output <form>', 'output format: json; default: text', oneOf(['json']))
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : notRun))
    .action(async (flags: CheckFlags) => {
      const { checkRoutes } = await import('../migrate/migration-check.ts');
      process.exitCode = await checkRoutes(flags, terminal, world).catch((error: Error) => {
        terminal.error(`berth: ${error.message}`);
        return notRun;
      });
    });
}
