import type { CustomSchema } from '../../custom/custom-schema.ts';
import { readSchema } from '../../custom/custom-schema.ts';
import { filled, required } from '../../schema/field.ts';
import { flag, int32, json, list, nested, readJson, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface CustomResourceValidation {
  readonly openAPIV3Schema?: CustomSchema;
}

const customResourceValidation: Message<CustomResourceValidation> = message({
  name: 'apiextensions.v1.CustomResourceValidation',
  description: 'The schema of a custom resource.',
  fields: {
    openAPIV3Schema: readJson(0, 'The OpenAPI v3 schema used for pruning, defaulting and validation.', readSchema),
  },
});

export interface CustomResourceSubresourceScale {
  readonly specReplicasPath?: string;
  readonly statusReplicasPath?: string;
  readonly labelSelectorPath?: string;
}

const customResourceSubresourceScale: Message<CustomResourceSubresourceScale> = message({
  name: 'apiextensions.v1.CustomResourceSubresourceScale',
  description: 'Maps fields of the custom resource to the scale subresource.',
  fields: {
    specReplicasPath: text(0, 'The JSON path of the desired replica count, under .spec.'),
    statusReplicasPath: text(0, 'The JSON path of the observed replica count, under .status.'),
    labelSelectorPath: text(0, 'The JSON path of the label selector for the pods, in string form.'),
  },
});

export interface CustomResourceSubresources {
  readonly status?: Readonly<Record<string, unknown>>;
  readonly scale?: CustomResourceSubresourceScale;
}

const customResourceSubresources: Message<CustomResourceSubresources> = message({
  name: 'apiextensions.v1.CustomResourceSubresources',
  description: 'The subresources of a custom resource.',
  fields: {
    status: json(0, 'Enables the status subresource. The status can then be written only through it.'),
    scale: nested(0, 'Enables the scale subresource.', customResourceSubresourceScale),
  },
});

export interface CustomResourceColumnDefinition {
  readonly name: string;
  readonly type: string;
  readonly format?: string;
  readonly description?: string;
  readonly priority?: number;
  readonly jsonPath: string;
}

const customResourceColumnDefinition: Message<CustomResourceColumnDefinition> = message({
  name: 'apiextensions.v1.CustomResourceColumnDefinition',
  description: 'A column of the table that kubectl get prints.',
  fields: {
    name: filled(text(0, 'The column heading.')),
    type: filled(text(0, 'The type of the values: boolean, date, integer, number or string.')),
    format: text(0, 'The OpenAPI format of the values.'),
    description: text(0, 'A description of the column.'),
    priority: int32(0, 'Columns with a priority above 0 appear only with -o wide.', { min: 0 }),
    jsonPath: filled(text(0, 'The JSON path of the value, e.g. .spec.replicas.')),
  },
});

export interface SelectableField {
  readonly jsonPath: string;
}

const selectableField: Message<SelectableField> = message({
  name: 'apiextensions.v1.SelectableField',
  description: 'A field that can be used in field selectors.',
  fields: { jsonPath: filled(text(0, 'The JSON path of the field, e.g. .spec.color.')) },
});

export interface CustomResourceDefinitionVersion {
  readonly name: string;
  readonly served: boolean;
  readonly storage: boolean;
  readonly deprecated?: boolean;
  readonly deprecationWarning?: string;
  readonly schema?: CustomResourceValidation;
  readonly subresources?: CustomResourceSubresources;
  readonly additionalPrinterColumns?: readonly CustomResourceColumnDefinition[];
  readonly selectableFields?: readonly SelectableField[];
}

export const customResourceDefinitionVersion: Message<CustomResourceDefinitionVersion> = message({
  name: 'apiextensions.v1.CustomResourceDefinitionVersion',
  description: 'An API version of a custom resource.',
  fields: {
    name: required(text(0, 'The name of the version, e.g. v1.')),
    served: filled(flag(0, 'Whether the API serves this version.')),
    storage: filled(flag(0, 'Whether this is the storage version.')),
    deprecated: flag(0, 'Whether requests for this version return a deprecation warning.'),
    deprecationWarning: text(0, 'The text of the deprecation warning.', { keepZero: true }),
    schema: nested(0, 'The schema of this version.', customResourceValidation),
    subresources: nested(0, 'The subresources of this version.', customResourceSubresources),
    additionalPrinterColumns: list(
      0,
      'Additional columns for kubectl get.',
      customResourceColumnDefinition,
      atomicList,
    ),
    selectableFields: list(0, 'The fields that can be used in field selectors.', selectableField, atomicList),
  },
});
