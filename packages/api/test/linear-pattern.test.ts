import { expect, test } from 'vitest';
import { BoundedMap } from '../src/bounded-map.ts';
import { type LinearPattern, linearPattern } from '../src/text/linear-pattern.ts';

test('a pattern has the size of its program, also after it has left the cache', () => {
  const first = linearPattern('[a-z]{1,1000}');
  expect(linearPattern('[a-z]{1,1000}')).toBe(first);
  for (let at = 0; at < 300; at += 1) linearPattern(`)${at}[${'a'.repeat(16_000)}]`);
  const second = linearPattern('[a-z]{1,1000}');
  expect(second).not.toBe(first);
  expect([first, second]).toMatchObject([{ size: 2_001 }, { size: 2_001 }]);
});

test.each([
  ['counts', 'x{0,1000}'.repeat(300)],
  ['quoted text', `(\\Q${'a'.repeat(300)}\\E){1000}`],
  ['a count after flags', `(${'a'.repeat(300)})(?i){1000}`],
  ['wide ranges in any case', `(?i)${'[B-\\x{1e900}]'.repeat(200)}`],
])('a pattern that is oversized by %s is refused unread', (_name, pattern) => {
  expect(linearPattern(`${pattern}(`)).toEqual({ error: expect.stringContaining('steps to compile') });
});

test('anchors, flags and syntax errors keep their meaning', () => {
  expect((linearPattern('(?i)^a|b$') as LinearPattern).find('AabB', 9)).toEqual(['A', 'B']);
  expect(linearPattern('*a')).toHaveProperty('error');
});

test('a weighted cache drops its least recently used entries', () => {
  const cache = new BoundedMap<string, number>(10, (_key, weight) => weight);
  for (const key of ['a', 'b', 'a', 'c']) cache.set(key, 4);
  expect(['a', 'b', 'c'].map((key) => cache.has(key))).toEqual([true, false, true]);
});
