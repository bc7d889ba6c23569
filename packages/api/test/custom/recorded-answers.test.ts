import { readFileSync } from 'node:fs';
import { type CustomResourceDefinition, type FieldError, FieldErrorList, resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { createErrorList, draftOf } from '../../../../test/support/api/definitions.ts';
import { customObjectSchema } from '../../src/custom/custom-object-schema.ts';
import { parseJsonPath } from '../../src/json-path/json-path.ts';
import { valuesAt, valueText } from '../../src/json-path/path-values.ts';

/** Results recorded from Kubernetes' own libraries for the same inputs. */
function recorded<In, Out>(name: string): readonly { readonly name: string; readonly in: In; readonly out: Out }[] {
  const file = new URL(`../fixtures/${name}.json`, import.meta.url);
  return (JSON.parse(readFileSync(file, 'utf8')) as { readonly cases: [] }).cases;
}

interface Cause {
  readonly type: string;
  readonly field: string;
}

const causeTypes: Readonly<Record<FieldError['kind'], string>> = {
  required: 'FieldValueRequired',
  invalid: 'FieldValueInvalid',
  mistyped: 'FieldValueTypeInvalid',
  duplicate: 'FieldValueDuplicate',
  unsupported: 'FieldValueNotSupported',
  forbidden: 'FieldValueForbidden',
  'too-long': 'FieldValueTooLong',
  'too-many': 'FieldValueTooMany',
  'not-found': 'FieldValueNotFound',
};

function causesOf(errors: readonly FieldError[]): readonly Cause[] {
  return errors
    .map(({ kind, path }) => ({ type: causeTypes[kind], field: path }))
    .sort((left, right) => (JSON.stringify(left) < JSON.stringify(right) ? -1 : 1));
}

function sorted(causes: readonly Cause[]): readonly Cause[] {
  return causes.toSorted((left, right) =>
    JSON.stringify({ type: left.type, field: left.field }) < JSON.stringify({ type: right.type, field: right.field })
      ? -1
      : 1,
  );
}

interface SchemaQuestion {
  readonly schema: object;
  readonly object: object;
  readonly old?: object;
}

type SchemaAnswer =
  | { readonly error: true }
  | { readonly object: object; readonly unknown: readonly string[]; readonly causes: readonly Cause[] };

describe('custom resources are pruned, defaulted and rejected as in Kubernetes', () => {
  test.each(recorded<SchemaQuestion, SchemaAnswer>('schema'))('$name', ({ in: { object, old, schema }, out }) => {
    const form = customObjectSchema(schema, 'com.example.v1.Thing');
    const decoded = form.decode(structuredClone(object));
    if ('error' in out) {
      expect(decoded.decodeErrors).not.toEqual([]);
      return;
    }
    expect(decoded.unknownFields).toEqual(out.unknown);
    form.applyDefaults(decoded.value);
    expect(decoded.value).toEqual(out.object);
    const errors = new FieldErrorList();
    form.check(decoded.value, old, errors);
    expect(causesOf(errors.errors)).toEqual(sorted(out.causes));
  });
});

describe('definitions are rejected as in Kubernetes', () => {
  test.each(recorded<CustomResourceDefinition, { readonly causes: readonly Cause[] }>('crd'))(
    '$name',
    ({ in: sent, out }) => {
      expect(causesOf(createErrorList(resources.customResourceDefinitions, draftOf(sent)))).toEqual(sorted(out.causes));
    },
  );
});

interface TemplateQuestion {
  readonly template: string;
  readonly object: object;
}

// Berth evaluates only paths, and ignores what is missing. So it has no use for the cases with text, ranges or errors.
describe('JSONPath expressions select the same as in kubectl', () => {
  const cases = recorded<TemplateQuestion, { readonly text?: string }>('jsonpath').filter(
    ({ in: { template }, out }) => out.text !== undefined && /^\{[.@$]/.test(template),
  );
  test.each(cases)('$in.template', ({ in: { object, template }, out }) => {
    const print = (path: string): string => valuesAt(parseJsonPath(path), object).map(valueText).join(' ');
    expect(template.replaceAll(/\{[^}]*\}/g, print)).toBe(out.text);
  });
});
