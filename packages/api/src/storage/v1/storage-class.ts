import { isMarkedDefault } from '../../core/v1/class-choice.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, type Column, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, list, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type Message, message } from '../../schema/message.ts';
import { qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain, checkQualifiedName } from '../../text/name-format.ts';

export interface TopologySelectorLabelRequirement {
  readonly key: string;
  readonly values: readonly string[];
}

const topologySelectorLabelRequirement: Message<TopologySelectorLabelRequirement> = message({
  name: 'core.v1.TopologySelectorLabelRequirement',
  description: 'A label that a node must have.',
  fields: {
    key: required(text(1, 'The label key.', { format: qualifiedName })),
    values: required(texts(2, 'The label must have one of these values.', atomicList)),
  },
  check({ values }, errors) {
    for (const index of repeatedIndexes(values)) errors.duplicate(`values[${index}]`, values[index]);
  },
});

export interface TopologySelectorTerm {
  readonly matchLabelExpressions?: readonly TopologySelectorLabelRequirement[];
}

const topologySelectorTerm: Message<TopologySelectorTerm> = message({
  name: 'core.v1.TopologySelectorTerm',
  description: 'Label requirements that a node must all meet.',
  atomic: true,
  fields: {
    matchLabelExpressions: list(1, 'The label requirements.', topologySelectorLabelRequirement, {
      ...atomicList,
      unique: 'key',
    }),
  },
});

export interface StorageClass extends ApiObject {
  readonly provisioner: string;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly reclaimPolicy?: string;
  readonly mountOptions?: readonly string[];
  readonly allowVolumeExpansion?: boolean;
  readonly volumeBindingMode?: string;
  readonly allowedTopologies?: readonly TopologySelectorTerm[];
}

const storageClassMessage: Message<StorageClass> = message({
  name: 'storage.v1.StorageClass',
  description: 'A class of storage for which volumes can be provisioned dynamically.',
  fields: {
    ...apiObjectFields,
    provisioner: required(text(2, 'The provisioner that creates the volumes.', { immutable: true })),
    parameters: textMap(3, 'Parameters for the provisioner.', { immutable: true }),
    reclaimPolicy: text(4, 'What happens to a volume after its claim is deleted.', {
      keepZero: true,
      default: 'Delete',
      values: ['Delete', 'Retain'],
      immutable: true,
    }),
    mountOptions: texts(5, 'Options for mounting the volumes.', atomicList),
    allowVolumeExpansion: flag(6, 'Whether volumes of this class can be expanded.', { keepZero: true }),
    volumeBindingMode: text(
      7,
      'Whether a volume is provisioned immediately, or when the first pod that uses it is scheduled.',
      {
        keepZero: true,
        default: 'Immediate',
        values: ['Immediate', 'WaitForFirstConsumer'],
        immutable: true,
      },
    ),
    allowedTopologies: list(8, 'The topologies in which volumes can be provisioned.', topologySelectorTerm, atomicList),
  },
  fill(storage) {
    if (storage.reclaimPolicy === '') delete storage.reclaimPolicy;
  },
  check({ provisioner, allowedTopologies = [] }, errors) {
    if (provisioner !== '') errors.invalidIf('provisioner', provisioner, checkQualifiedName(provisioner.toLowerCase()));
    const terms = allowedTopologies.map(({ matchLabelExpressions = [] }) =>
      String(matchLabelExpressions.map(({ key, values }) => `${key}=${values.toSorted()};`).sort()),
    );
    if (terms.includes('')) errors.required(`allowedTopologies[${terms.indexOf('')}].matchLabelExpressions`);
    for (const index of repeatedIndexes(terms))
      errors.duplicate(`allowedTopologies[${index}].matchLabelExpressions`, terms[index]);
  },
});

const storageNameColumn: Column<StorageClass> = {
  ...nameColumn,
  cell: (object) => `${object.metadata.name ?? ''}${isMarkedDefault(object) ? ' (default)' : ''}`,
};

export const storageClass: Kind<StorageClass> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'StorageClass',
  plural: 'storageclasses',
  singular: 'storageclass',
  shortNames: ['sc'],
  namespaced: false,
  message: storageClassMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  columns: [
    storageNameColumn,
    textColumn('Provisioner', 'The provisioner that creates the volumes.', ({ provisioner }) => provisioner),
    textColumn(
      'ReclaimPolicy',
      'What happens to a volume after its claim is deleted.',
      (object) => object.reclaimPolicy ?? '',
    ),
    textColumn(
      'VolumeBindingMode',
      'When volumes are provisioned and bound.',
      (object) => object.volumeBindingMode ?? '',
    ),
    textColumn('AllowVolumeExpansion', 'Whether volumes of this class can be expanded.', (object) =>
      String(object.allowVolumeExpansion === true),
    ),
    ageColumn,
  ],
});
