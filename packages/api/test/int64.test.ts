import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatYaml, parseExactJson, readYaml } from '../src/basics.ts';
import { deepEqual, int64Of } from '../src/index.ts';

const integers = fc
  .oneof(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 2n))
  .map(int64Of);
const texts = fc.oneof(fc.string({ unit: 'grapheme', maxLength: 4 }), fc.constant(':1234567890123456789,'));
const values = fc.array(fc.oneof(integers, texts, fc.record({ name: texts, id: integers }, { noNullPrototype: true })));

test('every 64-bit integer is written and read exactly, in JSON and in YAML', async () => {
  await fc.assert(
    fc.property(values, fc.constantFrom(0, 2), (value, indent) => {
      expect(parseExactJson(JSON.stringify(value, null, indent))).toEqual(value);
      expect(readYaml(formatYaml(value), { depth: 10, entries: 1000 })[0]?.value).toEqual(value);
    }),
  );
});

test.each([
  ['9007199254740991', 9007199254740991],
  ['9007199254740992', 9007199254740992n],
  ['-9223372036854775808', -9223372036854775808n],
  ['9223372036854775808', 2 ** 63],
  ['1234567890123456789.0', 1234567890123456800],
])('%s is a bigint only if it is an integer of more than 53 and at most 64 bits', (text, value) => {
  expect(parseExactJson(text)).toBe(value);
  expect(readYaml(text, { depth: 1, entries: 10 })[0]?.value).toBe(value);
});

test('a large floating-point number equals what is read back after it was stored', () => {
  const bound = { maximum: 9223372036854775000 };
  expect(deepEqual(bound, parseExactJson(JSON.stringify(bound)))).toBe(true);
  expect(deepEqual(9223372036854775807n, 9223372036854775806n)).toBe(false);
  expect(deepEqual(9223372036854775807n, '9223372036854775807')).toBe(false);
});
