import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, none, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { int64, json } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface ControllerRevision extends ApiObject {
  readonly data?: Readonly<Record<string, unknown>>;
  readonly revision: Int64;
}

const controllerRevisionMessage: Message<ControllerRevision> = message({
  name: 'apps.v1.ControllerRevision',
  description: 'An immutable snapshot of a workload revision, used for updates and rollbacks.',
  fields: {
    ...apiObjectFields,
    data: json(2, 'The serialized state of the revision.', { immutable: true }),
    revision: required(int64(3, 'The revision number. Higher is newer.', { min: 0 })),
  },
});

export const controllerRevision: Kind<ControllerRevision> = kind({
  group: 'apps',
  version: 'v1',
  kind: 'ControllerRevision',
  plural: 'controllerrevisions',
  singular: 'controllerrevision',
  namespaced: true,
  message: controllerRevisionMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  checkCreate: ({ data }, errors) => {
    if (data === undefined) errors.required('data', 'data is mandatory');
  },
  columns: [
    nameColumn,
    textColumn('Controller', 'The workload that owns the revision.', ({ metadata }) => {
      const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
      return owner === undefined ? none : `${owner.kind.toLowerCase()}.${owner.apiVersion.split('/')[0]}/${owner.name}`;
    }),
    numberColumn('Revision', 'The revision number.', ({ revision }) => revision),
    ageColumn,
  ],
});
