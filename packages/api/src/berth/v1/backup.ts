import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { choice, flag, int32, list, nested, text, time } from '../../schema/field-builder.ts';
import { type FieldsOf, type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { clusterBackupNamespace } from './backup-target.ts';
import { type BackupVolume, backupVolume } from './backup-volume.ts';
import { operationRules } from './operation-rules.ts';

/** What a Backup and a BackupSchedule have in common. */
export interface BackupContent {
  readonly target: string;
  /** `Namespace` or `Cluster`. */
  readonly scope: string;
}

export const backupContentFields: FieldsOf<BackupContent> = {
  target: filled(text(1, 'The name of the BackupTarget.', { default: 'default', bytesMax: 63 })),
  scope: filled(
    text(2, 'Namespace covers the namespace of this object. Cluster covers everything, and requires kube-system.', {
      values: ['Namespace', 'Cluster'],
      default: 'Namespace',
    }),
  ),
};

export function checkScope(
  { metadata, spec }: ApiObject & { readonly spec: BackupContent },
  errors: FieldErrorList,
): void {
  if (spec.scope === 'Cluster' && metadata.namespace !== clusterBackupNamespace)
    errors.invalid('spec.scope', spec.scope, `is allowed only in the namespace ${clusterBackupNamespace}`);
}

export interface BackupSpec extends BackupContent {
  readonly schedule?: string;
  readonly verify?: boolean;
}

const steps = ['Opening', 'Copying', 'Storing', 'VerifyingObjects', 'VerifyingVolumes', 'Expiring'] as const;

export interface BackupBatches {
  readonly waitingClaims?: number;
  readonly waitingNamespaces?: number;
  readonly unverifiedClaims?: number;
}

const batches: Message<BackupBatches> = message({
  name: 'berth.v1.BackupBatches',
  description: 'The work that remains after the current batch of claims.',
  fields: {
    waitingClaims: int32(1, 'The number of claims that later batches copy.'),
    waitingNamespaces: int32(2, 'The number of their namespaces that have no claim in the current batch.'),
    unverifiedClaims: int32(3, 'The number of claims that later batches verify.'),
  },
});

export interface BackupStatus {
  readonly phase?: 'Completed' | 'Failed' | 'PartiallyFailed' | 'Running';
  readonly attempts?: number;
  readonly startedAt?: string;
  readonly finishedAt?: string;
  readonly progress?: string;
  readonly message?: string;
  readonly verifiedAt?: string;
  /** A problem of a stored backup. */
  readonly warning?: string;
  readonly step?: (typeof steps)[number];
  readonly volumes?: readonly BackupVolume[];
  readonly batches?: BackupBatches;
  readonly storesInterim?: boolean;
  readonly interimAt?: string;
  readonly conditions?: readonly Condition[];
}

export interface Backup extends ApiObject {
  readonly spec: BackupSpec;
  readonly status?: BackupStatus;
}

const spec: Message<BackupSpec> = message({
  name: 'berth.v1.BackupSpec',
  description: 'What to back up, and where. It cannot be changed.',
  fields: {
    ...backupContentFields,
    schedule: text(3, 'The BackupSchedule in this namespace whose retention applies.', { bytesMax: 63 }),
    verify: flag(4, 'Restores the stored backup into temporary directories and compares every file.'),
  },
});

const status: Message<BackupStatus> = message({
  name: 'berth.v1.BackupStatus',
  description: 'The progress and the result of a backup.',
  fields: {
    phase: choice(1, 'Absent while the backup waits. With PartiallyFailed, some data is missing or not consistent.', {
      values: ['Running', 'Completed', 'PartiallyFailed', 'Failed'],
    }),
    attempts: int32(2, 'How often the backup was started. A leader of an older version starts it again.'),
    startedAt: time(3, 'When the last attempt began.'),
    finishedAt: time(4, 'When the backup ended.'),
    progress: text(5, 'What a running backup is doing.'),
    message: text(6, 'What was stored, or why the backup failed.'),
    verifiedAt: time(7, 'When the backup was last verified successfully.'),
    warning: text(8, 'Why the verification or the removal of expired backups failed.'),
    step: choice(9, 'The step that a running backup has reached.', { values: steps }),
    volumes: list(10, 'The claims whose data belongs in the backup. With batches, only some are listed.', backupVolume),
    storesInterim: flag(11, 'The backup is storing what it has, while slow namespaces or further batches remain.'),
    interimAt: time(12, 'When it last tried that.'),
    conditions: list(13, 'Complete, Stored, Consistent and Verified.', condition, {
      listType: 'map',
      mapKeys: ['type'],
    }),
    batches: nested(14, 'Present if the backup has too many claims to list. The target has all results.', batches),
  },
});

const backupMessage: Message<Backup> = message({
  name: 'berth.v1.Backup',
  description: 'A request for a backup, and its result. Deleting it cancels a running backup, but deletes no data.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What to back up.', spec)),
    status: nested(3, 'The progress and the result.', status),
  },
});

/** Which copies of a stored backup are not known to show one instant, and why. */
export function inconsistencyOf({ conditions }: BackupStatus = {}): string | undefined {
  return conditions?.find(({ status, type }) => type === 'Consistent' && status !== 'True')?.message;
}

/** The backup has all its data, and has failed only because a copy does not show one instant. */
export function isOnlyInconsistent({ conditions }: BackupStatus = {}): boolean {
  return conditions?.some(({ reason, type }) => type === 'Complete' && reason === 'Inconsistent') === true;
}

export function isBackupFinished({ status }: Backup): boolean {
  return status?.phase !== undefined && status.phase !== 'Running';
}

export const backup: Kind<Backup> = kind({
  ...operationRules,
  kind: 'Backup',
  plural: 'backups',
  singular: 'backup',
  namespaced: true,
  message: backupMessage,
  checkCreate(object, errors) {
    checkScope(object, errors);
    const { schedule } = object.spec;
    if (schedule !== undefined) errors.invalidIf('spec.schedule', schedule, checkDnsSubdomain(schedule));
  },
  checkUpdate(object, old, errors) {
    if (specDiffers(object, old)) errors.forbidden('spec', 'cannot be changed: create another Backup');
  },
  columns: [
    nameColumn,
    textColumn('Scope', 'What the backup covers.', ({ spec }) => spec.scope),
    textColumn('Target', 'Where it is stored.', ({ spec }) => spec.target),
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'Its progress or result.', ({ status }) => status?.progress ?? status?.message ?? ''),
    ageColumn,
  ],
});
