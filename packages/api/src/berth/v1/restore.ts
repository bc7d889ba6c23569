import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { choice, flag, int32, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { objectsWrittenAnnotation, restoreSourceOf } from '../../volume/backup-annotations.ts';
import type { RestoredHostDirectory } from '../../volume/host-directories.ts';
import { operationRules } from './operation-rules.ts';
import { type RestoreObjects, restoreObjects } from './restore-objects.ts';

export interface RestoreClaim {
  readonly name: string;
  /** A `RestoreSource` as JSON. */
  readonly source: string;
}

interface RestoreSpec {
  readonly claims: readonly RestoreClaim[];
  readonly objects?: RestoreObjects;
}

export interface RestoreClaimStatus {
  readonly name: string;
  readonly nodeName: string;
  readonly directory: string;
  readonly step: 'Staging' | 'Staged' | 'Committing' | 'Committed' | 'Failed' | 'Discarding' | 'Discarded';
  readonly attempt: number;
  readonly replaced?: string;
  readonly wasLocked?: boolean;
  readonly progress?: string;
  readonly error?: string;
  readonly failedAt?: string;
  readonly hostDirectories?: readonly RestoredHostDirectory[];
  readonly recoveredTo?: string;
}

export interface RestoreStatus {
  readonly phase?: 'Staging' | 'Stopping' | 'Committing' | 'Aborting' | 'Completed' | 'Failed';
  readonly message?: string;
  readonly reason?: 'Cancelled';
  readonly claims?: readonly RestoreClaimStatus[];
  readonly podUids?: readonly string[];
  readonly finishedAt?: string;
  readonly conditions?: readonly Condition[];
  readonly warnings?: readonly string[];
}

export interface Restore extends ApiObject {
  readonly spec: RestoreSpec;
  readonly status?: RestoreStatus;
}

const claim: Message<RestoreClaim> = message({
  name: 'berth.v1.RestoreClaim',
  description: 'A claim and the data that it gets.',
  fields: {
    name: required(text(1, 'The name of a PersistentVolumeClaim with a local volume.')),
    source: required(
      text(
        2,
        'The data in a backup, as storedbackups/restore has signed it for this claim, or a snapshot or an upload.',
      ),
    ),
  },
});

const spec: Message<RestoreSpec> = message({
  name: 'berth.v1.RestoreSpec',
  description: 'What to restore. It cannot be changed.',
  fields: {
    claims: required(
      list(1, 'The claims that are restored together. Only with objects may there be none.', claim, {
        mayBeEmpty: true,
      }),
    ),
    objects: nested(
      2,
      `Keeps the volumes locked after the switch, until the Restore has the annotation ${objectsWrittenAnnotation} and no later revision runs.`,
      restoreObjects,
    ),
  },
});

const hostDirectory: Message<RestoredHostDirectory> = message({
  name: 'berth.v1.RestoredHostDirectory',
  description: 'A directory that a node has restored.',
  fields: {
    path: required(text(1, 'The path on the node.')),
    previous: text(2, 'Where its earlier contents are, if it had any.'),
  },
});

const claimStatus: Message<RestoreClaimStatus> = message({
  name: 'berth.v1.RestoreClaimStatus',
  description: 'The progress of one claim.',
  fields: {
    name: required(text(1, 'The name of the claim.')),
    nodeName: required(text(2, 'The node of its volume, or the one that takes the place of a removed node.')),
    directory: required(text(3, 'The directory of its volume.')),
    step: required(
      choice(4, 'What the node is doing, or has done.', {
        values: ['Staging', 'Staged', 'Committing', 'Committed', 'Failed', 'Discarding', 'Discarded'],
      }),
    ),
    attempt: required(int32(5, 'How often the staging was started.')),
    wasLocked: flag(6, 'The volume already waited for data when the restore began, so a failure does not unlock it.'),
    progress: text(7, 'How much of the data is on the node.'),
    error: text(8, 'Why the last attempt failed.'),
    failedAt: time(9, 'When it failed.'),
    hostDirectories: list(10, 'The host directories that were restored with the claim.', hostDirectory),
    replaced: text(11, 'The directory that keeps the data which a snapshot or an upload replaces.'),
    recoveredTo: time(12, 'If the archived log was asked for: PostgreSQL has every commit from before this time.'),
  },
});

const status: Message<RestoreStatus> = message({
  name: 'berth.v1.RestoreStatus',
  description: 'The progress and the result of a restore.',
  fields: {
    phase: choice(1, 'Absent while the restore waits. In Committing, it cannot be cancelled, and retries what fails.', {
      values: ['Staging', 'Stopping', 'Committing', 'Aborting', 'Completed', 'Failed'],
    }),
    message: text(2, 'What the restore is doing, or its result.'),
    claims: list(3, 'The progress of each claim.', claimStatus),
    podUids: texts(4, 'The pods that may have mounted a volume before it was locked.'),
    finishedAt: time(5, 'When the restore ended.'),
    conditions: list(6, 'Complete and Failed.', condition, mergedBy('type')),
    warnings: texts(7, 'Why the restored data may be unusable. They are set before any data is replaced.'),
    reason: choice(8, 'Set if the restore is aborted because a user cancelled it.', { values: ['Cancelled'] }),
  },
});

const restoreMessage: Message<Restore> = message({
  name: 'berth.v1.Restore',
  description:
    'Replaces the data of claims with that of a backup, a snapshot or an upload. Deleting it cancels it until data is replaced.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'What to restore.', spec)),
    status: nested(3, 'The progress and the result.', status),
  },
});

export function isRestoreFinished({ status }: Restore): boolean {
  return status?.phase === 'Completed' || status?.phase === 'Failed';
}

/** A step has failed after the restore became irreversible. */
export function isRestoreRetrying({ status }: Restore): boolean {
  return status?.phase === 'Committing' && (status.claims ?? []).some(({ error }) => error !== undefined);
}

/** All volumes have their restored data, and are still locked. */
export function isRestoreSwitched({ status }: Restore): boolean {
  return status?.phase === 'Committing' && (status.claims ?? []).every(({ step }) => step === 'Committed');
}

export function hasUnwrittenObjects({ metadata, spec }: Restore): boolean {
  return spec.objects !== undefined && metadata.annotations?.[objectsWrittenAnnotation] !== 'true';
}

export const restore: Kind<Restore> = kind({
  ...operationRules,
  kind: 'Restore',
  plural: 'restores',
  singular: 'restore',
  namespaced: true,
  message: restoreMessage,
  checkCreate({ spec: { claims, objects } }, errors) {
    if (objects === undefined && claims.length === 0) errors.required('spec.claims');
    for (const field of ['backup', 'target', 'namespace', 'stack'] as const) {
      const value = objects?.[field];
      if (objects && !objects.stack && field !== 'stack' && !value) errors.required(`spec.objects.${field}`);
      if (value)
        errors.invalidIf(
          `spec.objects.${field}`,
          value,
          checkDnsSubdomain(value.replace(/@(?:cluster|namespace)$/, '')),
        );
    }
    const names = new Set<string>();
    for (const [index, { name, source }] of claims.entries())
      errors.within(`spec.claims[${index}]`, () => {
        errors.invalidIf('name', name, checkDnsSubdomain(name));
        if (names.has(name)) errors.duplicate('name', name);
        names.add(name);
        if (restoreSourceOf(source) === undefined)
          errors.invalid('source', source, 'must be a source that a server has signed: use "berth backup restore"');
      });
  },
  checkUpdate(object, old, errors) {
    if (specDiffers(object, old)) errors.forbidden('spec', 'cannot be changed: create another Restore');
  },
  columns: [
    nameColumn,
    textColumn('Claims', 'The claims that get data.', ({ spec }) => spec.claims.map(({ name }) => name).join(',')),
    textColumn('Phase', 'Its state.', ({ status }) => status?.phase ?? 'Waiting'),
    textColumn('Message', 'Its progress or result.', ({ status }) => status?.message ?? ''),
    textColumn('Warnings', 'The number of entries in status.warnings.', ({ status }) =>
      String(status?.warnings?.length ?? 0),
    ),
    ageColumn,
  ],
});
