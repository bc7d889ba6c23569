import type { ManagedFieldsEntry } from '../meta/v1/object-meta.ts';
import { type FieldSet, isEmpty, noFields, union } from './field-set.ts';
import { decodeFields, encodeFields } from './fields-v1.ts';

/** A field manager. The same name counts as a separate manager for each operation and subresource. */
export interface Manager {
  readonly name: string;
  readonly operation: 'Apply' | 'Update';
  /** The API version that the field paths refer to. */
  readonly apiVersion: string;
  /** Empty for the object itself. */
  readonly subresource: string;
}

/** The manager of the controllers, the scheduler and the agents. A client that uses the name only loses protection. */
export const ownManager = 'berth-control-plane';
/** Shares the spec fields that Berth changes in a client's object, because rules of other programs name it. */
export const controllerManager = 'kube-controller-manager';
/** The manager of the existing fields when an object without managedFields is applied for the first time. */
export const unknownManager = 'before-first-apply';

/** Berth never applies, so an applier of the same name is a client like any other. */
export function isOwnEntry({ manager, operation }: ManagedFieldsEntry): boolean {
  return (manager === ownManager || manager === controllerManager) && operation === 'Update';
}

export interface Ownership extends Manager {
  readonly fields: FieldSet;
  /** RFC 3339; absent when only owners have changed since. */
  readonly time?: string | undefined;
}

/** By `managerKey`. */
export type Owners = ReadonlyMap<string, Ownership>;

/** An applier is the same manager in every API version; an updater is not. */
export function managerKey({ name, operation, apiVersion, subresource }: Manager): string {
  return JSON.stringify([operation, name, operation === 'Apply' ? '' : apiVersion, subresource]);
}

/** Undefined if an entry is malformed. */
export function decodeOwners(entries: readonly ManagedFieldsEntry[]): Owners | undefined {
  const owners = new Map<string, Ownership>();
  for (const {
    manager = '',
    operation,
    apiVersion = '',
    subresource = '',
    time,
    fieldsType,
    fieldsV1 = {},
  } of entries) {
    const fields = decodeFields(fieldsV1);
    if (operation !== 'Apply' && operation !== 'Update') return undefined;
    if (apiVersion === '' || fieldsType !== 'FieldsV1' || fields === undefined) return undefined;
    const owner: Ownership = { name: manager, operation, apiVersion, subresource, fields, time };
    owners.set(managerKey(owner), owner);
  }
  return owners;
}

/** Sorted as in Kubernetes: Apply before Update, then by time. */
export function encodeOwners(owners: Owners): readonly ManagedFieldsEntry[] {
  return [...owners.values()].toSorted(inOrder).map(({ name, operation, apiVersion, subresource, fields, time }) => ({
    manager: name,
    operation,
    apiVersion,
    ...(time === undefined ? {} : { time }),
    fieldsType: 'FieldsV1',
    fieldsV1: encodeFields(fields),
    ...(subresource === '' ? {} : { subresource }),
  }));
}

/** The same order for encoded entries. */
export function entryOrder(one: ManagedFieldsEntry, other: ManagedFieldsEntry): number {
  return (
    compare(one.operation ?? '', other.operation ?? '') ||
    compare(one.time ?? '', other.time ?? '') ||
    compare(one.manager ?? '', other.manager ?? '') ||
    compare(one.apiVersion ?? '', other.apiVersion ?? '') ||
    compare(one.subresource ?? '', other.subresource ?? '')
  );
}

function inOrder(one: Ownership, other: Ownership): number {
  return (
    compare(one.operation, other.operation) ||
    compare(one.time ?? '', other.time ?? '') ||
    compare(one.name, other.name) ||
    compare(one.apiVersion, other.apiVersion) ||
    compare(one.subresource, other.subresource)
  );
}

function compare(one: string, other: string): number {
  if (one === other) return 0;
  return one < other ? -1 : 1;
}

/** The maximum number of Update entries of clients. Older ones are merged. */
export const updatersMax = 10;
const mergedName = 'ancient-changes';

/** Merges the oldest Update entries, separately for each API version, until the limit is met. */
export function limitUpdaters(owners: Owners): Owners {
  const updaters = [...owners].filter(
    ([, { name, operation }]) => operation === 'Update' && !isOwnEntry({ manager: name, operation }),
  );
  let surplus = updaters.length - updatersMax;
  if (surplus <= 0) return owners;
  const limited = new Map(owners);
  const oldest = new Map<string, string>();
  updaters.sort(([a, one], [b, other]) => compare(one.time ?? '', other.time ?? '') || compare(a, b));
  for (const [key, { apiVersion, time }] of updaters) {
    if (surplus === 0) break;
    const first = oldest.get(apiVersion);
    if (first === undefined) {
      oldest.set(apiVersion, key);
      continue;
    }
    const merged: Manager = { name: mergedName, operation: 'Update', apiVersion, subresource: '' };
    const mergedKey = managerKey(merged);
    const parts = new Set([limited.has(mergedKey) ? mergedKey : first, key === mergedKey ? first : key]);
    const fields = [...parts].map((part) => limited.get(part)?.fields ?? noFields).reduce(union);
    for (const part of parts) limited.delete(part);
    limited.set(mergedKey, { ...merged, fields, time });
    surplus -= 1;
  }
  return limited;
}

export function withoutEmptyOwners(owners: Owners): Owners {
  return new Map([...owners].filter(([, { fields }]) => !isEmpty(fields)));
}
