import {
  type CustomResourceDefinition,
  type FieldError,
  FieldErrorList,
  resources,
  validateStatusUpdate,
  validateUpdate,
} from '@berth/api';
import { describe, expect, test } from 'vitest';
import { createErrorList, draftOf } from '../../../../test/support/api/definitions.ts';
import { customObjectSchema } from '../../src/custom/custom-object-schema.ts';
import { acceptedSchemas, objectCases, rejectedRoots, rejectedSchemas } from './schema-cases.ts';

const definitions = resources.customResourceDefinitions;
const rootOf = (spec: object): object => ({ type: 'object', properties: { spec, status: { type: 'integer' } } });
const reported = (errors: readonly FieldError[]): string => errors.flatMap((fault) => Object.values(fault)).join(' ');

function definitionOf(spec: object, shortNames: readonly string[] = []): CustomResourceDefinition {
  return definitionWith({ schema: { openAPIV3Schema: rootOf(spec) } }, shortNames);
}

function definitionWith(version: object, shortNames: readonly string[] = []): CustomResourceDefinition {
  const versions = [{ name: 'v1', served: true, storage: true, ...version }];
  const names = { plural: 'things', kind: 'Thing', shortNames };
  return draftOf({
    metadata: { name: 'things.example.com' },
    spec: { group: 'example.com', scope: 'Cluster', names, versions },
  });
}

function rejectionOf(schema: object, sent: object, old?: object, how: 'check' | 'checkStatus' = 'check'): string {
  const form = customObjectSchema(rootOf(schema), 'Thing');
  const errors = new FieldErrorList();
  const { value } = form.decode(sent);
  form.applyDefaults(value);
  if (old === undefined) form.check(value, undefined, errors);
  else form[how](value, { metadata: {}, ...old }, errors);
  return reported(errors.errors);
}

describe('as in Kubernetes', () => {
  test.for(objectCases)('%j validates %j with the result %j', ([schema, spec, rejection, old]) => {
    const answer = rejectionOf(schema, { spec }, old === undefined ? undefined : { spec: old });
    expect(answer).toEqual(rejection === '' ? '' : expect.stringContaining(rejection));
  });

  test.each([{ maxLength: 3 }, { 'x-kubernetes-validations': [{ rule: 'self.size() < 4' }] }])(
    'a field that has not changed may break %j, but not the kind of the object',
    (limit) => {
      const short = { type: 'string', ...limit };
      const form = customObjectSchema({ type: 'object', properties: { kind: short, name: short, size: {} } }, 'Thing');
      const old = { apiVersion: 'example.com/v1', kind: 'Thing', metadata: {}, name: 'Thing', size: 1 };
      const errors = new FieldErrorList();
      form.check({ ...old, size: 2 } as typeof old, old, errors);
      expect(errors.errors.map(({ path }) => path)).toEqual(['kind']);
    },
  );

  test.each([
    [{ type: 'array', items: { type: 'integer' }, maxItems: 0 }, [], [1]],
    [{ type: 'object', additionalProperties: { type: 'integer' }, maxProperties: 0 }, {}, { a: 1 }],
    [{ type: 'string', maxLength: 0 }, '', 'a'],
    [{ type: 'integer', maximum: 0 }, 0, 1],
    [{ type: 'integer', minimum: 0 }, 0, -1],
  ])('0 is a limit: %j accepts %j and rejects %j', (schema, within, beyond) => {
    expect(rejectionOf(schema, { spec: within })).toBe('');
    expect(rejectionOf(schema, { spec: beyond })).toContain('spec');
  });

  test('unknown metadata within a map is named with the key in brackets', () => {
    const schema = { type: 'object', additionalProperties: { type: 'object', 'x-kubernetes-embedded-resource': true } };
    const { unknownFields } = customObjectSchema(rootOf(schema), 'Thing').decode({
      spec: { a: { b: 1, metadata: { c: 1 } } },
    });
    expect(unknownFields).toEqual(['spec.a.b', 'spec[a].metadata.c']);
  });

  test.each(rejectedSchemas)('a definition with %j is rejected: %s', (schema, rejection) => {
    expect(reported(createErrorList(definitions, definitionOf(schema)))).toContain(rejection);
  });

  test.each(rejectedRoots)('a definition with %j at its root is rejected: %s', (facts, rejection) => {
    const schema = { openAPIV3Schema: { ...rootOf({ type: 'string' }), ...facts } };
    expect(reported(createErrorList(definitions, definitionWith({ schema })))).toContain(rejection);
  });

  test('with a status subresource, the root schema cannot constrain fields together', () => {
    const schema = { openAPIV3Schema: { ...rootOf({ type: 'string' }), anyOf: [{ required: ['spec'] }] } };
    expect(createErrorList(definitions, definitionWith({ schema }))).toEqual([]);
    expect(reported(createErrorList(definitions, definitionWith({ schema, subresources: { status: {} } })))).toContain(
      'anyOf is not allowed at the root of the schema if the status subresource is enabled',
    );
  });

  test.each(acceptedSchemas)('a definition with %j is accepted', (schema) => {
    expect(createErrorList(definitions, definitionOf(schema))).toEqual([]);
  });
});

describe('stored data that would now be rejected', () => {
  test.each(rejectedSchemas)('a definition with %j changes in all but its schema', (schema, rejection) => {
    const old = definitionOf(schema);
    const held = { ...old, metadata: { ...old.metadata, finalizers: ['example.com/a'] } };
    expect(validateUpdate(definitions, old, held)).toEqual([]);
    expect(validateStatusUpdate(definitions, old, old)).toEqual([]);
    expect(validateUpdate(definitions, definitionOf(schema, ['th']), old)).toEqual([]);
    expect(reported(validateUpdate(definitions, definitionOf({ ...schema, title: 'New' }), old))).toContain(rejection);
  });

  test('`additionalProperties: false` beside `properties` drops unknown fields', () => {
    const schema = { type: 'object', properties: { a: { type: 'integer' } }, additionalProperties: false };
    const sent = { spec: { a: 1, b: 2 } };
    expect(customObjectSchema(rootOf(schema), 'Thing').decode(sent).value).toEqual({ spec: { a: 1 } });
    expect(rejectionOf(schema, sent)).toBe('');
  });

  test.for(objectCases.filter(([, , rejection]) => rejection !== ''))(
    'under %j, %j changes its metadata',
    ([schema, spec]) => {
      expect(rejectionOf(schema, { spec }, { metadata: { finalizers: ['example.com/a'] }, spec })).toBe('');
      expect(rejectionOf(schema, { metadata: { labels: { a: 'b' } }, spec }, { spec })).toBe('');
      expect(rejectionOf(schema, { metadata: { labels: { 'a b': '' } }, spec }, { spec })).toContain('metadata.labels');
    },
  );

  test('a change of metadata excuses no other change', () => {
    const sent = { metadata: { labels: { a: 'b' } }, spec: 'x' };
    expect(rejectionOf({ type: 'integer' }, sent, { spec: 1 })).toContain('must be of type integer');
  });

  test('a status is validated only against its own schema', () => {
    const [schema, old] = [{ type: 'object', additionalProperties: false }, { spec: { a: 1 } }];
    expect(rejectionOf(schema, { ...old, status: 1 }, old, 'checkStatus')).toBe('');
    expect(rejectionOf(schema, { ...old, status: 'x' }, old, 'checkStatus')).toContain('must be of type integer');
  });
});
