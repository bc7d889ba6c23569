import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled, required } from '../../schema/field.ts';
import { list, nested, text } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

interface MigratedResource {
  readonly group: string;
  readonly resource: string;
}

const migratedResource: Message<MigratedResource> = message({
  name: 'meta.v1.GroupResource',
  description: 'A resource, in any version.',
  fields: {
    group: filled(text(1, 'The API group. Empty for the core group.')),
    resource: required(text(2, 'The plural resource name.')),
  },
});

interface StorageVersionMigrationSpec {
  readonly resource: MigratedResource;
}

const migrationSpec: Message<StorageVersionMigrationSpec> = message({
  name: 'storagemigration.v1.StorageVersionMigrationSpec',
  description: 'What to migrate.',
  fields: {
    resource: filled(nested(1, 'The resource whose objects are rewritten.', migratedResource, { immutable: true })),
  },
});

interface StorageVersionMigrationStatus {
  readonly conditions?: readonly Condition[];
  readonly resourceVersion?: string;
}

const migrationStatus: Message<StorageVersionMigrationStatus> = message({
  name: 'storagemigration.v1.StorageVersionMigrationStatus',
  description: 'The progress of a migration.',
  fields: {
    conditions: list(1, 'Running, then Succeeded or Failed.', condition, mergedBy('type')),
    resourceVersion: text(2, 'The revision of the store at which the migration began.'),
  },
});

export interface StorageVersionMigration extends ApiObject {
  readonly spec: StorageVersionMigrationSpec;
  readonly status?: StorageVersionMigrationStatus;
}

const migrationMessage: Message<StorageVersionMigration> = message({
  name: 'storagemigration.v1.StorageVersionMigration',
  description: 'Rewrites the stored objects of a resource in its current storage version.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'What to migrate.', migrationSpec)),
    status: nested(3, 'The progress of the migration.', migrationStatus, { default: {} }),
  },
});

/** `pods`, `widgets.example.com`. */
export function migratedResourceOf({ spec }: StorageVersionMigration): string {
  const { group, resource } = spec.resource;
  return group === '' ? resource : `${resource}.${group}`;
}

/** `Pending`, `Running`, `Succeeded` or `Failed`. */
export function migrationState({ status }: StorageVersionMigration): string {
  const holds = (type: string): boolean =>
    status?.conditions?.some((each) => each.type === type && each.status === 'True') === true;
  return ['Failed', 'Succeeded', 'Running'].find(holds) ?? 'Pending';
}

export const storageVersionMigration: Kind<StorageVersionMigration> = kind({
  group: 'storagemigration.k8s.io',
  version: 'v1',
  kind: 'StorageVersionMigration',
  plural: 'storageversionmigrations',
  singular: 'storageversionmigration',
  namespaced: false,
  message: migrationMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  prepareForCreate(migration) {
    migration.status = {};
  },
  columns: [
    nameColumn,
    textColumn('Resource', 'The resource whose objects are rewritten.', migratedResourceOf),
    textColumn('Status', 'Pending, Running, Succeeded or Failed.', migrationState),
    ageColumn,
  ],
});
