import { base64Decode, base64Encode, formatYaml, repeatsSecret } from '@berth/api';
import type { ManifestObject } from '@berth/client';
import type { ApiKind } from './api-kind.ts';
import { fieldsOf, hiddenValue, isSecret } from './object-yaml.ts';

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

/** The editor's text. A Secret's values that still equal those of `base` are hidden; the others are decoded if they are text. */
export function editorText(
  object: ManifestObject,
  base: ManifestObject,
  { showSecrets }: { readonly showSecrets: boolean },
): string {
  if (!isSecret(object)) return formatYaml(object);
  const isHidden = (stored: unknown, key: string, value: unknown): boolean =>
    !showSecrets && fieldsOf(stored)[key] === value;
  const data: [string, unknown][] = [];
  const stringData: [string, unknown][] = [];
  for (const [key, value] of Object.entries(fieldsOf(object['data']))) {
    const text = decoded(value);
    if (isHidden(base['data'], key, value)) data.push([key, hiddenValue]);
    else if (text === undefined) data.push([key, value]);
    else stringData.push([key, text]);
  }
  const annotations = mapped(object.metadata.annotations, (value, key) =>
    repeatsSecret(key, value) && isHidden(base.metadata.annotations, key, value) ? hiddenValue : value,
  );
  return formatYaml({
    ...without(object, ['data']),
    metadata: { ...object.metadata, ...nonEmpty('annotations', annotations) },
    ...nonEmpty('data', Object.fromEntries(data)),
    ...nonEmpty('stringData', Object.fromEntries(stringData)),
  });
}

/** The reverse of `editorText`. `lostKeys` have a hidden value that `base` does not have. */
export function withHiddenValues(
  typed: ManifestObject,
  base: ManifestObject,
): { readonly object: ManifestObject; readonly lostKeys: readonly string[] } {
  if (!isSecret(base)) return { object: typed, lostKeys: [] };
  const lostKeys: string[] = [];
  const restored = (value: unknown, key: string, stored: unknown): unknown => {
    if (value !== hiddenValue) return value;
    if (!Object.hasOwn(fieldsOf(stored), key)) lostKeys.push(key);
    return fieldsOf(stored)[key];
  };
  // A value of another type stays as it is, and the server rejects it.
  const encoded = (value: unknown): unknown =>
    typeof value === 'string' && value !== hiddenValue ? base64Encode(new TextEncoder().encode(value)) : value;
  const data = mapped({ ...fieldsOf(typed['data']), ...mapped(typed['stringData'], encoded) }, (value, key) =>
    restored(value, key, base['data']),
  );
  const annotations = mapped(typed.metadata.annotations, (value, key) =>
    restored(value, key, base.metadata.annotations),
  );
  const isMalformed = ['data', 'stringData'].some(
    (field) => typeof (typed[field] ?? {}) !== 'object' || Array.isArray(typed[field]),
  );
  if (isMalformed) return { object: typed, lostKeys: [] };
  const metadata = { ...typed.metadata, ...nonEmpty('annotations', annotations) };
  const { apiVersion, kind } = typed;
  return {
    object: {
      apiVersion,
      kind,
      metadata,
      ...without(typed, ['metadata', 'data', 'stringData']),
      ...nonEmpty('data', data),
    },
    lostKeys,
  };
}

/** Undefined unless the value is base64 of UTF-8 text that encodes to the same value again. */
function decoded(value: unknown): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(base64Decode(String(value)));
    return text !== hiddenValue && base64Encode(new TextEncoder().encode(text)) === value ? text : undefined;
  } catch {
    return undefined;
  }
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
