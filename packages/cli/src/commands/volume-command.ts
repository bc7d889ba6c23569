import type { Command } from 'commander';
import type { ListFlags } from '../terminal/list-output.ts';
import type { AdoptionFlags } from '../volume/volume-adoption.ts';
import type { ErasureFlags } from '../volume/volume-erasure.ts';
import type { FailoverFlags, MoveFlags } from '../volume/volume-requests.ts';
import { withListFlags } from './list-flags.ts';
import type { ObjectCommands } from './object-commands.ts';
import { volumeTransferCommands } from './volume-transfer-commands.ts';

/** `berth volume list|import|export|move|failover|adopt|erase`. */
export function volumeCommand(volume: Command, commands: ObjectCommands): void {
  const { terminal, withClient, world } = commands;
  const namespace = [
    '-n, --namespace <name>',
    "the claim's namespace; default: that of the kubeconfig context",
  ] as const;
  volume.description(
    'list, import, export, move, adopt and erase local volumes, and fail over to their standby copies',
  );
  withListFlags(volume.command('list'))
    .description('show the node, size, last backup and standby copy of each local volume, and orphaned directories')
    .option('-n, --namespace <name>', 'only the claims of this namespace; default: all that you may list')
    .action(async (flags: ListFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-list.ts')).listVolumes({ client, terminal, world }, flags),
      ),
    );
  volumeTransferCommands(volume, commands);
  volume
    .command('move')
    .argument('<claim>', 'a volume as the Compose file names it, such as db_data, ./uploads or web:/cache, or a claim')
    .description('move a volume to another node: copy it while its pods run, stop them, verify, and start them there')
    .option(...namespace)
    .option('--to <node>', 'the target node')
    .option('--cancel', 'cancel the move of this claim', false)
    .option('--no-wait', 'return at once; the move continues in the cluster')
    .action(async (claim: string, flags: MoveFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-requests.ts')).moveVolume({ client, terminal, world }, claim, flags),
      ),
    );
  volume
    .command('failover')
    .argument('<claim>', 'a volume as the Compose file names it, such as db_data, ./uploads or web:/cache, or a claim')
    .description("give up a volume's node, and start its pods on the standby copy")
    .option(...namespace)
    .requiredOption('--from <node>', 'the node that is lost')
    .option(
      '--force',
      "fail over although the pods cannot start on the standby's node now, as when it is cordoned or full",
    )
    .option('--yes', 'do not ask for confirmation')
    .action(async (claim: string, flags: FailoverFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-requests.ts')).failOver({ client, terminal, world }, claim, flags),
      ),
    );
  volume
    .command('adopt <directory>')
    .description('make an orphaned directory the volume of a claim')
    .requiredOption('--node <node>', 'the node that has the directory')
    .option(
      '--claim <name>',
      'a volume as the Compose file names it, or a claim, which is created if it does not exist; default: the one that last used the directory',
    )
    .option('-n, --namespace <name>', "the claim's namespace; default: that of the last claim")
    .option('--size <quantity>', 'the size of a new claim, such as 10Gi; default: twice the used space')
    .option(
      '--replace',
      'if the claim has a volume, delete its pods and switch it; its present data stays as an orphan',
      false,
    )
    .option('--allow-incomplete', 'adopt a directory although it is an interrupted copy', false)
    .action(async (directory: string, flags: AdoptionFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-adoption.ts')).adoptDirectory({ client, terminal, world }, directory, flags),
      ),
    );
  volume
    .command('erase <directory>')
    .description('permanently remove the kept directory of a deleted volume, or another orphaned directory')
    .requiredOption('--node <node>', 'the node that has the directory')
    .option('--yes', 'do not ask for confirmation')
    .action(async (directory: string, flags: ErasureFlags) =>
      withClient(async (client) =>
        (await import('../volume/volume-erasure.ts')).eraseDirectory({ client, terminal, world }, directory, flags),
      ),
    );
}
