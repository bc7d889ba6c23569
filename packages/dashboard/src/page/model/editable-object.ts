import { base64Encode, repeatsSecret } from '@berth/api';
import { formatYaml } from '@berth/api/basics';
import type { ManifestObject } from '@berth/client';
import type { ApiKind } from './api-kind.ts';
import { fieldsOf, hiddenValue, isSecret, secretText } from './object-yaml.ts';

type Fields = Readonly<Record<string, unknown>>;

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const serverMetadata = [
  'uid',
  'resourceVersion',
  'generation',
  'creationTimestamp',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
  'managedFields',
];
/** Annotations that programs keep up to date. */
const serverAnnotations = [
  lastApplied,
  'deployment.kubernetes.io/revision',
  'deprecated.daemonset.template.generation',
];

type StatusKind = Pick<ApiKind, 'subresources'>;

/** An object without the fields that a user does not write, so that changes to those never conflict. */
export function editablePart(object: ManifestObject, { subresources }: StatusKind): ManifestObject {
  const annotations = without(object.metadata.annotations, serverAnnotations);
  const metadata = {
    ...without(object.metadata, [...serverMetadata, 'annotations']),
    ...nonEmpty('annotations', annotations),
  };
  const { apiVersion, kind } = object;
  const rest = without(object, ['metadata', ...(subresources.includes('status') ? ['status'] : [])]);
  return { apiVersion, kind, metadata: metadata as ManifestObject['metadata'], ...rest };
}

/** The object to write: an editable part, with the other fields of the live object. */
export function withServerPart(
  edited: ManifestObject,
  live: ManifestObject,
  { subresources }: StatusKind,
): ManifestObject {
  const annotations = { ...edited.metadata.annotations, ...only(live.metadata.annotations, serverAnnotations) };
  const metadata = {
    ...edited.metadata,
    ...only(live.metadata, serverMetadata),
    ...nonEmpty('annotations', annotations),
  };
  return { ...edited, ...only(live, subresources.includes('status') ? ['status'] : []), metadata };
}

/** Stands for a value that cannot be shown as text. */
const binaryValue = '(binary)';
const placeholders: readonly unknown[] = [hiddenValue, binaryValue];

/**
 * The editor's text. All values of a Secret are in `stringData`, so that whatever is typed is plain text. Those that
 * still equal the values of `base` are hidden.
 */
export function editorText(
  object: ManifestObject,
  base: ManifestObject,
  { showSecrets }: { readonly showSecrets: boolean },
): string {
  if (!isSecret(object)) return formatYaml(object);
  const isHidden = (stored: unknown, key: string, value: unknown): boolean =>
    !showSecrets && fieldsOf(stored)[key] === value;
  const stringData = mapped(object['data'], (value, key) => {
    const text = secretText(value);
    if (isHidden(base['data'], key, value)) return hiddenValue;
    return text === undefined || placeholders.includes(text) ? binaryValue : text;
  });
  const annotations = mapped(object.metadata.annotations, (value, key) =>
    repeatsSecret(key, value) && isHidden(base.metadata.annotations, key, value) ? hiddenValue : value,
  );
  return formatYaml({
    ...without(object, ['data']),
    metadata: { ...object.metadata, ...nonEmpty('annotations', annotations) },
    ...nonEmpty('stringData', stringData),
  });
}

interface TypedSecret {
  readonly object: ManifestObject;
  readonly errors: readonly { readonly path: string; readonly message: string }[];
}

/** The reverse of `editorText`. */
export function withHiddenValues(typed: ManifestObject, base: ManifestObject): TypedSecret {
  if (!isSecret(base)) return { object: typed, errors: [] };
  const errors: TypedSecret['errors'][number][] = [];
  const restored = (path: string, stored: unknown, key: string): unknown => {
    if (!Object.hasOwn(fieldsOf(stored), key))
      errors.push({ path, message: `the key ${key} has no stored value; to rename a key, show the values first` });
    return fieldsOf(stored)[key];
  };
  if (typed['data'] !== undefined)
    errors.push({
      path: 'data',
      message: 'data would be read as base64; write the values as plain text below stringData',
    });
  if (typeof (typed['stringData'] ?? {}) !== 'object' || Array.isArray(typed['stringData']))
    errors.push({ path: 'stringData', message: 'stringData: expected a map of keys and values' });
  const data = mapped(typed['stringData'], (value, key) => {
    const path = `stringData[${key}]`;
    if (typeof value !== 'string') errors.push({ path, message: `the value of ${key} is not text; put it in quotes` });
    return placeholders.includes(value)
      ? restored(path, base['data'], key)
      : base64Encode(new TextEncoder().encode(String(value)));
  });
  const annotations = mapped(typed.metadata.annotations, (value, key) =>
    value === hiddenValue ? restored(`metadata.annotations[${key}]`, base.metadata.annotations, key) : value,
  );
  const metadata = { ...typed.metadata, ...nonEmpty('annotations', annotations) };
  const { apiVersion, kind } = typed;
  const rest = without(typed, ['metadata', 'data', 'stringData']);
  return { object: { apiVersion, kind, metadata, ...rest, ...nonEmpty('data', data) }, errors };
}

function without(map: unknown, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(map)).filter(([key]) => !keys.includes(key)));
}

function only(map: unknown, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(map)).filter(([key]) => keys.includes(key)));
}

function mapped(map: unknown, change: (value: unknown, key: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(map)).map(([key, value]) => [key, change(value, key)]));
}

function nonEmpty(field: string, map: Fields): Fields {
  return Object.keys(map).length === 0 ? {} : { [field]: map };
}
