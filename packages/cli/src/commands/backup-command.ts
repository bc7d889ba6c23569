import { type Command, Option } from 'commander';
import type { FetchFlags, FilesFlags, SavedPath } from '../backup/backup-files.ts';
import type { ProofFlags } from '../backup/backup-proof.ts';
import type { CreateFlags, ScheduleFlags, Selection } from '../backup/backups.ts';
import type { ClusterRestoreFlags } from '../backup/cluster-restore.ts';
import type { NamespaceRestoreFlags } from '../backup/namespace-restore.ts';
import type { TargetFlags } from '../backup/targets.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { OutputFlags } from '../terminal/list-output.ts';
import { collected, seconds, single, wholeNumber } from './flag-values.ts';
import { withListFlags } from './list-flags.ts';
import type { ObjectCommands } from './object-commands.ts';
import { logEndFlag } from './time-flags.ts';

const backups = () => import('../backup/backups.ts');
const targets = () => import('../backup/targets.ts');

const acceptLossFlag = [
  '--accept-loss <name>',
  'with --start: pass although this table, database, service or volume is empty, missing or damaged; may be repeated',
  collected,
] as const;

/** `berth backup …`. */
export function backupCommand(backup: Command, commands: ObjectCommands): void {
  const { terminal, withClient, world } = commands;
  const selecting = (usage: string, description: string): Command =>
    backup
      .command(usage)
      .description(description)
      .option('-n, --namespace <name>', 'only this namespace; default: the whole cluster')
      .option('--target <name>', 'backup target to use', 'default');
  backup.description('back up and restore the cluster, a namespace or a volume');
  targetCommand(backup.command('target').description('choose where backups are stored'), commands);
  selecting('create [name]', 'back up the objects and the data of local volumes')
    .option('--verify', 'also restore it into temporary directories and compare every file')
    .option('--no-wait', 'return immediately; default: show the progress until the backup ends')
    .action((name: string | undefined, flags: CreateFlags) =>
      withClient(async (client) => (await backups()).create(client, terminal, world, name, flags)),
    );
  selecting('schedule <name>', 'create or change a schedule, with the backups that it keeps')
    .requiredOption('--cron <schedule>', 'when to back up, as in a CronJob, e.g. "0 3 * * *"')
    .option('--time-zone <name>', 'time zone of the schedule; default: UTC')
    .option('--verify', 'verify each backup before older ones expire')
    .option(
      '--start',
      'prove each backup: compare its data with what production had, and start every stack from it in a sealed copy',
    )
    .option(...acceptLossFlag)
    .option('--keep-last <count>', 'keep the newest backups', wholeNumber)
    .option(
      '--keep-daily <count>',
      'keep the newest backup of each day; default without any --keep flag: 7',
      wholeNumber,
    )
    .option(
      '--keep-weekly <count>',
      'keep the newest backup of each week; default without any --keep flag: 4',
      wholeNumber,
    )
    .option('--keep-monthly <count>', 'keep the newest backup of each month', wholeNumber)
    .action((name: string, flags: ScheduleFlags) =>
      withClient(async (client) => (await backups()).schedule(client, terminal, name, flags)),
    );
  accessOptions(withListFlags(selecting('list', 'list the backups in a target, and those that run or have failed')))
    .option('--from <url>', 'read this target directly, without a cluster')
    .addOption(new Option('--accounts-of <name>').hideHelp())
    .action(
      async (flags: Selection & OutputFlags & Partial<ClusterRestoreFlags> & { readonly accountsOf?: string }) => {
        const { accountsOf, from } = flags;
        if (from === undefined)
          return await withClient(async (client) => (await backups()).list(client, terminal, flags));
        const { listAccounts, listTarget } = await import('../backup/cluster-restore.ts');
        const source = { ...flags, from };
        await (accountsOf ? listAccounts(terminal, world, accountsOf, source) : listTarget(terminal, world, source));
      },
    );
  selecting('verify <name>', 'restore a backup into temporary directories and compare every file')
    .option(
      '--start',
      'prove it instead: read its tables and start the stack of -n in a sealed copy; exit code 6 if that cannot be tried',
    )
    .option(...acceptLossFlag)
    .option('--keep', 'with --start: keep the copy for a day unless it passes')
    .option(
      '--timeout <time>',
      'with --start: how long the services may take to start, or a database to answer (default 10m)',
      seconds,
    )
    .action((name: string, flags: ProofFlags & { readonly start?: boolean }) =>
      withClient(async (client) => {
        if (flags.start)
          return (await import('../backup/backup-proof.ts')).proveBackup({ client, terminal, world }, name, flags);
        if ((flags.acceptLoss ?? flags.keep ?? flags.timeout) !== undefined)
          throw new Error('--accept-loss, --keep and --timeout need --start');
        return (await backups()).verify(client, terminal, name, flags);
      }),
    );
  selecting('delete <name>', 'delete a backup and its data from the target')
    .option('--yes', 'do not ask for confirmation')
    .action((name: string, flags: Selection & { readonly yes?: boolean }) =>
      withClient(async (client) => (await backups()).remove(client, terminal, name, flags)),
    );
  restoreCommand(backup.command('restore <name>'), commands);
  fileCommands(backup, commands);
}

async function located(client: ApiClient, saved: Omit<SavedPath, 'namespace'>, flags: FilesFlags): Promise<SavedPath> {
  const { namespaceOf } = await import('../stack/stack-context.ts');
  return { ...saved, namespace: await namespaceOf(client, saved.stack, flags.namespace) };
}

function fileCommands(backup: Command, { terminal, withClient, world }: ObjectCommands): void {
  const files = () => import('../backup/backup-files.ts');
  const reading = (usage: string, description: string): Command =>
    backup
      .command(usage)
      .description(description)
      .option('-n, --namespace <name>', 'namespace of the stack; default: the stack name')
      .option('--target <name>', 'backup target to use', 'default');
  withListFlags(
    reading(
      'files <name> <stack> <service> [path]',
      "list a service's files in a backup, by their path in its container",
    ),
  ).action((name: string, stack: string, service: string, path: string | undefined, flags: FilesFlags & OutputFlags) =>
    withClient(async (client) =>
      (await files()).listFiles(
        { client, terminal, world },
        await located(client, { name, stack, service, path: path ?? '/' }, flags),
        flags,
      ),
    ),
  );
  reading(
    'fetch <name> <stack> <service> <path>',
    'copy a file or directory of a service from a backup to this computer',
  )
    .option('--to <dir>', 'local directory in which to create the copy', '.')
    .action((name: string, stack: string, service: string, path: string, flags: FetchFlags) =>
      withClient(async (client) =>
        (await files()).fetchFiles(
          { client, terminal, world },
          await located(client, { name, stack, service, path }, flags),
          flags,
        ),
      ),
    );
}

function restoreCommand(restore: Command, { terminal, withClient, world }: ObjectCommands): void {
  const namespaceFlags = ['namespace', 'claim', 'as', 'into', 'isolate', 'includeSourceReferences', 'skipMissing'];
  restore
    .description('restore a namespace (-n), one claim (--claim), or the whole cluster on a new server (--from)')
    .option('-n, --namespace <name>', 'namespace to restore, or that of the claim')
    .option(
      '--claim <name>',
      'restore only this claim, or this volume as the Compose file names it',
      single('omit --claim to restore the whole namespace'),
    )
    .option('--as <name>', 'with --claim: restore it under another name')
    .option('--into <namespace>', 'restore into another namespace, as a sealed copy')
    .option(
      '--isolate',
      'the default with --into: suspend the schedules, and let no connection leave or enter the copy',
    )
    .option('--no-isolate', 'with --into: let the copy run with the keys of its source, and reach what that reaches')
    .option(
      '--include-source-references',
      'with --into: also restore the objects that could act on the source namespace',
    )
    .option(
      '--replace',
      'overwrite existing objects and the data of existing claims; with --from, move the existing server data aside',
    )
    .option(
      '--at <moment>',
      "how far PostgreSQL's log continues the backup: backup, end or a time; default: end for the newest backup of lost data",
      logEndFlag,
    )
    .option('--skip-missing', 'continue although the data of some claims is not in the backup')
    .option('--target <name>', 'backup target to use', 'default')
    .option('--yes', 'do not ask for confirmation')
    .option(
      '--accept <code[:subject]>',
      'for a stack, accept one finding, as a refusal names it; may be repeated',
      collected,
    )
    .option('--no-wait', 'do not wait for the data of the claims')
    .option('--from <url>', 'restore the whole cluster from this target into the data directory of a new first server')
    .option('--data-dir <dir>', "with --from: the server's data directory", '/var/lib/berth/server')
    .option('--name <name>', "with --from: the server's name; default: the name of this machine")
    .option('--keep-nodes', 'with --from: the nodes and their volumes still exist, so restore only the servers')
    .option('--revoke <account>', 'with --from: keep this admin/NAME or user/NAME out; may be repeated', collected)
    .option('--trial', 'with --from: start no services, schedules or notifications before "berth backup target enable"')
    .addOption(new Option('--no-next-steps').hideHelp());
  accessOptions(restore).action(async (name: string, flags: NamespaceRestoreFlags & Partial<ClusterRestoreFlags>) => {
    const { dataDir = '', from } = flags;
    if (from === undefined && (flags.trial || flags.revoke)) throw new Error('--trial and --revoke need --from');
    if (from === undefined)
      return await withClient(async (client) =>
        (await import('../backup/namespace-restore.ts')).restoreNamespace(client, terminal, world, name, flags),
      );
    if (namespaceFlags.some((flag) => flag in flags))
      throw new Error(
        '--from restores the whole cluster. For a namespace or a claim, set the target with "berth backup target set" and omit --from',
      );
    await (await import('../backup/cluster-restore.ts')).restoreCluster(terminal, world, name, {
      ...flags,
      dataDir,
      from,
    });
  });
}

function targetCommand(target: Command, { terminal, withClient }: ObjectCommands): void {
  accessOptions(target.command('set <url>'))
    .description('test and save a target: /DIRECTORY, sftp:USER@HOST:/DIRECTORY or s3:https://HOST/BUCKET')
    .option('--s3-node-key-id <id>', 'S3: access key ID for the nodes, which must be unable to delete backups')
    .option('--s3-node-secret-file <file>', 'S3: file with the secret access key for the nodes')
    .option('--name <name>', 'name of the target', 'default')
    .option('--namespaces <names>', 'namespaces that may use it besides kube-system, separated by commas; default: all')
    .option('--read-only', 'only restore from it, for example because it belongs to another cluster')
    .action((url: string, flags: TargetFlags) =>
      withClient(async (client) => (await targets()).setTarget(client, terminal, url, flags)),
    );
  target
    .command('enable')
    .description('make this cluster the only one that writes to a target, as after a restore')
    .option('--name <name>', 'name of the target', 'default')
    .action(({ name }: TargetFlags) =>
      withClient(async (client) => (await targets()).enableTarget(client, terminal, name)),
    );
  target
    .command('limit')
    .description('set how many backups of its own each namespace may have in a target')
    .argument('<count>', 'number of backups', wholeNumber)
    .option('--name <name>', 'name of the target', 'default')
    .action((count: number, { name }: TargetFlags) =>
      withClient(async (client) => (await targets()).limitTarget(client, terminal, name, count)),
    );
}

export function accessOptions(command: Command): Command {
  return command
    .option('--password-file <file>', "file with the target's password")
    .option('--ssh-key <file>', 'SFTP: private key without a passphrase')
    .option('--ssh-known-hosts <file>', "SFTP: the host's public key, as ssh-keyscan prints it")
    .option('--s3-key-id <id>', 'S3: access key ID')
    .option('--s3-secret-file <file>', 'S3: file with the secret access key')
    .option('--s3-region <name>', 'S3: region, if the service needs one')
    .option('--s3-ca <file>', "S3: CA certificate, if the service's is not trusted by the machines");
}
