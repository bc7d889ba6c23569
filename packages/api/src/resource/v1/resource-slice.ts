import { type NodeSelector, nodeSelector } from '../../core/v1/node-affinity.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { flag, int64, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain } from '../../schema/text-formats.ts';
import type { TextFormat } from '../../schema/value-type.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type CounterSet, counterSet, type SliceDevice, sliceDevice } from './slice-device.ts';

export interface ResourcePool {
  readonly name: string;
  readonly generation: Int64;
  readonly resourceSliceCount: Int64;
}

const poolNameMax = 253;

/** Subdomains with slashes between them, e.g. `node-1/rack`. */
export const poolName: TextFormat = {
  name: 'pool name',
  check(text) {
    if (text.length > poolNameMax) return `must be no more than ${poolNameMax} bytes`;
    return text
      .split('/')
      .map(checkDnsSubdomain)
      .find((error) => error !== undefined);
  },
};

const resourcePool: Message<ResourcePool> = message({
  name: 'resource.v1.ResourcePool',
  description: 'A set of devices that a driver publishes in one or more slices.',
  fields: {
    name: required(
      text(1, 'The name of the pool. For node-local devices, usually the node name.', {
        format: poolName,
        immutable: true,
      }),
    ),
    generation: required(int64(2, 'The generation of the pool. Slices with a lower one are outdated.', { min: 0 })),
    resourceSliceCount: required(
      int64(3, 'How many slices it has.', { min: 1, rule: 'The number of slices in the pool.' }),
    ),
  },
});

export interface ResourceSliceSpec {
  readonly driver: string;
  readonly pool: ResourcePool;
  readonly nodeName?: string;
  readonly nodeSelector?: NodeSelector;
  readonly allNodes?: boolean;
  readonly devices?: readonly SliceDevice[];
  readonly perDeviceNodeSelection?: boolean;
  readonly sharedCounters?: readonly CounterSet[];
}

const resourceSliceSpec: Message<ResourceSliceSpec> = message({
  name: 'resource.v1.ResourceSliceSpec',
  description: 'The devices that a driver publishes.',
  fields: {
    driver: required(text(1, 'The name of the driver.', { format: dnsSubdomain, immutable: true })),
    pool: required(nested(2, 'The pool that the devices belong to.', resourcePool)),
    nodeName: text(3, 'The node that has the devices.', { keepZero: true, immutable: true }),
    nodeSelector: nested(4, 'Selects the nodes that can access the devices.', nodeSelector),
    allNodes: flag(5, 'Whether all nodes can access the devices.', { keepZero: true }),
    devices: list(6, 'The devices in this slice.', sliceDevice, { ...atomicList, itemsMax: 128, unique: 'name' }),
    perDeviceNodeSelection: flag(7, 'Whether each device specifies the nodes that can access it.', { keepZero: true }),
    sharedCounters: list(8, 'Counters that the devices share.', counterSet, {
      ...atomicList,
      itemsMax: 8,
      unique: 'name',
    }),
  },
  check: checkNodeSelection,
});

/** A slice must specify which nodes can access its devices. */
function checkNodeSelection(spec: ResourceSliceSpec, errors: FieldErrorList): void {
  const { allNodes, nodeName, nodeSelector: selector, perDeviceNodeSelection } = spec;
  const given = Object.entries({ nodeName, nodeSelector: selector, allNodes, perDeviceNodeSelection })
    .filter(([, value]) => value !== undefined && value !== false && value !== '')
    .map(([name]) => `\`${name}\``);
  const wanted = 'exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required';
  if (given.length === 0) errors.required('', wanted);
  if (given.length > 1) errors.invalid('', `{${given.join(', ')}}`, `${wanted}, but multiple fields are set`);
}

export interface ResourceSlice extends ApiObject {
  readonly spec: ResourceSliceSpec;
}

const resourceSliceMessage: Message<ResourceSlice> = message({
  name: 'resource.v1.ResourceSlice',
  description: 'A set of devices that a driver makes available.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(2, 'The published devices.', resourceSliceSpec)),
  },
});

export const resourceSlice: Kind<ResourceSlice> = kind({
  group: 'resource.k8s.io',
  version: 'v1',
  kind: 'ResourceSlice',
  plural: 'resourceslices',
  singular: 'resourceslice',
  namespaced: false,
  message: resourceSliceMessage,
  verbs: allVerbs,
  subresources: [],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  noEffect: 'dynamic resource allocation is not supported yet',
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('Node', 'The node that has the devices.', ({ spec }) => spec.nodeName ?? '<unset>'),
    textColumn('Driver', 'The name of the driver.', ({ spec }) => spec.driver),
    textColumn('Pool', 'The pool of the devices.', ({ spec }) => spec.pool.name),
    ageColumn,
  ],
  selectableFields: {
    'spec.nodeName': ({ spec }) => spec.nodeName,
    'spec.driver': ({ spec }) => spec.driver,
    'spec.pool.name': ({ spec }) => spec.pool.name,
  },
});
