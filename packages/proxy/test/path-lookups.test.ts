import type { ProxyRule } from '@berth/api';
import { expect, test } from 'vitest';
import { exceptionsOf, lookupPath, pathStart } from '../src/path-lookups.ts';

test.each([
  ['(?:^/Api(/|$)(.*)).*', '/api'],
  ['(?i)(/a)/b+', '/a'],
  ['/admins?', '/admin'],
  ['/ab\\Q\\E*', '/a'],
  ['/a[|](b)?', '/a'],
  ['/a|/b', ''],
  ['(?:/a|/b).*', ''],
  ['(?:/a)?/b', ''],
  ['(/a)(b)|/c', ''],
  ['(?P<name>/a|/b)', ''],
  ['/büro', '/b'],
  ['()|/a', ''],
])('every path that matches %s begins with "%s"', (value, start) => {
  expect(pathStart({ type: 'regex', value })).toBe(start);
});

test.each([
  ['prefix', 'encoded', '/%C3%BC/%2F%40/'],
  ['exact', 'decoded', '/\xC3\xBC/@'],
  ['regex', 'decoded', '/'],
] as const)('a path of the type %s is looked up in its %s form', (type, form, path) => {
  expect(lookupPath({ type, value: '/ü/%2f%40' }, form)).toBe(path);
});

test('a public rule is an exception if it precedes a protected rule and can match its paths', () => {
  const paths = ['/shop', '/a/c', '/a', '/admin/open', '/admin', '/admin/late', '/a/b', '/'];
  const rules = paths.map((value): ProxyRule => ({ route: value, path: { type: 'prefix', value } }));
  const exceptions = exceptionsOf(rules, ({ route }) => route === '/admin' || route === '/a/b');
  expect([...exceptions].map(({ route }) => route)).toEqual(['/admin/open', '/a', '/a/c']);
});

test('a prefix is plain text', () => {
  expect(pathStart({ type: 'prefix', value: '/%61b*' })).toBe('/ab');
});
