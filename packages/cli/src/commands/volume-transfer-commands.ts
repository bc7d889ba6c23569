import type { Command } from 'commander';
import type { ExportFlags } from '../volume/volume-export.ts';
import type { ImportFlags } from '../volume/volume-import.ts';
import type { ObjectCommands } from './object-commands.ts';

/** `berth volume import|export`. */
export function volumeTransferCommands(volume: Command, { terminal, withClient, world }: ObjectCommands): void {
  const namespace = [
    '-n, --namespace <name>',
    "the claim's namespace; default: that of the kubeconfig context",
  ] as const;
  volume
    .command('import')
    .argument('<claim>', 'a volume as the Compose file names it, such as db_data, ./uploads or web:/cache, or a claim')
    .description('copy a Docker volume, a directory or a tar archive from this machine into a claim')
    .option(...namespace)
    .option('--from <path>', 'a directory, a tar archive (also with gzip), or - for standard input')
    .option('--from-volume <name>', 'a volume of your Docker engine')
    .option('--size <quantity>', 'create the claim with this size, such as 10Gi, if it does not exist')
    .option('--yes', 'replace the present data without confirmation')
    .action(async (claim: string, flags: ImportFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-import.ts')).importVolume({ client, terminal, world }, claim, flags),
      ),
    );
  volume
    .command('export')
    .argument('<claim>', 'a volume as the Compose file names it, such as db_data, ./uploads or web:/cache, or a claim')
    .description('copy a consistent state of a claim into a new tar archive, directory or Docker volume')
    .option(...namespace)
    .option('--to <path>', 'a new archive (.tar, .tar.gz or .tgz), a new directory, or - for standard output')
    .option('--to-volume <name>', 'a new volume of your Docker engine')
    .action(async (claim: string, flags: ExportFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-export.ts')).exportVolume({ client, terminal, world }, claim, flags),
      ),
    );
}
