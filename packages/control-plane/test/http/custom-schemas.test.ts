import { type CustomResourceDefinition, customKinds, openApiDocument } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { v2Schema } from '../../src/rest/discovery/openapi-v2.ts';

const keepsAll = { 'x-kubernetes-preserve-unknown-fields': true };
const embedded = { 'x-kubernetes-embedded-resource': true };
const either = { 'x-kubernetes-int-or-string': true };
const text = { type: 'string' };
const name = 'com.example.sea.v1.Harbour';

/** The published schema of a kind, in OpenAPI v3 and v2. */
function published(openAPIV3Schema: object): { readonly newer: Schema; readonly older: Schema } {
  const kinds = customKinds({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'harbours.sea.example.com' },
    spec: {
      group: 'sea.example.com',
      names: { plural: 'harbours', kind: 'Harbour' },
      scope: 'Namespaced',
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  } as unknown as CustomResourceDefinition);
  return {
    newer: openApiDocument(kinds).components.schemas[name] as unknown as Schema,
    older: v2Schema(openApiDocument(kinds).components.schemas[name] ?? {}) as unknown as Schema,
  };
}

interface Schema {
  readonly properties: Readonly<Record<string, Schema>>;
}

/** The published schema of one field. */
function publishedField(schema: object): { readonly newer: unknown; readonly older: unknown } {
  const { newer, older } = published({ type: 'object', properties: { field: schema } });
  return { newer: newer.properties['field'], older: older.properties['field'] };
}

// Expected values: what a Kubernetes API server publishes for the same definition.
describe('the published schema of a custom resource', () => {
  test('that allows anything has no properties in v2, so that older clients reject no field', () => {
    const { newer, older } = published({
      type: 'object',
      description: 'A harbour',
      properties: { a: text },
      ...keepsAll,
    });
    expect(newer).toMatchObject({ description: 'A harbour', ...keepsAll, properties: { a: text, kind: text } });
    const type = { group: 'sea.example.com', version: 'v1', kind: 'Harbour' };
    expect(older).toEqual({ type: 'object', 'x-kubernetes-group-version-kind': [type] });
  });

  test.each([
    ['a value', { ...text, nullable: true, description: 'A name' }, { description: 'A name' }],
    ['a list', { type: 'array', nullable: true, items: text }, {}],
    ['an object', { type: 'object', nullable: true, properties: { a: text } }, {}],
  ])('marks %s as nullable, and has no type in v2, which would reject null', (_, schema, older) => {
    expect(publishedField(schema)).toEqual({ newer: schema, older });
  });

  test('does not require nullable fields in v2, where null counts as missing', () => {
    const properties = { name: text, owner: { ...text, nullable: true } };
    const schema = { type: 'object', properties, required: ['name', 'owner'] };
    expect(publishedField(schema)).toEqual({
      newer: schema,
      older: { type: 'object', properties: { name: text, owner: {} }, required: ['name'] },
    });
    expect(publishedField({ ...schema, required: ['owner'] }).older).not.toHaveProperty('required');
  });

  test('has the words that the conformance tests expect from kubectl explain', () => {
    expect(published({ type: 'object', properties: { a: text } }).newer.properties).toMatchObject({
      apiVersion: { description: expect.stringMatching(/^APIVersion defines/) },
      metadata: { description: expect.stringMatching(/^Standard object's metadata/) },
    });
  });

  test('keeps its fields in v2, which has no conditions and no defaults', () => {
    const properties = { a: text, b: { type: 'integer', default: 3 } };
    const schema = { type: 'object', properties, allOf: [{ properties: { a: { minLength: 2 } } }] };
    expect(publishedField(schema)).toEqual({
      newer: schema,
      older: { type: 'object', properties: { a: text, b: { type: 'integer' } } },
    });
    const choice = { type: 'object', ...keepsAll, oneOf: [{ required: ['a'] }, { required: ['b'] }] };
    expect(publishedField(choice).older).toEqual(keepsAll);
  });

  test('adds the standard object fields to an embedded resource', () => {
    const own = { type: 'object', ...embedded, properties: { spec: text } };
    const { newer, older } = publishedField(own);
    const required = ['kind', 'apiVersion'];
    expect(newer).toMatchObject({ ...own, required, properties: { apiVersion: text, kind: text } });
    expect(older).toMatchObject({
      required,
      properties: { metadata: { $ref: '#/definitions/io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' } },
    });
    expect(publishedField({ type: 'object', ...embedded, ...keepsAll }).older).not.toHaveProperty('properties');
  });

  test('lists both types of an int-or-string once', () => {
    const both = { ...either, anyOf: [{ type: 'integer' }, text] };
    expect(publishedField(either)).toEqual({ newer: both, older: either });
    expect(publishedField(both)).toEqual({ newer: both, older: either });
    const bounded = { ...either, anyOf: [{ minimum: 1 }, { pattern: '%$' }] };
    expect(publishedField(bounded).newer).toEqual({ ...bounded, allOf: [{ anyOf: both.anyOf }] });
  });
});
