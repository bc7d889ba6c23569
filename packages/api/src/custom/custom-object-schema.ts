import { typeFields } from '../cel/schema/ratcheting.ts';
import { type SchemaRules, schemaRules } from '../cel/schema/schema-rules.ts';
import type { FieldErrorKind } from '../errors/field-error.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import type { ObjectSchema } from '../kind/object-schema.ts';
import { customMeta, type ObjectMeta, objectMeta } from '../meta/v1/object-meta.ts';
import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { canonicalOrder } from '../schema/canonical-order.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { validateFields } from '../schema/field-validation.ts';
import { reference } from '../schema/openapi-schema.ts';
import { applyTypeErrors } from './apply-type-errors.ts';
import { customMergeType } from './custom-merge-type.ts';
import type { CustomSchema } from './custom-schema.ts';
import { defaultedValue } from './defaulted-value.ts';
import { checkDistinctItems } from './distinct-items.ts';
import { checkEmbeddedObjects } from './embedded-object.ts';
import { prunedObject } from './pruned-value.ts';
import { publishedSchema } from './published-schema.ts';
import { checkValue } from './value-validation.ts';

/** The garbage collector's finalizers. */
const ownFinalizers: ReadonlySet<string> = new Set(['foregroundDeletion', 'orphan']);

/** These errors skip the CEL rules, which assume the types, fields and sizes of the schema. */
const skipsRules: ReadonlySet<FieldErrorKind> = new Set([
  'mistyped',
  'required',
  'too-long',
  'too-many',
  'unsupported',
]);

/**
 * The decoding, defaulting and validation of a custom resource. `definitionName` is the schema's name in OpenAPI
 * documents.
 */
export function customObjectSchema(schema: CustomSchema, definitionName: string): ObjectSchema {
  // Compiled at the first write, because most kinds are served for a long time without one.
  let compiled: { readonly rules: SchemaRules | undefined } | undefined;
  const status = schema.properties?.['status'] ?? {};
  const checkParts = (
    part: 'whole' | 'status',
    sent: JsonObject,
    stored: JsonObject | undefined,
    errors: FieldErrorList,
  ): void => {
    errors.within('metadata', () => validateFields(customMeta, metadataOf(sent), errors));
    // An update carries the status, or all but the status, as it is stored.
    const [object, old] = stored === undefined ? [sent] : bothAsRead(schema, sent, stored);
    if (old !== undefined && isMetadataChange(object, old)) return;
    if (part === 'whole') {
      checkValue(schema, object, old === undefined ? undefined : withoutType(old), errors);
      checkEmbeddedObjects(schema, object, errors);
    } else if (object['status'] !== undefined)
      errors.within('status', () => checkValue(status, object['status'], old?.['status'], errors));
    checkDistinctItems(schema, object, old, errors);
    if (errors.errors.some(({ kind }) => skipsRules.has(kind))) return;
    compiled ??= { rules: schemaRules(schema, true) };
    compiled.rules?.check(object, old, errors);
  };
  return {
    decode(body) {
      if (isJsonObject(body)) return prunedObject(schema, body);
      const message = `json: cannot unmarshal ${Array.isArray(body) ? 'array' : typeof body} into an object`;
      return { value: {}, unknownFields: [], decodeErrors: [{ path: '', message }] };
    },
    applyDefaults(object) {
      const draft = object as Record<string, unknown>;
      draft['metadata'] ??= {};
      const completed = defaultedValue(schema, object) as JsonObject;
      if (completed === object) return;
      for (const name of Object.keys(draft)) if (!Object.hasOwn(completed, name)) delete draft[name];
      Object.assign(draft, completed);
    },
    check: (object, old, errors) => checkParts('whole', object as JsonObject, old as JsonObject | undefined, errors),
    checkStatus: (object, old, errors) => checkParts('status', object as JsonObject, old as JsonObject, errors),
    checkApplied: (object) => applyTypeErrors(schema, object as JsonObject),
    warn(object, warnings) {
      const { finalizers = [] } = metadataOf(object as JsonObject) as ObjectMeta;
      for (const finalizer of finalizers)
        if (!finalizer.includes('/') && !ownFinalizers.has(finalizer))
          warnings.add(
            'metadata.finalizers',
            `${JSON.stringify(finalizer)}: prefer a domain-qualified finalizer name including a path (/) to avoid accidental conflicts with other finalizer writers`,
          );
    },
    ordered(object) {
      const { kind, apiVersion, metadata: _, ...fields } = object as JsonObject;
      return { kind, apiVersion, metadata: orderedMeta(metadataOf(object as JsonObject)), ...fields };
    },
    mergeType: customMergeType(schema),
    refer(schemas) {
      schemas.extend(definitionName, publishedSchema(schema, schemas.refer(objectMeta)));
      return { name: definitionName, reference: reference(definitionName) };
    },
  };
}

/**
 * A stored object may have fields that the schema has since dropped, and lack newer defaults. Neither counts as a
 * change.
 */
function asRead(schema: CustomSchema, { metadata, ...content }: JsonObject): JsonObject {
  return { ...(defaultedValue(schema, prunedObject(schema, content).value) as JsonObject), metadata };
}

/** Reads the fields that both objects share only once, such as the spec in an update of the status. */
function bothAsRead(schema: CustomSchema, sent: JsonObject, stored: JsonObject): readonly [JsonObject, JsonObject] {
  const fieldsOf = (object: JsonObject, areShared: boolean): JsonObject =>
    Object.fromEntries(Object.entries(object).filter(([name]) => (sent[name] === stored[name]) === areShared));
  const old = asRead(schema, stored);
  return [{ ...asRead(schema, fieldsOf(sent, false)), ...fieldsOf(old, true) }, old];
}

function withoutType(object: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !typeFields.includes(name)));
}

/** Such an update skips schema validation, so that finalizers can be removed from any stored object. */
function isMetadataChange({ metadata, ...content }: JsonObject, { metadata: was, ...before }: JsonObject): boolean {
  return deepEqual(content, before) && !deepEqual(metadata, was);
}

/** Converts a stored object to a version with this schema. Returns the same object if nothing differs. */
export function convertToVersion(schema: CustomSchema, apiVersion: string, object: JsonObject): JsonObject {
  const own = object['apiVersion'] === apiVersion ? object : { ...object, apiVersion };
  if (own === object) return defaultedValue(schema, own) as JsonObject;
  // What another version has stored may hold fields that this one does not know.
  return defaultedValue(schema, prunedObject(schema, own).value) as JsonObject;
}

/** Sorts the keys of managedFields entries by name, as Kubernetes does for custom resources. */
function orderedMeta(metadata: object): ObjectMeta {
  const ordered: ObjectMeta = canonicalOrder(objectMeta, metadata);
  const { managedFields } = ordered;
  if (managedFields === undefined) return ordered;
  const byName = managedFields.map((entry) =>
    Object.fromEntries(Object.entries(entry).sort(([left], [right]) => (left < right ? -1 : 1))),
  );
  return { ...ordered, managedFields: byName as unknown as typeof managedFields };
}

function metadataOf({ metadata }: JsonObject): object {
  return isJsonObject(metadata) ? metadata : {};
}
