import { checkNonNegative } from '../../core/v1/resource-validation.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { nameColumn, textColumn } from '../../kind/table-column.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { nested, quantity, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface CSIStorageCapacity extends ApiObject {
  readonly nodeTopology?: LabelSelector;
  readonly storageClassName: string;
  readonly capacity?: string;
  readonly maximumVolumeSize?: string;
}

const csiStorageCapacityMessage: Message<CSIStorageCapacity> = message({
  name: 'storage.v1.CSIStorageCapacity',
  description: 'The storage capacity that a CSI driver has available for a set of nodes.',
  fields: {
    ...apiObjectFields,
    nodeTopology: nested(2, 'Selects the nodes. Absent means all.', labelSelector, { immutable: true }),
    storageClassName: required(text(3, 'The name of the StorageClass.', { immutable: true, format: dnsSubdomain })),
    capacity: quantity(4, 'The available capacity.', { keepZero: true }),
    maximumVolumeSize: quantity(5, 'The size of the largest volume that can be created.', { keepZero: true }),
  },
  check: ({ capacity = '0' }, errors) => checkNonNegative({ capacity }, (name) => name, errors),
});

export const csiStorageCapacity: Kind<CSIStorageCapacity> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'CSIStorageCapacity',
  plural: 'csistoragecapacities',
  singular: 'csistoragecapacity',
  namespaced: true,
  message: csiStorageCapacityMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('StorageClassName', 'The name of the StorageClass.', (object) => object.storageClassName),
    textColumn('Capacity', 'The available capacity.', ({ capacity }) => capacity ?? ''),
  ],
});
