import { convertToVersion, customObjectSchema } from '../custom/custom-object-schema.ts';
import type { CustomSchema } from '../custom/custom-schema.ts';
import { type JsonPath, parseJsonPath } from '../json-path/json-path.ts';
import { valuesAt, valueText } from '../json-path/path-values.ts';
import { type ApiObject, apiObjectFields } from '../kind/api-object.ts';
import {
  type Kind,
  type KindRules,
  kind,
  type ScalePaths,
  type Subresource,
  scaleSubresource,
  specDiffers,
  statusSubresource,
} from '../kind/kind.ts';
import type { KindConversion } from '../kind/kind-conversion.ts';
import { ageColumn, type Column, nameColumn } from '../kind/table-column.ts';
import type { Cell } from '../meta/v1/table.ts';
import type { JsonObject } from '../patch/patch-error.ts';
import { deepEqual } from '../schema/deep-equal.ts';
import { json } from '../schema/field-builder.ts';
import { isNumeric } from '../schema/int64.ts';
import { type Message, message } from '../schema/message.ts';
import { formatAge } from '../text/age.ts';
import { checkDnsSubdomain } from '../text/name-format.ts';
import type { CustomResourceDefinition } from './v1/custom-resource-definition.ts';
import type { CustomResourceColumnDefinition, CustomResourceDefinitionVersion } from './v1/custom-resource-version.ts';
import { fieldNames } from './v1/version-validation.ts';

/** As Kubernetes lists them. */
const customVerbs: Kind['verbs'] = ['delete', 'deletecollection', 'get', 'list', 'patch', 'create', 'update', 'watch'];

/** Calls the conversion webhook. */
export type WebhookConverter = NonNullable<KindConversion['callWebhook']>;

/**
 * The kinds of a definition, one for each served version. They share the keys of the storage version, which need not be
 * served itself. `ask` is set if a webhook converts.
 */
export function customKinds(definition: CustomResourceDefinition, callWebhook?: WebhookConverter): readonly Kind[] {
  const { versions } = definition.spec;
  const stored = versions.find(({ storage }) => storage);
  if (stored === undefined) return [];
  const made = versions.map((version) => ({ version, kind: customKind(definition, version, stored, callWebhook) }));
  return made.filter(({ version }) => version.served).map(({ kind }) => kind);
}

function customKind(
  definition: CustomResourceDefinition,
  version: CustomResourceDefinitionVersion,
  stored: CustomResourceDefinitionVersion,
  callWebhook: WebhookConverter | undefined,
  adapt: (kind: Kind) => Kind = (same) => same,
): Kind {
  const { group } = definition.spec;
  const schema = schemaOf(version);
  const storage =
    version === stored ? undefined : customKind(definition, stored, stored, callWebhook, writtenUnchecked);
  const made: Kind = adapt(
    kind({
      ...rulesOf(definition, version),
      conversion: {
        get stored() {
          return storage ?? made;
        },
        toServed: (object) =>
          convertToVersion(schema, `${group}/${version.name}`, asJson(object)) as unknown as ApiObject,
        store: (object) => ({ ...object, apiVersion: `${group}/${stored.name}` }),
        ...(callWebhook === undefined ? {} : { callWebhook }),
      },
    }),
  );
  return made;
}

/**
 * An object sent in another version was validated against that version's schema; the storage version only prunes it.
 */
function writtenUnchecked(stored: Kind): Kind {
  const nothing = (): undefined => undefined;
  return { ...stored, form: { ...stored.form, check: nothing, checkStatus: nothing } };
}

function schemaOf({ schema }: CustomResourceDefinitionVersion): CustomSchema {
  return schema?.openAPIV3Schema ?? { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
}

function rulesOf({ spec }: CustomResourceDefinition, version: CustomResourceDefinitionVersion): KindRules<ApiObject> {
  const { group, names, scope } = spec;
  const {
    additionalPrinterColumns = [],
    deprecated,
    deprecationWarning,
    selectableFields = [],
    subresources,
  } = version;
  const definitionName = [...group.split('.').reverse(), version.name, names.kind].join('.');
  const hasStatus = subresources?.status !== undefined;
  const apiVersion = `${group}/${version.name}`;
  const defaultWarning = `${apiVersion} ${names.kind} is deprecated`;
  return {
    group,
    version: version.name,
    kind: names.kind,
    listKind: names.listKind ?? `${names.kind}List`,
    plural: names.plural,
    singular: names.singular ?? names.kind.toLowerCase(),
    shortNames: names.shortNames ?? [],
    categories: names.categories ?? [],
    namespaced: scope === 'Namespaced',
    message: customMessage(definitionName),
    form: customObjectSchema(schemaOf(version), definitionName),
    jsonOnly: true,
    isCustom: true,
    verbs: customVerbs,
    subresources: subresourcesOf(version),
    nameError: checkDnsSubdomain,
    specChanged: hasStatus ? specDiffers : contentDiffers,
    // A client cannot set the status on creation.
    ...(hasStatus ? { prepareForCreate: withoutStatus } : {}),
    ...(deprecated === true ? { deprecated: deprecationWarning ?? defaultWarning } : {}),
    ...scalePaths(version),
    columns: [
      nameColumn,
      ...(additionalPrinterColumns.length === 0
        ? [{ ...ageColumn, type: 'date' }]
        : additionalPrinterColumns.map(columnOf)),
    ],
    selectableFields: Object.fromEntries(
      selectableFields.map(({ jsonPath }) => [jsonPath.slice(1), fieldText(jsonPath)]),
    ),
  };
}

function subresourcesOf({ subresources }: CustomResourceDefinitionVersion): readonly Subresource[] {
  return [
    ...(subresources?.status === undefined ? [] : [statusSubresource]),
    ...(subresources?.scale === undefined ? [] : [scaleSubresource]),
  ];
}

/** The fields that every custom resource has; its schema declares the rest. */
function customMessage(name: string): Message<ApiObject> {
  const fields = {
    ...apiObjectFields,
    spec: json(0, 'The desired state.'),
    status: json(0, 'The observed state.'),
  };
  return message<ApiObject>({ name, description: 'A custom resource.', fields });
}

function withoutStatus(object: object): void {
  delete (object as { status?: unknown }).status;
}

function contentDiffers(object: ApiObject, old: ApiObject): boolean {
  return !deepEqual({ ...object, metadata: undefined }, { ...old, metadata: undefined });
}

function scalePaths({ subresources }: CustomResourceDefinitionVersion): { readonly scale?: ScalePaths } {
  const { scale } = subresources ?? {};
  if (scale === undefined) return {};
  const names = (path: string | undefined): readonly string[] => fieldNames(parseJsonPath(path ?? '.')) ?? [];
  const { labelSelectorPath, specReplicasPath, statusReplicasPath } = scale;
  const selector = labelSelectorPath === undefined ? {} : { labelSelector: names(labelSelectorPath) };
  return { scale: { specReplicas: names(specReplicasPath), statusReplicas: names(statusReplicasPath), ...selector } };
}

function asJson(object: ApiObject): JsonObject {
  return object as unknown as JsonObject;
}

function fieldText(jsonPath: string): (object: ApiObject) => string {
  const path = parseJsonPath(jsonPath);
  return (object) => valuesAt(path, object).map(valueText).join(' ');
}

function columnOf({
  description = '',
  format,
  jsonPath,
  name,
  priority = 0,
  type,
}: CustomResourceColumnDefinition): Column<ApiObject> {
  const path = parseJsonPath(jsonPath);
  return {
    name,
    type,
    format: format ?? '',
    description:
      description === '' ? `Custom resource definition column (in JSONPath format): ${jsonPath}` : description,
    priority,
    cell: (object, nowMs) => cellOf(type, path, object, nowMs),
  };
}

/** Null if the value is missing or has another type. */
function cellOf(type: string, path: JsonPath, object: ApiObject, nowMs: number): Cell {
  const values = valuesAt(path, object);
  const [value] = values;
  if (value === undefined || value === null) return null;
  switch (type) {
    case 'string':
      return values.map(valueText).join(' ');
    case 'date':
      return typeof value === 'string' ? formatAge(value, nowMs) : '<unknown>';
    case 'integer':
      if (typeof value === 'bigint') return value;
      return typeof value === 'number' ? Math.trunc(value) : null;
    case 'number':
      return isNumeric(value) ? Number(value) : null;
    case 'boolean':
      return typeof value === 'boolean' ? value : null;
    default:
      return null;
  }
}
