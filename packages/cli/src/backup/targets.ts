import { readFile } from 'node:fs/promises';
import { found, noneIfForbidden } from '@berth/api';
import {
  type BackupTarget,
  clusterBackupNamespace,
  findObject,
  patchForRestore,
  targetLocation,
  targetUrlError,
} from '@berth/api/backup';
import { targetWriteObstacle } from '@berth/api/internal';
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
}

export interface TargetFlags extends AccessFlags {
  readonly name: string;
  readonly namespaces?: string;
  readonly readOnly?: boolean;
}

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
  const given = [
    ['sshPrivateKey', '--ssh-key', await read(flags.sshKey)],
    ['sshKnownHosts', '--ssh-known-hosts', await read(flags.sshKnownHosts)],
    ['accessKeyId', '--s3-key-id', flags.s3KeyId],
    ['secretAccessKey', '--s3-secret-file', await read(flags.s3SecretFile)],
    ['region', '--s3-region', flags.s3Region],
    ['caCertificate', '--s3-ca', await read(flags.s3Ca)],
  ] as const;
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
  const { repositoryId, warnings } = await client.json<{ repositoryId: string; warnings: readonly string[] }>({
    method: 'POST',
    path: '/berth/v1/backup-target',
    body: {
      ...access,
      namespaces,
      readOnly,
      repositoryId: present?.spec.url === url ? present.spec.repositoryId : undefined,
    },
  });
  const stringData = { password: access.password, ...access.credentials };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: secretName }, stringData };
  await save(client, `/api/v1/namespaces/${clusterBackupNamespace}/secrets/${secretName}`, secret);
  await save(client, path, target(repositoryId));
  terminal.line(`backup target ${name} is ${url}${readOnly === true ? ' (read-only)' : ''}`);
  terminal.line('Keep the password and the credentials outside the cluster: no backup can be restored without them.');
  for (const warning of warnings) terminal.error(`Warning: ${warning}`);
  return 0;
}

export async function enableTarget(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  await patchForRestore(client, `${backupApi}/backuptargets/${encodeURIComponent(name)}`, { spec: { readOnly: null } });
  terminal.line(`backup target ${name} accepts backups`);
  return 0;
}
