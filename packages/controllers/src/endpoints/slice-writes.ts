import {
  type Endpoint,
  type EndpointSlice,
  type EndpointSlicePort,
  type ObjectMeta,
  type Stored,
  sameValue,
} from '@berth/api';
import type { AnyObject, Write } from '../controller.ts';
import { compareText, objectKey } from '../object-key.ts';
import { controllerReference, isDeleting } from '../ownership.ts';
import { packSlices } from './slice-packing.ts';

export const sliceResource = 'endpointslices.discovery.k8s.io';

/** Endpoints that can share a slice: one address family, one set of ports. */
export interface SliceGroup {
  readonly addressType: string;
  readonly ports: readonly EndpointSlicePort[];
  readonly endpoints: readonly Endpoint[];
}

/** What all slices of one owner have in common. */
export interface SliceTemplate {
  readonly owner: AnyObject;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** Replaces `annotations` with some that describe the endpoints of one slice. */
  annotationsOf?(endpoints: readonly Endpoint[]): Readonly<Record<string, string>>;
}

/**
 * Updates the slices of one owner to contain these groups. A slice whose ports are no longer needed is reused instead
 * of deleted, so that a Service always has endpoints while its port changes.
 */
export function sliceWrites(
  groups: readonly SliceGroup[],
  existing: readonly Stored<EndpointSlice>[],
  template: SliceTemplate,
): readonly Write[] {
  const free = new Set(existing.filter((slice) => !isDeleting(slice)));
  const fitting = Map.groupBy(free, groupId);
  const matched = groups.map((group) => ({
    group,
    slices: (fitting.get(groupId(group)) ?? []).filter((slice) => free.delete(slice)),
  }));
  const writes = matched.flatMap(({ group, slices }) => {
    const spare = free.values().find(({ addressType }) => addressType === group.addressType);
    if (slices.length > 0 || spare === undefined) return groupWrites(group, slices, template);
    free.delete(spare);
    return groupWrites(group, [spare], template);
  });
  return [...writes, ...[...free].map(removal)];
}

/** Groups endpoints that came with their ports; the order of the groups is that of their ports. */
export function groupByPorts(
  addressType: string,
  endpoints: readonly { readonly endpoint: Endpoint; readonly ports: readonly EndpointSlicePort[] }[],
): readonly SliceGroup[] {
  const groups = new Map<string, { ports: readonly EndpointSlicePort[]; endpoints: Endpoint[] }>();
  for (const { endpoint, ports } of endpoints) {
    const id = portsId(ports);
    const group = groups.get(id) ?? { ports, endpoints: [] };
    group.endpoints.push(endpoint);
    groups.set(id, group);
  }
  return [...groups]
    .sort(([left], [right]) => compareText(left, right))
    .map(([, group]) => ({ addressType, ...group }));
}

/** Many endpoints share one array. */
const portsIds = new WeakMap<readonly EndpointSlicePort[], string>();

function portsId(ports: readonly EndpointSlicePort[] = []): string {
  const id =
    portsIds.get(ports) ??
    ports
      .map(
        ({ name = '', port = 0, protocol = 'TCP', appProtocol = '' }) => `${name}/${port}/${protocol}/${appProtocol}`,
      )
      .sort()
      .join(' ');
  portsIds.set(ports, id);
  return id;
}

function groupId({ addressType, ports }: Pick<EndpointSlice, 'addressType' | 'ports'>): string {
  return `${addressType} ${portsId(ports)}`;
}

function groupWrites(
  group: SliceGroup,
  slices: readonly Stored<EndpointSlice>[],
  template: SliceTemplate,
): readonly Write[] {
  const isStale = (slice: Stored<EndpointSlice>): boolean =>
    groupId(slice) !== groupId(group) ||
    !sameValue(ownMetadata(template, slice.endpoints ?? []), pickMetadata(slice.metadata));
  const { create, update, remove } = packSlices(group.endpoints, slices, isStale);
  return [
    ...create.map((endpoints): Write => {
      const metadata = {
        generateName: `${template.owner.metadata.name}-`,
        namespace: template.owner.metadata.namespace ?? '',
        ...ownMetadata(template, endpoints),
      };
      return { kind: 'create', resource: sliceResource, object: sliceOf(metadata, group, endpoints) };
    }),
    ...update.map(({ slice, endpoints }): Write => {
      const metadata = { ...withoutOwn(slice.metadata), ...ownMetadata(template, endpoints) };
      return { kind: 'update', resource: sliceResource, object: sliceOf(metadata, group, endpoints) };
    }),
    ...remove.map(removal),
  ];
}

function sliceOf<M extends ObjectMeta>(
  metadata: M,
  { addressType, ports }: SliceGroup,
  endpoints: readonly Endpoint[],
): Omit<EndpointSlice, 'metadata'> & { readonly metadata: M } {
  return { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, addressType, endpoints, ports };
}

type OwnMetadata = Pick<ObjectMeta, 'labels' | 'annotations' | 'ownerReferences'>;

/** The part of a slice's metadata that its controller decides on. */
function ownMetadata(template: SliceTemplate, endpoints: readonly Endpoint[]): OwnMetadata {
  const { owner, labels } = template;
  const annotations = template.annotationsOf?.(endpoints) ?? template.annotations;
  return {
    labels,
    ...(annotations === undefined || Object.keys(annotations).length === 0 ? {} : { annotations }),
    ownerReferences: [controllerReference(owner)],
  };
}

function pickMetadata({ labels, annotations, ownerReferences }: ObjectMeta): OwnMetadata {
  return {
    ...(labels === undefined ? {} : { labels }),
    ...(annotations === undefined ? {} : { annotations }),
    ...(ownerReferences === undefined ? {} : { ownerReferences }),
  };
}

function withoutOwn<M extends ObjectMeta>(metadata: M): Omit<M, keyof OwnMetadata> {
  const { labels: _labels, annotations: _annotations, ownerReferences: _owners, ...rest } = metadata;
  return rest;
}

function removal(slice: Stored<EndpointSlice>): Write {
  return { kind: 'delete', resource: sliceResource, key: objectKey(slice), uid: slice.metadata.uid };
}
