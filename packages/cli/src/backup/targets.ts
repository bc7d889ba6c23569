import { readFile } from 'node:fs/promises';
import {
  type BackupTarget,
  clusterBackupNamespace,
  targetLocation,
  targetUrlError,
  targetWriteObstacle,
  trialReport,
} from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { findObject, found, patchForRestore, serversLack } from '@berth/client';
import { credentialKeys, type RepositoryAccess } from '@berth/restic';
import type { ApiClient } from '../client/api-client.ts';
import { save } from '../client/saved-object.ts';
import type { Terminal } from '../terminal/terminal.ts';

export interface AccessFlags {
  readonly passwordFile?: string;
  readonly sshKey?: string;
  readonly sshKnownHosts?: string;
  readonly s3KeyId?: string;
  readonly s3SecretFile?: string;
  readonly s3Region?: string;
  readonly s3Ca?: string;
  readonly s3NodeKeyId?: string;
  readonly s3NodeSecretFile?: string;
}

export interface TargetFlags extends AccessFlags {
  readonly name: string;
  readonly namespaces?: string;
  readonly readOnly?: boolean;
}

interface ProbedTarget {
  readonly repositoryId: string;
  /** Absent unless the nodes have keys of their own. */
  readonly nodesCanDelete?: boolean;
  readonly warnings: readonly string[];
}

const lockPaths = '*/locks/';

export const backupApi = '/apis/berth.dev/v1';

/** The paths of the targets that are directories. Empty if the user may not list targets. */
export async function targetDirectories(client: ApiClient): Promise<readonly string[]> {
  const targets = await found<{ readonly items: readonly BackupTarget[] }>(client, `${backupApi}/backuptargets`).then(
    (list) => list?.items ?? [],
    noneIfForbidden,
  );
  return targets.map(({ spec }) => spec.url).filter((url) => targetLocation(url)?.kind === 'directory');
}

/** Why the namespace cannot back up to the target. Undefined also if the user may not read targets. */
export function knownTargetObstacle(client: ApiClient, name: string, namespace?: string): Promise<string | undefined> {
  return found<BackupTarget>(client, `${backupApi}/backuptargets/${encodeURIComponent(name)}`).then(
    (target) => targetWriteObstacle(target, name, namespace),
    (error: unknown) => void noneIfForbidden(error),
  );
}

/** Reads the files that the flags name. */
export async function accessFromFlags(url: string, flags: AccessFlags): Promise<RepositoryAccess> {
  const location = targetLocation(url);
  if (location === undefined) throw new Error(`the target ${targetUrlError(url)}, got ${JSON.stringify(url)}`);
  const read = async (file: string | undefined) => file && (await readFile(file, 'utf8')).trim();
  const password = await read(flags.passwordFile);
  if (!password || password.includes('\n'))
    throw new Error('--password-file must name a file with the password of the target on one line');
  const nodeSecret = await read(flags.s3NodeSecretFile);
  const given = [
    ['sshPrivateKey', '--ssh-key', await read(flags.sshKey)],
    ['sshKnownHosts', '--ssh-known-hosts', await read(flags.sshKnownHosts)],
    ['accessKeyId', '--s3-key-id', flags.s3KeyId],
    ['secretAccessKey', '--s3-secret-file', await read(flags.s3SecretFile)],
    ['region', '--s3-region', flags.s3Region],
    ['caCertificate', '--s3-ca', await read(flags.s3Ca)],
    ['nodeAccessKeyId', '--s3-node-key-id', flags.s3NodeKeyId],
    ['nodeSecretAccessKey', '--s3-node-secret-file', nodeSecret],
  ] as const;
  if (!flags.s3NodeKeyId !== !nodeSecret)
    throw new Error('expected both --s3-node-key-id and --s3-node-secret-file, got one');
  const { optional, required }: Readonly<Record<'optional' | 'required', readonly string[]>> =
    credentialKeys[location.kind];
  for (const [key, flag, value] of given) {
    if (!value && required.includes(key)) throw new Error(`the target ${url} needs ${flag}`);
    if (value && ![...required, ...optional].includes(key))
      throw new Error(`${flag} does not apply to the target ${url}`);
  }
  return {
    url,
    password,
    credentials: Object.fromEntries(given.flatMap(([key, , value]) => (value ? [[key, value]] : []))),
  };
}

/** Saves nothing unless a server can open the repository with these credentials. */
export async function setTarget(
  client: ApiClient,
  terminal: Terminal,
  url: string,
  flags: TargetFlags,
): Promise<number> {
  const { name } = flags;
  const access = await accessFromFlags(url, flags);
  const path = `${backupApi}/backuptargets/${encodeURIComponent(name)}`;
  const present = (await findObject(client, path)) as BackupTarget | undefined;
  const readOnly = flags.readOnly ?? present?.spec.readOnly;
  const secretName = present?.spec.secretName ?? `backup-target-${name}`;
  const namespaces = flags.namespaces?.split(',').filter(Boolean) ?? present?.spec.namespaces;
  const target = (repositoryId?: string) => ({
    apiVersion: 'berth.dev/v1',
    kind: 'BackupTarget',
    metadata: { name },
    spec: { ...present?.spec, url, secretName, repositoryId, namespaces, readOnly },
  });
  await save(client, path, target(), { dryRun: 'All' });
  terminal.status(`opening ${url}`);
  const { nodesCanDelete, repositoryId, warnings } = await client.json<ProbedTarget>({
    method: 'POST',
    path: '/berth/v1/backup-target',
    body: {
      ...access,
      name,
      namespaces,
      readOnly,
      repositoryId: present?.spec.url === url ? present.spec.repositoryId : undefined,
    },
  });
  if (flags.s3NodeKeyId && readOnly !== true && nodesCanDelete !== false)
    throw new Error(
      nodesCanDelete
        ? `nothing was saved: the keys for nodes have deleted a test snapshot. Allow them to delete only below ${lockPaths}`
        : 'nothing was saved: the servers cannot give nodes their own keys yet. Run "berth upgrade"',
    );
  const stringData = { password: access.password, ...access.credentials };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: secretName }, stringData };
  await save(client, `/api/v1/namespaces/${clusterBackupNamespace}/secrets/${secretName}`, secret);
  await save(client, path, target(repositoryId));
  terminal.line(`backup target ${name} is ${url}${readOnly === true ? ' (read-only)' : ''}`);
  terminal.line('Keep the password and the credentials outside the cluster: no backup can be restored without them.');
  if (nodesCanDelete === false)
    terminal.line('The nodes cannot delete backups: the target has refused that for their keys.');
  else if (targetLocation(url)?.kind === 's3' && !flags.s3NodeKeyId)
    terminal.error(
      `Warning: the nodes get the keys with which the servers delete backups. To prevent that, create keys that may delete only below ${lockPaths}, and pass them with --s3-node-key-id and --s3-node-secret-file`,
    );
  for (const warning of warnings) terminal.error(`Warning: ${warning}`);
  return 0;
}

const trialPath = `${backupApi}/namespaces/${trialReport.namespace}/healthreports/${trialReport.name}`;

export async function isTrialRestore(client: ApiClient): Promise<boolean> {
  return (await findObject(client, trialPath)) !== undefined;
}

/** Takes the target over first, so that the earlier writer is locked out before this cluster writes. */
export async function enableTarget(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  const hasOwners = !(await serversLack(client, 'targetOwners'));
  if (hasOwners) await client.json({ method: 'POST', path: '/berth/v1/backup-target', body: { takeOver: name } });
  await patchForRestore(client, `${backupApi}/backuptargets/${encodeURIComponent(name)}`, { spec: { readOnly: null } });
  terminal.line(`backup target ${name} accepts backups${hasOwners ? ' from this cluster, and from no other' : ''}`);
  if (!(await isTrialRestore(client))) return 0;
  await client.json({ method: 'DELETE', path: trialPath });
  terminal.line('this cluster is no longer a trial restore: its services, schedules and notifications start');
  return 0;
}

export async function limitTarget(client: ApiClient, terminal: Terminal, name: string, count: number): Promise<number> {
  const path = `${backupApi}/backuptargets/${encodeURIComponent(name)}`;
  await patchForRestore(client, path, { spec: { namespaceBackupsMax: count } });
  terminal.line(`each namespace may have ${count} backups in the target ${name}`);
  return 0;
}
