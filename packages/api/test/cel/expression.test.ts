import { readFileSync } from 'node:fs';
import { Failure } from '@berth/api';
import { expect, test } from 'vitest';
import { typeText } from '../../src/cel/check/cel-type.ts';
import { compileExpression, untyped } from '../../src/cel/expression-program.ts';
import type { CelValue } from '../../src/cel/value/cel-value.ts';
import { ListValue, MapValue, Uint } from '../../src/cel/value/cel-value.ts';
import { jsonValue } from '../../src/cel/value/json-value.ts';

interface Recorded {
  readonly name: string;
  readonly in: { readonly expression?: string; readonly variables?: Readonly<Record<string, unknown>> };
  readonly out: Readonly<Record<string, unknown>>;
}

/** Results recorded from Kubernetes' own libraries. */
const recorded = JSON.parse(
  readFileSync(new URL('../fixtures/cel.json', import.meta.url), 'utf8'),
) as readonly Recorded[];

function json(value: CelValue): unknown {
  if (typeof value === 'bigint') return Number(value);
  if (value instanceof Uint) return Number(value.value);
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  if (value instanceof ListValue) return [...value].map(json);
  if (value instanceof MapValue)
    return Object.fromEntries([...value.keys()].map((key) => [String(json(key)), json(value.get(key) ?? null)]));
  return value;
}

function run(expression: string, variables: Readonly<Record<string, unknown>> = {}, costMax?: number) {
  const program = compileExpression(expression, untyped(Object.keys(variables)));
  const values = Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, jsonValue(value)]));
  return { type: typeText(program.type), ...program.run(values, costMax) };
}

function answer(expression: string, variables: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> {
  try {
    const { cost, type, value } = run(expression, variables);
    return { cost, type, valid: true, ...(value instanceof Failure ? { error: true } : { value: json(value) }) };
  } catch {
    return { error: true, valid: false };
  }
}

const plain = recorded.flatMap(({ in: { expression, variables = {} }, name, out }) =>
  expression === undefined ? [] : [{ name, expression, variables, out }],
);

test.each(plain)('$name: value, type and cost are those of Kubernetes', ({ expression, out, variables }) => {
  expect(answer(expression, variables)).toEqual(out);
});

test.each([
  ['self.none ==', "ERROR: <input>:1:13: Syntax error: unexpected 'end of expression', expecting an expression"],
  ['1 +\n  "a"', "ERROR: <input>:1:3: found no matching overload for '_+_' applied to '(int, string)'"],
  ['true &&\n  nobody', "ERROR: <input>:2:3: undeclared reference to 'nobody' (in container '')"],
  ['"é" + @', "ERROR: <input>:1:7: Syntax error: token recognition error at: '@'"],
  ['int("five")', "ERROR: <input>:1:4: type conversion error from 'string' to 'int'"],
  ['"a".matches("(")', 'ERROR: <input>:1:13: invalid matches argument'],
])('%s is rejected with the position of the error', (expression, message) => {
  expect(() => run(expression)).toThrow(message);
});

test.each([
  ['*', true],
  ['x:%zz', true],
  ['http://%c3%a9/', true],
  ['http://100%', false],
  ['http://a%20b', false],
  ['http://u%zz@a', false],
  ['http://a#b', false],
  ['http://a/#%zz', false],
])('isURL of %s agrees with Kubernetes', (text, isUrl) => {
  expect(run('isURL(text)', { text }).value).toBe(isUrl);
});

test.each([
  'oldObject == null',
  'object.a == null && object["a"] == null',
  '!has(oldObject.spec) && !has(object.a.b)',
  'oldObject.?spec.size.orValue(1) == 1',
  'object.list[0] == null',
  'object.list.all(item, item == null)',
  'object.?a.value() == null',
  'object.?none.orValue(null) == null',
])('null is an ordinary value: %s', (expression) => {
  expect(run(expression, { object: { a: null, list: [null] }, oldObject: null }).value).toBe(true);
});

test('an evaluation stops at its cost limit', () => {
  const numbers = Array.from({ length: 1000 }, (_, index) => index);
  const { cost, value } = run('l.all(a, l.all(b, a + b >= 0))', { l: numbers }, 5000);
  expect(value).toEqual(new Failure('operation cancelled: actual cost limit exceeded'));
  expect(cost).toBeLessThan(5100);
});

test('any pattern matches in linear time', () => {
  const { value } = run('s.matches("^(a+)+$")', { s: `${'a'.repeat(50_000)}!` });
  expect(value).toBe(false);
});

test('a string that would exhaust memory is not built', () => {
  const { value } = run('s.replace("a", s).replace("a", s)', { s: 'a'.repeat(4000) });
  expect(value).toBeInstanceOf(Failure);
});

test.each(['('.repeat(300), `${'['.repeat(300)}`, `1${' + 1'.repeat(300)}`, `a${'.a'.repeat(300)}`])(
  'excessive nesting is rejected: %s',
  (expression) => {
    expect(() => run(expression, { a: {} })).toThrow('nested more than 250 levels deep');
  },
);

test('a field named like a member of Object.prototype is an ordinary field', () => {
  expect(run('has(o.constructor) || has(o.toString) || "hasOwnProperty" in o', { o: {} }).value).toBe(false);
  expect(run('o.constructor', { o: { constructor: 'a' } }).value).toBe('a');
});
