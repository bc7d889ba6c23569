import {
  type ApiObject,
  badRequest,
  type FieldRequirements,
  fieldReader,
  type Kind,
  type LabelRequirements,
  matchesFields,
  matchesLabels,
  parseFieldQuery,
  parseLabelQuery,
  SelectorError,
  unselectableFields,
} from '@berth/api';
import type { KeyRange } from '@berth/store';
import type { Selection } from '../contract/list.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';

export interface SelectionRequest {
  readonly namespace?: string;
  /** Only objects of this name. */
  readonly name?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
}

export function selectionOf(kind: Kind, request: SelectionRequest): Selection {
  const labels = parsed(() => parseLabelQuery(request.labelSelector ?? ''));
  const named: FieldRequirements =
    request.name === undefined ? [] : [{ field: 'metadata.name', operator: '=', value: request.name }];
  const fields = [...named, ...parsed(() => parseFieldQuery(request.fieldSelector ?? ''))];
  checkFields(kind, fields);
  const namespace = request.namespace ?? (kind.namespaced ? wanted(fields, 'metadata.namespace') : undefined);
  const range = narrowed(kind, namespace, wanted(fields, 'metadata.name'));
  const selects = predicate(kind, labels, fields);
  if (selects === undefined) return { range };
  // A webhook may change labels and fields, but not the name or namespace.
  const needsContent = labels.length > 0 || fields.some(({ field }) => Object.hasOwn(kind.selectableFields, field));
  return needsContent && kind.conversion?.callWebhook !== undefined
    ? { range, selects, convertedTo: kind }
    : { range, selects, ...labelled(namespace, labels) };
}

function labelled(namespace: string | undefined, requirements: LabelRequirements): Pick<Selection, 'labelled'> {
  const exact = requirements.filter(
    ({ operator, values }) => (operator === '=' || operator === 'in') && values.length === 1,
  );
  if (namespace === undefined || exact.length === 0) return {};
  return {
    labelled: { namespace, labels: Object.fromEntries(exact.map(({ key, values }) => [key, values[0] ?? ''])) },
  };
}

/** Narrows the range to one key if the query has a name. Informers and kubectl often watch single objects. */
function narrowed(kind: Kind, namespace: string | undefined, name: string | undefined): KeyRange {
  const oneName = name !== undefined && (!kind.namespaced || namespace !== undefined);
  if (!oneName) return storageRange(kind, namespace);
  const inNamespace = kind.namespaced && namespace !== undefined ? { namespace } : {};
  return { from: storageKey(kind, { name, ...inNamespace }) };
}

function predicate(
  kind: Kind,
  labels: LabelRequirements,
  fields: FieldRequirements,
): ((object: StoredObject) => boolean) | undefined {
  if (fields.length === 0 && labels.length === 0) return undefined;
  // Field selectors apply to the requested version.
  const seen = (object: StoredObject): ApiObject => (fields.length === 0 ? object : servedFields(kind, object));
  return (object) =>
    matchesLabels(labels, object.metadata.labels) && matchesFields(fields, fieldReader(kind, seen(object)));
}

function servedFields({ conversion }: Kind, object: StoredObject): ApiObject {
  return conversion === undefined ? object : conversion.toServed(object);
}

function checkFields(kind: Kind, fields: FieldRequirements): void {
  const [unknown] = unselectableFields(kind, fields);
  if (unknown !== undefined) throw badRequest(`field label not supported: ${unknown}`);
}

/** The value that a field must have, if the query requires exactly one. */
function wanted(fields: FieldRequirements, field: string): string | undefined {
  const found = fields.find((requirement) => requirement.field === field && requirement.operator === '=');
  return found === undefined || !/^[\x21-\x2e\x30-\x7e]+$/.test(found.value) ? undefined : found.value;
}

function parsed<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (error instanceof SelectorError) throw badRequest(error.message, { cause: error });
    throw error;
  }
}
