import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { checkRuleDefinitions } from '../../src/cel/schema/rule-definition.ts';
import type { RuleSchema } from '../../src/cel/schema/rule-schema.ts';
import { schemaRules } from '../../src/cel/schema/schema-rules.ts';
import type { FieldErrorKind } from '../../src/errors/field-error.ts';
import { FieldErrorList } from '../../src/errors/field-error-list.ts';

interface Recorded {
  readonly name: string;
  readonly in: { readonly schema?: RuleSchema; readonly self?: unknown; readonly oldSelf?: unknown };
  readonly out: { readonly causes?: unknown; readonly cost?: number };
}

const recorded = JSON.parse(
  readFileSync(new URL('../fixtures/cel.json', import.meta.url), 'utf8'),
) as readonly Recorded[];
const reasons: Partial<Record<FieldErrorKind, string>> = {
  invalid: 'FieldValueInvalid',
  forbidden: 'FieldValueForbidden',
  required: 'FieldValueRequired',
  duplicate: 'FieldValueDuplicate',
};

function check(schema: RuleSchema, value: unknown, before?: unknown) {
  const errors = new FieldErrorList();
  const outcome = schemaRules(schema, true)?.check(value, before, errors);
  return { errors: errors.errors, cost: outcome?.cost ?? 0, warnings: outcome?.warnings ?? [] };
}

const casesWithRules = recorded.flatMap(({ in: { oldSelf, schema, self }, name, out }) =>
  schema === undefined ? [] : [{ name, schema, self, oldSelf, out }],
);

test.each(casesWithRules)('$name: causes and cost are those of Kubernetes', ({ oldSelf, out, schema, self }) => {
  const { cost, errors } = check(schema, self, oldSelf);
  const causes = errors.map(({ kind, path }) => ({ type: reasons[kind], field: path === '<root>' ? '<nil>' : path }));
  expect({ causes, cost }).toEqual({ causes: out.causes, cost: out.cost });
});

const spec = (rule: object, more: object = {}): RuleSchema => ({
  type: 'object',
  properties: {
    spec: {
      type: 'object',
      properties: { size: { type: 'integer' }, ...more },
      'x-kubernetes-validations': [{ rule: '', ...rule }],
    },
  },
});

test('a failed rule reports its message or the result of its messageExpression', () => {
  const rule = { rule: 'self.size < 5', message: 'too large' };
  const object = { spec: { size: 7 } };
  expect(check(spec(rule), object).errors[0]?.body).toBe('Invalid value: too large');
  const made = { ...rule, messageExpression: '"%d is more than 4".format([self.size])' };
  expect(check(spec(made), object).errors[0]?.body).toBe('Invalid value: 7 is more than 4');
});

test('a value with a null that its schema forbids is not equal to itself, as in Kubernetes', () => {
  const list = { type: 'array', items: { 'x-kubernetes-preserve-unknown-fields': true } };
  const errorsOf = (rule: string, items: readonly unknown[]) =>
    check(spec({ rule }, { list }), { spec: { list: items } }).errors;
  expect(errorsOf('self == self', [1, [null]])).toEqual([]);
  expect(errorsOf('self == self', [null])).toHaveLength(1);
  expect(errorsOf('self != self', [null])).toEqual([]);
});

test('an existing error in an unchanged value is only a warning', () => {
  const schema = spec({ rule: 'self.size < 5' });
  const object = { spec: { size: 7 } };
  expect(check(schema, { ...object, other: 1 }, object)).toMatchObject({
    errors: [],
    warnings: ['failed rule: self.size < 5'],
  });
  expect(check(schema, { spec: { size: 8 } }, object).errors).toHaveLength(1);
});

function definitionErrors(schema: RuleSchema): readonly string[] {
  const errors = new FieldErrorList();
  checkRuleDefinitions(schema, errors);
  return errors.errors.map(({ body, path }) => `${path}: ${body}`);
}

const texts = { type: 'array', items: { type: 'string' } };
const few = { type: 'array', maxItems: 10, items: { type: 'string', maxLength: 5 } };
const pairs = { rule: 'self.a.all(x, self.a.all(y, x == y || x != y))' };

test('a rule that could be too expensive is rejected, unless the schema bounds its input', () => {
  const place = 'properties[spec].x-kubernetes-validations[0].rule: Forbidden: ';
  expect(definitionErrors(spec(pairs, { a: texts }))).toEqual([
    expect.stringContaining(`${place}estimated rule cost exceeds budget by factor of more than 100x`),
    expect.stringContaining(`${place}contributed to estimated rule cost total`),
    expect.stringContaining('<root>: Forbidden: x-kubernetes-validations estimated rule cost total'),
  ]);
  expect(definitionErrors(spec(pairs, { a: few }))).toEqual([]);
});

test.each([
  [
    { rule: 'self.none' },
    'rule: Invalid value: "self.none": compilation failed: ERROR: <input>:1:5: undefined field \'none\'',
  ],
  [{ rule: ' ' }, 'rule: Required value: rule is not specified'],
  [{ rule: 'self.size' }, 'rule: Invalid value: "self.size": cel expression must evaluate to a bool'],
  [{ rule: 'true', reason: 'Because' }, 'reason: Unsupported value: "Because"'],
  [{ rule: 'true', fieldPath: '.none' }, 'fieldPath: Invalid value: ".none": must be a valid path'],
  [{ rule: 'true', message: 'a\nb' }, 'message: Invalid value: "a\\nb": must not contain line breaks'],
  [
    { rule: 'true', messageExpression: '1' },
    'messageExpression: Invalid value: "1": messageExpression must evaluate to a string',
  ],
  [
    { rule: 'true', optionalOldSelf: true },
    'optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in rule',
  ],
])('a definition with %j is rejected', (rule, fault) => {
  const [first = '', ...more] = definitionErrors(spec(rule));
  expect(first).toContain(`properties[spec].x-kubernetes-validations[0].${fault}`);
  expect(more).toEqual([]);
});

test('a rule cannot use oldSelf on items that cannot be correlated', () => {
  const items = { type: 'integer', 'x-kubernetes-validations': [{ rule: 'self >= oldSelf' }] };
  expect(definitionErrors({ type: 'object', properties: { a: { type: 'array', items } } })).toEqual([
    expect.stringContaining('oldSelf cannot be used on the uncorrelatable portion of the schema'),
  ]);
});
