import { annotationsFit } from '../meta/v1/object-meta-validation.ts';
import { parseExactJson } from '../schema/int64.ts';

/** The same annotation as kubectl uses, so both tools can manage one object. */
const annotation = 'kubectl.kubernetes.io/last-applied-configuration';

interface Annotated {
  readonly metadata: { readonly name?: string; readonly annotations?: Readonly<Record<string, string>> };
}

type Fields = Readonly<Record<string, unknown>>;

/** Adds the last-applied-configuration annotation, from which a later apply determines the fields to delete. */
export function withLastApplied<T extends Annotated>(object: T, namespace: string | undefined): T {
  const { [annotation]: _before, ...annotations } = object.metadata.annotations ?? {};
  const metadata = { ...object.metadata, ...(namespace === undefined ? {} : { namespace }), annotations };
  const recorded = (omitted?: string) => ({
    ...annotations,
    [annotation]: `${goJson({ ...object, metadata }, omitted)}\n`,
  });
  const whole = recorded();
  // An apply replaces the versions of a CustomResourceDefinition as a whole, so it needs no record of their schemas.
  return {
    ...object,
    metadata: { ...metadata, annotations: annotationsFit(whole) ? whole : recorded('openAPIV3Schema') },
  };
}

/** The last applied configuration; undefined if the annotation is missing or invalid. */
export function lastApplied(live: Annotated): Fields | undefined {
  const record = live.metadata.annotations?.[annotation];
  if (record === undefined) return undefined;
  try {
    return parseExactJson(record) as Fields;
  } catch {
    return undefined;
  }
}

/**
 * Serializes like Go: sorted keys, with angle brackets and ampersands escaped. Otherwise switching between kubectl and
 * berth would look like a change.
 */
function goJson(value: unknown, omitted: string | undefined): string {
  return JSON.stringify(inKeyOrder(value), (key, inner: unknown) => (key === omitted ? undefined : inner)).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function inKeyOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inKeyOrder);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, inner]) => [key, inKeyOrder(inner)] as const);
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}
