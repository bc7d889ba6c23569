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
  description: 'How much room a storage driver has left, for some nodes.',
  fields: {
    ...apiObjectFields,
    nodeTopology: nested(2, 'The nodes; all when absent.', labelSelector, { immutable: true }),
    storageClassName: required(text(3, 'The class that it is about.', { immutable: true, format: dnsSubdomain })),
    capacity: quantity(4, 'The room that is left.', { keepZero: true }),
    maximumVolumeSize: quantity(5, 'The largest volume that could be made.', { keepZero: true }),
  },
  check: ({ capacity = '0' }, faults) => checkNonNegative({ capacity }, (name) => name, faults),
});

export const csiStorageCapacity: Kind<CSIStorageCapacity> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'CSIStorageCapacity',
  plural: 'csistoragecapacities',
  singular: 'csistoragecapacity',
  shortNames: [],
  categories: [],
  namespaced: true,
  message: csiStorageCapacityMessage,
  verbs: allVerbs,
  subresources: [],
  nameFault: checkDnsSubdomain,
  columns: [
    nameColumn,
    textColumn('StorageClassName', 'The class that it is about.', (object) => object.storageClassName),
    textColumn('Capacity', 'The room that is left.', ({ capacity }) => capacity ?? ''),
  ],
  selectableFields: {},
});
