import type { JsonObject } from '../patch/patch-error.ts';
import type { OpenApiSchema } from '../schema/openapi-schema.ts';
import type { CustomSchema } from './custom-schema.ts';

const typeFields = {
  apiVersion: {
    type: 'string',
    // The conformance tests of Kubernetes look for the first two words.
    description: 'APIVersion defines the API group and version of the object, e.g. example.com/v1.',
  },
  kind: { type: 'string', description: 'The kind of the object, e.g. Widget.' },
};

/**
 * The OpenAPI schema that is published for a custom resource, with the standard fields added. `metadata` is a reference
 * to ObjectMeta.
 */
export function publishedSchema(schema: CustomSchema, metadata: OpenApiSchema): OpenApiSchema {
  const described = publishedValue(schema, metadata);
  return { ...described, type: 'object', properties: { ...typeFields, ...withMetadata(described, metadata) } };
}

function publishedValue(schema: CustomSchema, metadata: OpenApiSchema): OpenApiSchema {
  const { items, properties, type, ...facts } = schema;
  const values = typeof schema.additionalProperties === 'object' ? schema.additionalProperties : undefined;
  const isEither = schema['x-kubernetes-int-or-string'] === true;
  const value = {
    ...facts,
    ...(isEither ? eitherFacts(schema) : {}),
    ...(isEither || type === undefined ? {} : { type }),
    ...(items === undefined ? {} : { items: publishedValue(items, metadata) }),
    ...(values === undefined ? {} : { additionalProperties: publishedValue(values, metadata) }),
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([name, part]) => [name, publishedValue(part, metadata)]),
          ),
        }),
  };
  return schema['x-kubernetes-embedded-resource'] === true ? embeddedResource(value, metadata) : value;
}

const integerOrString = [{ type: 'integer' }, { type: 'string' }];

/** Expresses int-or-string in OpenAPI terms, unless the schema already does. */
function eitherFacts({ allOf = [], anyOf }: CustomSchema): OpenApiSchema {
  const isSaid = [anyOf, allOf[0]?.anyOf].some((choices) => choices?.some(({ type }) => type === 'integer'));
  if (isSaid) return {};
  return anyOf === undefined ? { anyOf: integerOrString } : { allOf: [{ anyOf: integerOrString }, ...allOf] };
}

/** An embedded resource has the standard fields, whether or not its schema declares them. */
function embeddedResource(value: OpenApiSchema, metadata: OpenApiSchema): OpenApiSchema {
  const required = (value['required'] ?? []) as readonly string[];
  return {
    ...value,
    required: [...new Set([...required, 'kind', 'apiVersion'])],
    properties: { ...withMetadata(value, metadata), ...typeFields },
  };
}

function withMetadata({ properties }: OpenApiSchema, metadata: OpenApiSchema): JsonObject {
  return {
    ...(properties as JsonObject | undefined),
    metadata: {
      description: "Standard object's metadata, such as the name and labels.",
      allOf: [metadata],
    },
  };
}
