import { type YamlDocument, YamlError } from '@berth/api';
import { readYaml } from '@berth/api/basics';

export interface ManifestObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly [field: string]: unknown;
}

/** One object from a file, with the source positions of its fields. */
export interface Manifest {
  /** The file name as the user gave it. */
  readonly source: string;
  readonly object: ManifestObject;
  /**
   * The `file:line:column` of a field path such as `spec.containers[0].image`, or of its nearest parent if the field is
   * absent.
   */
  locate(fieldPath: string): string;
}

/** The text is a Compose file instead of a manifest. */
export class ComposeFileError extends Error {}

/** Generous limits for the user's own files. Only exponential alias expansion reaches them. */
const bounds = { depth: 500, entries: 10_000_000 };

/**
 * Parses the objects of a YAML or JSON text in order. It accepts multiple documents and flattens Lists of any kind.
 * Throws with `file:line:column` on the first error, and calls `warn` for likely mistakes.
 */
export function parseManifests(
  source: string,
  content: string,
  warn: (message: string) => void = () => undefined,
): readonly Manifest[] {
  return documentsOf(source, content).flatMap((document) => {
    const place = (fieldPath: string): string => placeText(source, document.placeOf(fieldPath));
    for (const { path, place: at } of document.duplicates)
      warn(`${placeText(source, at)}: duplicate key ${path}; the last value is used`);
    return objectsIn(document.value, { source, path: '', place });
  });
}

function documentsOf(source: string, content: string): readonly YamlDocument[] {
  try {
    return readYaml(content, bounds);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw new Error(`${placeText(source, error.place)}: ${error.message}`, { cause: error });
  }
}

export function placeText(source: string, { column, line }: YamlError['place']): string {
  return `${source}:${line}:${column}`;
}

/** Where an object was found. */
interface ObjectLocation {
  readonly source: string;
  /** The path from the document root to the object. */
  readonly path: string;
  place(fieldPath: string): string;
}

type Fields = Partial<ManifestObject> & { readonly items?: unknown };

function objectsIn(value: unknown, location: ObjectLocation): readonly Manifest[] {
  if (value === null || value === undefined) return [];
  const { path, place, source } = location;
  if (typeof value !== 'object' || Array.isArray(value))
    throw new Error(`${place(path)}: expected an object with apiVersion and kind, got ${describeValue(value)}`);
  const object: Fields = value;
  if ('services' in value && object.apiVersion === undefined && object.kind === undefined)
    throw new ComposeFileError(
      `${place(path)}: this is a Compose file, not a manifest; use "berth stack deploy", or "berth plan --stack NAME --compose-file FILE"`,
    );
  for (const field of ['apiVersion', 'kind'] as const) {
    if (typeof object[field] !== 'string' || object[field] === '')
      throw new Error(`${place(path)}: ${field} must be a non-empty string, got ${describeValue(object[field])}`);
  }
  if (isList(object)) {
    return (object.items ?? []).flatMap((item, index) =>
      objectsIn(withKindOf(object, item), { ...location, path: `${path === '' ? '' : `${path}.`}items[${index}]` }),
    );
  }
  if (object.kind === 'Kustomization' && object.apiVersion?.startsWith('kustomize.config.k8s.io/') === true) {
    throw new Error(`${place(path)}: a Kustomization is not an API object; pass its directory with -k`);
  }
  const name = object.metadata?.name;
  if (typeof name !== 'string' || name === '')
    throw new Error(
      `${place(path)}: metadata.name of ${object.kind} must be a non-empty string, got ${describeValue(name)}`,
    );
  const locate = (fieldPath: string): string =>
    place([path, fieldPath].filter((part) => part !== '').join(fieldPath.startsWith('[') ? '' : '.'));
  return [{ source, object: object as ManifestObject, locate }];
}

/** Matches `List` and typed lists such as `ConfigMapList`. */
function isList(object: Fields): object is Fields & { readonly items?: readonly unknown[] | null } {
  const { items, kind } = object;
  return kind === 'List' || (kind?.endsWith('List') === true && Array.isArray(items));
}

/** Items of a typed list may omit their kind. */
function withKindOf({ apiVersion, kind }: Fields, item: unknown): unknown {
  if (kind === 'List' || typeof item !== 'object' || item === null || 'kind' in item) return item;
  return { apiVersion, kind: kind?.replace(/List$/, ''), ...item };
}

function describeValue(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  const text = JSON.stringify(value);
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}
