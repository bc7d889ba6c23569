import { type KeyRange, prefixRange } from '@berth/store';
import type { ObjectName } from '../contract/stored-object.ts';

/** The key prefix of all API objects. Berth's internal keys are under `/berth/`. */
const registryPrefix = '/registry/';

/** The part of a kind that determines its keys. All versions share the keys of the storage version. */
interface Resource {
  readonly resource: string;
  readonly conversion?: { readonly stored: { readonly resource: string } };
}

/** Where an object is stored: `/registry/pods/default/web-1`, `/registry/nodes/n1`. */
export function storageKey(kind: Resource, { namespace, name }: ObjectName): string {
  const resource = storedResource(kind);
  return namespace === undefined
    ? `${registryPrefix}${resource}/${name}`
    : `${registryPrefix}${resource}/${namespace}/${name}`;
}

/** All objects of a kind, or those in one namespace. */
export function storageRange(kind: Resource, namespace?: string): KeyRange {
  const resource = storedResource(kind);
  return prefixRange(
    namespace === undefined ? `${registryPrefix}${resource}/` : `${registryPrefix}${resource}/${namespace}/`,
  );
}

function storedResource({ resource, conversion }: Resource): string {
  return conversion?.stored.resource ?? resource;
}

/** The smallest key after `key`, where a list continues. */
export function nextKey(key: string): string {
  return `${key}\u0001`;
}

/** The reverse of `storageKey`; undefined for keys that are not objects of the API. */
export function parseStorageKey(key: string): (ObjectName & Pick<Resource, 'resource'>) | undefined {
  if (!key.startsWith(registryPrefix)) return undefined;
  const first = key.indexOf('/', registryPrefix.length);
  if (first < 0) return undefined;
  const resource = key.slice(registryPrefix.length, first);
  const second = key.indexOf('/', first + 1);
  if (second < 0) return { resource, name: key.slice(first + 1) };
  if (key.includes('/', second + 1)) return undefined;
  return { resource, namespace: key.slice(first + 1, second), name: key.slice(second + 1) };
}

/** `namespace/name`, or `name` for cluster-scoped kinds: the key that controllers and indexes use. */
export function objectKey({ namespace, name }: ObjectName): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

/** Whether the name can be part of a storage key. Other names need no lookup. */
export function isStorableName(name: string): boolean {
  return /^[\x21-\x2e\x30-\x7e]{1,253}$/.test(name);
}
