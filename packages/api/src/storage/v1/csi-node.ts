import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { filled, required } from '../../schema/field.ts';
import { int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type Message, message } from '../../schema/message.ts';
import { driverName, qualifiedName } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

export interface VolumeNodeResources {
  readonly count?: number;
}

const volumeNodeResources: Message<VolumeNodeResources> = message({
  name: 'storage.v1.VolumeNodeResources',
  description: 'The volume limit of a driver on a node.',
  fields: {
    count: int32(1, 'The maximum number of volumes.', { keepZero: true, min: 0 }),
  },
});

export interface CSINodeDriver {
  readonly name: string;
  readonly nodeID: string;
  readonly topologyKeys?: readonly string[];
  readonly allocatable?: VolumeNodeResources;
}

const csiNodeDriver: Message<CSINodeDriver> = message({
  name: 'storage.v1.CSINodeDriver',
  description: 'A CSI driver on a node.',
  fields: {
    name: required(text(1, 'The name of the driver.', { format: driverName })),
    nodeID: required(text(2, 'The ID by which the driver identifies the node.', { bytesMax: 256 })),
    topologyKeys: texts(3, "The node label keys that define the driver's topology.", {
      ...atomicList,
      each: { format: qualifiedName },
    }),
    allocatable: nested(4, 'The volume limit on this node.', volumeNodeResources),
  },
  check({ topologyKeys = [] }, errors) {
    for (const index of repeatedIndexes(topologyKeys)) errors.duplicate(`topologyKeys[${index}]`, topologyKeys[index]);
  },
});

export interface CSINodeSpec {
  readonly drivers: readonly CSINodeDriver[];
}

const csiNodeSpec: Message<CSINodeSpec> = message({
  name: 'storage.v1.CSINodeSpec',
  description: 'The CSI drivers of a node.',
  fields: {
    drivers: filled(list(1, 'The CSI drivers on the node.', csiNodeDriver, { ...mergedBy('name'), unique: 'name' })),
  },
});

export interface CSINode extends ApiObject {
  readonly spec: CSINodeSpec;
}

const csiNodeMessage: Message<CSINode> = message({
  name: 'storage.v1.CSINode',
  description: 'The CSI drivers installed on a node. It has the same name as the node.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The CSI drivers on the node.', csiNodeSpec, { default: { drivers: [] } })),
  },
});

export const csiNode: Kind<CSINode> = kind({
  group: 'storage.k8s.io',
  version: 'v1',
  kind: 'CSINode',
  plural: 'csinodes',
  singular: 'csinode',
  namespaced: false,
  message: csiNodeMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  columns: [
    nameColumn,
    numberColumn('Drivers', 'The number of drivers.', ({ spec }) => spec?.drivers.length ?? 0),
    ageColumn,
  ],
});
