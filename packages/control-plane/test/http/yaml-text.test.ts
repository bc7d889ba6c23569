import { ApiError } from '@berth/api';
import { expect, test } from 'vitest';
import { parseYaml } from '../../src/http/yaml-text.ts';

test('parses one document and reports its duplicate keys', () => {
  const { repeated, value } = parseYaml(Buffer.from('a: 1\nspec:\n  items:\n  - name: p\n    name: q\na: 2\n'));
  expect(repeated).toEqual(['line 5: key "name" already set in map', 'line 6: key "a" already set in map']);
  expect(value).toEqual({ a: 2, spec: { items: [{ name: 'q' }] } });
});

test.each([
  ['broken', 'a: [1,\nb: 2', 'line 1, column 4: the closing ] is missing'],
  ['empty', '# nothing', 'the body is empty'],
  ['several documents', 'a: 1\n---\nb: 2\n', 'expected one document'],
])('%s is a bad request', (_case, text, message) => {
  expect(() => parseYaml(Buffer.from(text))).toThrow(ApiError);
  expect(() => parseYaml(Buffer.from(text))).toThrow(message);
});
