import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, nested, text, texts } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsLabel, checkDnsSubdomain } from '../../text/name-format.ts';

/** The namespace of the Secrets of targets, and of the backups and schedules that cover the whole cluster. */
export const clusterBackupNamespace = 'kube-system';

export interface BackupTargetSpec {
  readonly url: string;
  readonly secretName: string;
  readonly repositoryId?: string;
  readonly namespaces?: readonly string[];
  readonly namespaceBackupsMax: number;
  readonly readOnly?: boolean;
}

export interface BackupTarget extends ApiObject {
  readonly spec: BackupTargetSpec;
}

const spec: Message<BackupTargetSpec> = message({
  name: 'berth.v1.BackupTargetSpec',
  description: 'Where backups are stored, and who may store them there.',
  fields: {
    url: required(text(1, 'A directory, or an SFTP or S3 location in the notation of restic.', { bytesMax: 1024 })),
    secretName: required(text(2, 'The Secret in kube-system with the password and the credentials.')),
    repositoryId: text(3, 'The ID of the restic repository. Berth sets it once, and then uses no other repository.'),
    namespaces: texts(4, 'The namespaces that may use the target, besides kube-system. If empty, all may.'),
    namespaceBackupsMax: filled(
      int32(5, 'How many backups of its own a namespace may have in the target.', { min: 0, default: 50 }),
    ),
    readOnly: flag(6, 'Allows restores, but no backups and no deletions.'),
  },
});

const backupTargetMessage: Message<BackupTarget> = message({
  name: 'berth.v1.BackupTarget',
  description: 'A place for backups.',
  fields: { ...apiObjectFields, spec: required(nested(2, 'The location and its users.', spec)) },
});

export type TargetLocation =
  | { readonly kind: 'directory' | 's3' }
  | { readonly kind: 'sftp'; readonly user: string; readonly host: string; readonly port: string };

const sftpForms = [
  /^sftp:(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*):[\w./@+=-]+$/,
  /^sftp:\/\/(?<user>\w[\w.-]*)@(?:(?<host>\w[\w.-]*)|\[(?<ip>[\da-f:]+)\])(?::(?<port>\d{1,5}))?\/[\w./@+=-]+$/,
];

/** Undefined for everything else that restic accepts, such as `rclone:`, which runs a program. */
export function targetLocation(url: string): TargetLocation | undefined {
  if (/^\/\P{Cc}+$/u.test(url)) return { kind: 'directory' };
  if (/^s3:(?:https?:\/\/)?\w[\w.-]*(?::\d{1,5})?\/\w[\w./=+-]*$/.test(url)) return { kind: 's3' };
  const { host, ip, port = '22', user } = sftpForms.map((form) => form.exec(url)?.groups).find(Boolean) ?? {};
  return user === undefined ? undefined : { kind: 'sftp', user, host: host ?? ip ?? '', port };
}

export function targetUrlError(url: string): string | undefined {
  return targetLocation(url) === undefined
    ? 'must be /DIRECTORY, sftp:USER@HOST:/DIRECTORY, sftp://USER@HOST:PORT//DIRECTORY or s3:https://HOST/BUCKET[/PREFIX]'
    : undefined;
}

export function mayUseTarget({ spec: { namespaces = [] } }: BackupTarget, namespace: string): boolean {
  return namespace === clusterBackupNamespace || namespaces.length === 0 || namespaces.includes(namespace);
}

/** Why the namespace cannot restore from the target with this name. Without a namespace, the target only has to exist. */
export function targetReadObstacle(
  target: BackupTarget | undefined,
  name: string,
  namespace?: string,
): string | undefined {
  if (target === undefined)
    return `there is no backup target ${JSON.stringify(name)}: an administrator sets one with "berth backup target set"`;
  if (namespace === undefined || mayUseTarget(target, namespace)) return undefined;
  return `the namespace ${namespace} may not use the backup target ${name}: an administrator can add it to spec.namespaces`;
}

/** Why the namespace cannot back up to the target with this name. It does not try the target. */
export function targetWriteObstacle(
  target: BackupTarget | undefined,
  name: string,
  namespace?: string,
): string | undefined {
  const readOnly = `the backup target ${name} is read-only: "berth backup target enable --name ${name}" allows backups`;
  return targetReadObstacle(target, name, namespace) ?? (target?.spec.readOnly === true ? readOnly : undefined);
}

export function raiseLimitAdvice(name: string, limit: number): string {
  return `An administrator can raise the limit with "berth backup target limit ${limit} --name ${name}"`;
}

export const backupTarget: Kind<BackupTarget> = kind({
  group: 'berth.dev',
  version: 'v1',
  kind: 'BackupTarget',
  plural: 'backuptargets',
  singular: 'backuptarget',
  namespaced: false,
  message: backupTargetMessage,
  verbs: allVerbs,
  subresources: [],
  jsonOnly: true,
  nameError: checkDnsLabel,
  checkCreate: checkTarget,
  checkUpdate: (target, _old, errors) => checkTarget(target, errors),
  columns: [
    nameColumn,
    textColumn('URL', 'Where the backups are stored.', ({ spec }) => spec.url),
    textColumn('Namespaces', 'Who may use the target.', ({ spec }) => spec.namespaces?.join(',') || '<all>'),
    textColumn('Mode', 'Whether backups may be written.', ({ spec }) => (spec.readOnly ? 'read-only' : 'read-write')),
    ageColumn,
  ],
});

function checkTarget({ spec: { secretName, url } }: BackupTarget, errors: FieldErrorList): void {
  errors.invalidIf('spec.url', url, targetUrlError(url));
  errors.invalidIf('spec.secretName', secretName, checkDnsSubdomain(secretName));
}
