import { schemaWarnings } from '../../custom/schema-check.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { createdColumn, nameColumn } from '../../kind/table-column.ts';
import type { BasicCondition } from '../../meta/v1/basic-condition.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int64, list, nested, text, texts, time } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type CustomResourceConversion, customResourceConversion } from './custom-resource-conversion.ts';
import { type CustomResourceDefinitionVersion, customResourceDefinitionVersion } from './custom-resource-version.ts';
import { checkDefinition, checkDefinitionStatus, checkDefinitionUpdate } from './definition-validation.ts';

export interface CustomResourceDefinitionNames {
  readonly plural: string;
  readonly singular?: string;
  readonly shortNames?: readonly string[];
  readonly kind: string;
  readonly listKind?: string;
  readonly categories?: readonly string[];
}

const customResourceDefinitionNames: Message<CustomResourceDefinitionNames> = message({
  name: 'apiextensions.v1.CustomResourceDefinitionNames',
  description: 'The names of a custom resource.',
  fields: {
    plural: filled(text(0, 'The plural name used in URLs, e.g. widgets.')),
    singular: text(0, 'The singular name, e.g. widget. Defaults to the kind in lowercase.'),
    shortNames: texts(0, 'Short names for kubectl, e.g. wd.', atomicList),
    kind: filled(text(0, 'The kind used in manifests, e.g. Widget.')),
    listKind: text(0, 'The kind of lists. Defaults to the kind followed by List.'),
    categories: texts(0, 'The categories that include the resource, e.g. all for kubectl get all.', atomicList),
  },
});

export interface CustomResourceDefinitionSpec {
  readonly group: string;
  readonly names: CustomResourceDefinitionNames;
  readonly scope: string;
  readonly versions: readonly CustomResourceDefinitionVersion[];
  readonly conversion?: CustomResourceConversion;
  readonly preserveUnknownFields?: boolean;
}

const customResourceDefinitionSpec: Message<CustomResourceDefinitionSpec> = message({
  name: 'apiextensions.v1.CustomResourceDefinitionSpec',
  description: 'The definition of a custom resource.',
  fields: {
    group: filled(text(0, 'The API group: a domain name, e.g. example.com.')),
    names: filled(nested(0, 'The names of the resource.', customResourceDefinitionNames)),
    scope: filled(text(0, 'The scope of the resource: Namespaced or Cluster.')),
    versions: filled(
      list(
        0,
        'The API versions. Exactly one must be the storage version.',
        customResourceDefinitionVersion,
        atomicList,
      ),
    ),
    conversion: nested(0, 'How custom resources are converted between versions.', customResourceConversion, {
      default: { strategy: 'None' },
    }),
    preserveUnknownFields: flag(0, 'Must be false. Use x-kubernetes-preserve-unknown-fields in the schema instead.'),
  },
  warn({ versions }, warnings) {
    const texts = versions.flatMap(({ schema }) => [...schemaWarnings(schema?.openAPIV3Schema ?? {})]);
    for (const warning of new Set(texts)) warnings.say(warning);
  },
});

export interface CustomResourceDefinitionCondition extends BasicCondition {
  readonly observedGeneration?: Int64;
}

const customResourceDefinitionCondition: Message<CustomResourceDefinitionCondition> = message({
  name: 'apiextensions.v1.CustomResourceDefinitionCondition',
  description: 'A condition of a CustomResourceDefinition.',
  fields: {
    type: filled(text(0, 'The type of the condition: NamesAccepted, Established, Terminating or NonStructuralSchema.')),
    status: filled(text(0, 'The status of the condition.', { values: ['False', 'True', 'Unknown'] })),
    lastTransitionTime: time(0, 'The time at which the status last changed.'),
    reason: text(0, 'A machine-readable reason in CamelCase.'),
    message: text(0, 'A human-readable explanation.'),
    observedGeneration: int64(0, 'The generation that this condition describes.'),
  },
});

export interface CustomResourceDefinitionStatus {
  readonly conditions?: readonly CustomResourceDefinitionCondition[];
  readonly acceptedNames: CustomResourceDefinitionNames;
  readonly storedVersions: readonly string[];
  readonly observedGeneration?: Int64;
}

const customResourceDefinitionStatus: Message<CustomResourceDefinitionStatus> = message({
  name: 'apiextensions.v1.CustomResourceDefinitionStatus',
  description: 'The observed state of a CustomResourceDefinition.',
  fields: {
    conditions: list(0, 'The current conditions.', customResourceDefinitionCondition, mergedBy('type')),
    acceptedNames: filled(nested(0, 'The names under which the resource is served.', customResourceDefinitionNames)),
    storedVersions: filled(texts(0, 'The versions in which objects may still be stored.', atomicList)),
    observedGeneration: int64(0, 'The generation that this status describes.'),
  },
});

export interface CustomResourceDefinition extends ApiObject {
  readonly spec: CustomResourceDefinitionSpec;
  readonly status?: CustomResourceDefinitionStatus;
}

const customResourceDefinitionMessage: Message<CustomResourceDefinition> = message({
  name: 'apiextensions.v1.CustomResourceDefinition',
  description: 'Adds a custom resource to the API. Its name must be PLURAL.GROUP.',
  fields: {
    ...apiObjectFields,
    spec: required(nested(0, 'The definition of the custom resource.', customResourceDefinitionSpec)),
    status: nested(0, 'The observed state of the definition.', customResourceDefinitionStatus),
  },
});

/** Blocks the removal of a definition until all its custom resources are deleted. */
export const cleanupFinalizer = 'customresourcecleanup.apiextensions.k8s.io';

export const customResourceDefinition: Kind<CustomResourceDefinition> = kind({
  group: 'apiextensions.k8s.io',
  version: 'v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
  singular: 'customresourcedefinition',
  shortNames: ['crd', 'crds'],
  categories: ['api-extensions'],
  namespaced: false,
  message: customResourceDefinitionMessage,
  jsonOnly: true,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  fill({ spec }) {
    const { names } = spec ?? {};
    if (names === undefined || (names.kind ?? '') === '') return;
    names.singular ??= names.kind.toLowerCase();
    names.listKind ??= `${names.kind}List`;
  },
  prepareForCreate(definition) {
    definition.status = { acceptedNames: { plural: '', kind: '' }, storedVersions: [] };
    recordStoredVersion(definition);
  },
  prepareForUpdate: recordStoredVersion,
  checkCreate: checkDefinition,
  checkUpdate: checkDefinitionUpdate,
  checkStatusUpdate: checkDefinitionStatus,
  deletion: {
    keepsGeneration: true,
    // Hold the definition until it is marked as terminating: its custom resources must be deleted first.
    isHeld: ({ status }) => !isTerminating(status),
    mark(definition, { now }) {
      definition.metadata.finalizers = [...new Set([...(definition.metadata.finalizers ?? []), cleanupFinalizer])];
      const status = definition.status ?? { acceptedNames: { plural: '', kind: '' }, storedVersions: [] };
      const terminating = {
        type: 'Terminating',
        status: 'True',
        lastTransitionTime: now,
        reason: 'InstanceDeletionPending',
        message: 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon',
      };
      // Nested values are shared with the stored object, so they must not be changed in place.
      definition.status = { ...status, conditions: [...(status.conditions ?? []), terminating] };
    },
  },
  columns: [nameColumn, createdColumn],
});

export function isTerminating(status: CustomResourceDefinitionStatus | undefined): boolean {
  return status?.conditions?.some(({ type, status }) => type === 'Terminating' && status === 'True') === true;
}

/** Adds the current storage version to `status.storedVersions`. */
function recordStoredVersion(definition: Draft<CustomResourceDefinition>): void {
  const { spec, status } = definition;
  const stored = spec.versions.filter(({ storage }) => storage).map(({ name }) => name);
  if (status === undefined || stored.length !== 1) return;
  definition.status = { ...status, storedVersions: [...new Set([...status.storedVersions, ...stored])] };
}
