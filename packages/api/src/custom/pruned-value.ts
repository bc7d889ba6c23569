import { joinPath } from '../errors/field-error-list.ts';
import { type ObjectMeta, objectMeta } from '../meta/v1/object-meta.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { type Decoded, type DecodeError, structuralDecode } from '../schema/structural-decode.ts';
import { type CustomSchema, isClosed, valuesOf } from './custom-schema.ts';

type Place = readonly (string | number | { readonly key: string })[];

/** Kubernetes puts map keys in brackets in paths that lead to metadata, and writes them like fields elsewhere. */
function pathOf(place: Place, keyText = (key: string): string => key): string {
  return joinPath(place.map((step) => (typeof step === 'object' ? keyText(step.key) : step)));
}

/** Fields of every object, whatever its schema says. */
const objectFields: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata']);

/**
 * Copies a custom resource without unknown fields. Metadata, including that of embedded resources, is decoded as
 * ObjectMeta.
 */
export function prunedObject(schema: CustomSchema, sent: JsonObject): Decoded<object> {
  const walk = new PruneWalk('object');
  const value = walk.object({ ...schema, 'x-kubernetes-embedded-resource': true }, sent, []);
  const [own = [], embedded = []] = [true, false].map((isOwn) =>
    walk.unknownMetadata.filter((path) => path.startsWith('metadata.') === isOwn),
  );
  return {
    value,
    // Kubernetes reads the object's own metadata first, and that of objects within it last.
    unknownFields: [...own, ...walk.unknownFields.sort(), ...embedded],
    decodeErrors: walk.decodeErrors,
  };
}

/** Copies and prunes a schema's default. Unknown metadata fields are not reported. */
export function prunedDefault(schema: CustomSchema): Omit<Decoded<object>, 'value'> & { readonly value: unknown } {
  const walk = new PruneWalk('default');
  const pruned = walk.object({ properties: { default: schema } }, { default: structuredClone(schema.default) }, []);
  return { value: pruned['default'], unknownFields: walk.unknownFields, decodeErrors: walk.decodeErrors };
}

class PruneWalk {
  readonly unknownFields: string[] = [];
  readonly unknownMetadata: string[] = [];
  readonly decodeErrors: DecodeError[] = [];
  readonly #subject: 'object' | 'default';

  constructor(subject: 'object' | 'default') {
    this.#subject = subject;
  }

  #value(schema: CustomSchema | undefined, sent: unknown, place: Place): unknown {
    if (Array.isArray(sent)) {
      const { items } = schema ?? {};
      const keeps = schema?.['x-kubernetes-preserve-unknown-fields'] === true;
      return sent.map((item, index) => {
        if (typeof item !== 'object') return item;
        return keeps ? this.#kept(items, item, [...place, index]) : this.#value(items, item, [...place, index]);
      });
    }
    return isJsonObject(sent) ? this.object(schema, sent, place) : sent;
  }

  object(schema: CustomSchema | undefined, sent: JsonObject, place: Place): JsonObject {
    const keepsUnknown = schema?.['x-kubernetes-preserve-unknown-fields'] === true;
    return this.#fields(schema ?? {}, sent, place, keepsUnknown);
  }

  /** Inside a value that preserves unknown fields, only children that have a schema are pruned. */
  #kept(schema: CustomSchema | undefined, sent: unknown, place: Place): unknown {
    if (schema === undefined) return sent;
    if (Array.isArray(sent)) return sent.map((item, index) => this.#kept(schema.items, item, [...place, index]));
    return isJsonObject(sent) ? this.#fields(schema, sent, place, true) : sent;
  }

  #fields(schema: CustomSchema, sent: JsonObject, place: Place, keepsUnknown: boolean): JsonObject {
    const value: Record<string, unknown> = {};
    // On a large map, `Object.entries` takes several times as long.
    for (const name of Object.keys(sent)) {
      const given = sent[name];
      const isScalar = typeof given !== 'object';
      const known = Object.hasOwn(schema.properties ?? {}, name) ? schema.properties?.[name] : undefined;
      if (name === '__proto__') this.unknownFields.push(pathOf([...place, name]));
      else if (schema['x-kubernetes-embedded-resource'] === true && objectFields.has(name))
        value[name] = name === 'metadata' ? this.#metadata(known, given, [...place, name]) : given;
      else if (known !== undefined) value[name] = isScalar ? given : this.#value(known, given, [...place, name]);
      else if ((schema.additionalProperties ?? false) !== false || isClosed(schema))
        value[name] = isScalar ? given : this.#value(valuesOf(schema), given, [...place, { key: name }]);
      else if (keepsUnknown) value[name] = given;
      else this.unknownFields.push(pathOf([...place, name]));
    }
    return value;
  }

  #metadata(schema: CustomSchema | undefined, given: unknown, place: Place): ObjectMeta | undefined {
    // Null is dropped if the schema forbids it. Otherwise, and in a default, it is read as empty.
    if (given === null)
      return schema === undefined || schema.nullable === true || this.#subject === 'default' ? {} : undefined;
    const { value, unknownFields, decodeErrors } = structuralDecode(objectMeta, given);
    const prefix = pathOf(place, (key) => `[${key}]`);
    this.unknownMetadata.push(...unknownFields.map((path) => `${prefix}.${path}`));
    this.decodeErrors.push(...decodeErrors.map(({ path, message }) => ({ path: `${prefix}.${path}`, message })));
    return value;
  }
}
