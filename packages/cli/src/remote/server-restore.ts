import { formatAge, formatBytes } from '@berth/api';
import { type BackupTarget, clusterBackupNamespace } from '@berth/api/backup';
import type { RepositoryAccess } from '@berth/restic';
import { type AccessFlags, accessFromFlags, backupApi, setTarget } from '../backup/targets.ts';
import type { ApiClient } from '../client/api-client.ts';
import { type AccountFlags, accountLines } from '../restore/earlier-accounts.ts';
import { serviceRoles } from '../service/service-files.ts';
import { confirmed } from '../terminal/confirmation.ts';
import { itemsOf } from '../volume/volume-access.ts';
import { chooseCluster, type LocalClusters } from './cluster-choice.ts';
import { formerCluster, moveWarnings } from './former-cluster.ts';
import {
  type Addition,
  type AdditionContext,
  checkMachine,
  installPackage,
  observeMachine,
} from './machine-addition.ts';
import {
  accessFlagNames,
  listRemoteBackups,
  type RemoteBackup,
  readRestoreRecord,
  remoteAccounts,
  restoreRemotely,
} from './remote-backups.ts';
import { finishRestore } from './restored-cluster.ts';
import { addServer, planServer, type ServerAdditionFlags, savedOption } from './server-addition.ts';
import { SshHost } from './ssh.ts';

export interface ServerRestoreFlags extends ServerAdditionFlags, AccessFlags, AccountFlags {
  readonly restoreFrom?: string;
  readonly backup?: string;
  readonly replaceOriginal?: boolean;
}

/** `berth server add`. With `--restore-from`, the machine first gets the data directory of a restored cluster. */
export async function addOrRestoreServer(
  context: AdditionContext & LocalClusters,
  destination: string,
  flags: ServerRestoreFlags,
): Promise<number> {
  const { restoreFrom: url } = flags;
  if (url === undefined) {
    const stray = ([...accessFlagNames, 'backup', 'replaceOriginal', 'revoke'] as const).find(
      (name) => flags[name] !== undefined,
    );
    if (stray === undefined) return await addServer(context, destination, flags);
    const flag = stray.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    throw new Error(`--${flag} applies only to a restore: name the backup target with --restore-from`);
  }
  if (flags.context !== undefined) throw new Error('--restore-from joins no cluster: omit --context');
  for (const option of flags.sshOption ?? []) savedOption(option);
  const access = await accessFromFlags(url, flags);
  const { known, path } = chooseCluster({ ...flags, newCluster: true }, context);
  const host = new SshHost(destination, flags);
  const addition = await observeMachine(context, { host, flags, role: 'server', given: flags.serverFlags }, undefined);
  const isInUse = serviceRoles.some(
    (role) => (addition.machine[role].flags ?? addition.machine[role].memberName) !== undefined,
  );
  if (isInUse) await requireSameRestore(addition, url, flags.backup);
  else if (!(await restore(addition, access, { ...flags, kubeconfig: path }))) return 1;
  // The former servers have the same CA and may still run, so their context is neither used nor changed.
  const own = known.filter(({ access }) => access.servers?.every(({ ssh }) => ssh?.destination === destination));
  return await addServer(context, destination, flags, {
    choice: { path, known: own },
    prepare: (client) => saveCredentials(addition, client, url, flags),
    finish: finishRestore,
  });
}

/** A machine that has a service is left as it is, unless this command has restored it and only needs to continue. */
async function requireSameRestore(addition: Addition, url: string, backup: string | undefined): Promise<void> {
  const { host, terminal } = addition;
  const record = await readRestoreRecord(addition);
  if (record?.url !== url || (backup ?? record.name) !== record.name)
    throw new Error(
      `${host.destination} already belongs to a cluster${record ? `, which was restored from the backup ${record.name} in ${record.url}` : ''}, and was not changed. Restore onto another machine, or erase its data, including its volumes, with "berth uninstall" on the machine`,
    );
  terminal.line(
    `${host.destination} was already restored from the backup ${record.name} (${record.startedAt}), and keeps its present data.`,
  );
}

/** Returns false if the user declines. The machine reads the target, because this computer may have no restic. */
async function restore(
  addition: Addition,
  access: RepositoryAccess,
  flags: ServerRestoreFlags & { readonly kubeconfig: string },
): Promise<boolean> {
  const { host, steps, terminal, world } = addition;
  const { ports } = await planServer(addition, undefined, []);
  await checkMachine(addition, { ca: undefined, cluster: undefined, ports });
  const source = { addition, access, program: await installPackage(addition) };
  const backups = (await steps.run('the backup target is read', () => listRemoteBackups(source))).filter(
    ({ namespace, scope }) => scope === 'Cluster' && namespace === clusterBackupNamespace,
  );
  const backup = backups.findLast(({ name }) => name === (flags.backup ?? name));
  if (backup === undefined) {
    const names = backups.slice(-10).map(({ name }) => name);
    const others =
      names.length === 0 ? '' : ` named ${JSON.stringify(flags.backup)}; the newest are ${names.join(', ')}`;
    throw new Error(`${access.url} has no backup of a whole cluster${others}`);
  }
  const former = await formerCluster(addition, flags.kubeconfig, access.url);
  const isTrial = former !== undefined && !flags.replaceOriginal;
  const start = isTrial
    ? 'The original cluster responds, so this is a trial: no service, schedule or notification starts before "berth backup target enable". If the restored cluster replaces the original, pass --replace-original.'
    : `The restored workloads start on ${host.destination} with their real Secrets.`;
  const accounts = await steps.run('the accounts in the backup are read', () => remoteAccounts(source, backup));
  const known = accounts.filter((each) => former?.revoked.includes(each));
  const revoke = [...new Set([...known, ...(flags.revoke ?? [])])];
  const lines = [
    ...findings(backup, backups, world.clock.wallMs()),
    ...(known.length > 0
      ? [`These accounts were revoked after the backup, and stay revoked: ${known.join(', ')}.`]
      : []),
    ...accountLines(accounts, { revoke }),
    ...(former ? moveWarnings(former) : []),
    `${start} So far, ${host.destination} has only got Berth's package.`,
  ];
  if (!(await confirmed(terminal, lines.join('\n'), flags.yes === true))) return false;
  await steps.run(`the backup ${backup.name} is checked, and its state is restored`, () =>
    restoreRemotely(source, backup, [
      '--yes',
      ...(isTrial ? ['--trial'] : []),
      ...revoke.map((each) => `--revoke=${each}`),
    ]),
  );
  return true;
}

function findings(backup: RemoteBackup, all: readonly RemoteBackup[], nowMs: number): readonly string[] {
  const { bytes, name, startedAt, volumes } = backup;
  const isComplete = ({ state }: RemoteBackup): boolean => state === 'Completed';
  const complete = all.findLast(isComplete);
  const which = backup === all.at(-1) ? `the newest of ${all.length}` : `but ${all.at(-1)?.name} is newer`;
  const lines = [
    `Found the backup ${name}, ${which}. It is ${formatAge(startedAt, nowMs)} old, and has ${volumes} ${volumes === 1 ? 'volume' : 'volumes'} with ${formatBytes(bytes)}.`,
    `This restores the state of ${startedAt} and none of the later writes.`,
  ];
  if (isComplete(backup)) return lines;
  const remedy = complete && ` For the newest complete one, of ${complete.startedAt}, pass --backup ${complete.name}.`;
  return [...lines, `Warning: some data of this backup is missing or not consistent.${remedy ?? ''}`];
}

/** The credentials in the backup may have been replaced since, and the node needs working ones for the volumes. */
async function saveCredentials(
  { terminal }: Addition,
  client: ApiClient,
  url: string,
  flags: AccessFlags,
): Promise<void> {
  for (const { metadata, spec } of await itemsOf<BackupTarget>(client, `${backupApi}/backuptargets`))
    if (spec.url === url) await setTarget(client, terminal, url, { ...flags, name: metadata.name ?? '' });
}
