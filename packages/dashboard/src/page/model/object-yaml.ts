import { base64Decode, base64Encode, repeatsSecret } from '@berth/api';
import { formatYaml } from '@berth/api/basics';

type Fields = Readonly<Record<string, unknown>>;

export interface YamlOptions {
  readonly showManagedFields?: boolean;
  /** Without it, the values of a Secret are replaced by `hiddenValue`. */
  readonly showSecrets?: boolean;
}

/** It is not valid base64, so the server rejects a Secret that was copied with hidden values. */
export const hiddenValue = '(hidden)';
const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

/** An object as YAML, by default without `managedFields` and without the values of a Secret. */
export function objectYaml(object: object, { showManagedFields, showSecrets }: YamlOptions = {}): string {
  const { apiVersion, kind, metadata, ...rest } = showSecrets === true ? (object as Fields) : masked(object as Fields);
  const shown = showManagedFields === true ? metadata : { ...fieldsOf(metadata), managedFields: undefined };
  return formatYaml({ apiVersion, kind, metadata: shown, ...rest });
}

/**
 * Two versions of an object as YAML for a diff, without the fields that change with every write. A hidden value that
 * differs is marked, so that the diff shows which keys changed. An absent version is empty.
 */
export function comparedYaml(
  before: object | undefined,
  after: object | undefined,
  { showSecrets }: Pick<YamlOptions, 'showSecrets'> = {},
): { readonly before: string; readonly after: string } {
  const textOf = (object: Fields | undefined, earlier?: Fields): string => {
    if (object === undefined) return '';
    const { metadata, ...rest } = showSecrets === true ? withPlainValues(object) : masked(object, earlier);
    const { annotations, generation: _generation, resourceVersion: _version, ...kept } = fieldsOf(metadata);
    const { [lastApplied]: _applied, ...others } = fieldsOf(annotations);
    const shown = Object.keys(others).length === 0 ? kept : { ...kept, annotations: others };
    return objectYaml({ ...rest, metadata: shown }, { showSecrets: true });
  };
  return { before: textOf(before as Fields | undefined), after: textOf(after as Fields, before as Fields) };
}

export function isSecret(object: object): boolean {
  const { apiVersion = 'v1', kind } = object as Fields;
  return kind === 'Secret' && apiVersion === 'v1';
}

/** Undefined unless the value is base64 of UTF-8 text that encodes to the same value again. */
export function secretText(value: unknown): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(base64Decode(String(value)));
    return base64Encode(new TextEncoder().encode(text)) === value ? text : undefined;
  } catch {
    return undefined;
  }
}

/** Moves the values of a Secret that are text to `stringData`, so that a diff shows what an application will read. */
function withPlainValues(object: Fields): Fields {
  if (!isSecret(object)) return object;
  const entries = Object.entries(fieldsOf(object['data']));
  const { binary, text = [] } = Object.groupBy(entries, ([, value]) =>
    secretText(value) === undefined ? 'binary' : 'text',
  );
  const stringData = { ...mapValues(Object.fromEntries(text), secretText), ...fieldsOf(object['stringData']) };
  return {
    ...object,
    data: binary && Object.fromEntries(binary),
    stringData: Object.keys(stringData).length === 0 ? undefined : stringData,
  };
}

function masked(object: Fields, earlier?: Fields): Fields {
  if (!isSecret(object)) return object;
  const hide = (field: string): unknown => {
    if (object[field] === undefined) return undefined;
    const old = fieldsOf(earlier?.[field]);
    return mapValues(object[field], (value, key) =>
      Object.hasOwn(old, key) && old[key] !== value ? '(hidden, changed)' : hiddenValue,
    );
  };
  const metadata = fieldsOf(object['metadata']);
  const annotations =
    metadata['annotations'] &&
    mapValues(metadata['annotations'], (value, name) => (repeatsSecret(name, value) ? hiddenValue : value));
  return { ...object, metadata: { ...metadata, annotations }, data: hide('data'), stringData: hide('stringData') };
}

function mapValues(map: unknown, change: (value: unknown, key: string) => unknown): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(map)).map(([key, value]) => [key, change(value, key)]));
}

/** The fields of a JSON object; none for any other value. */
export function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}
