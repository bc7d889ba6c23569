import { expect, test } from 'vitest';
import { parseEnvFile, parseRawEnvFile } from '../src/document/env-file.ts';

const outside = new Map([['HOME', '/root']]);

function read(text: string): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(parseEnvFile(text, outside, () => undefined));
}

test('names and values, with quotes, comments and blank lines', () => {
  expect(
    read(`
# a comment
PLAIN=value
export EXPORTED=yes
SPACED = around 
COMMENTED=value # comment
NOT_COMMENTED=value#3
SINGLE='$HOME # stays'
DOUBLE="a\\tb \\"c\\" # stays" # comment
EMPTY=
YAML: also
ALONE
`),
  ).toEqual({
    PLAIN: 'value',
    EXPORTED: 'yes',
    SPACED: 'around',
    COMMENTED: 'value',
    NOT_COMMENTED: 'value#3',
    SINGLE: '$HOME # stays',
    DOUBLE: 'a\tb "c" # stays',
    EMPTY: '',
    YAML: 'also',
    ALONE: undefined,
  });
});

test('values can reference earlier ones, and the environment takes precedence', () => {
  expect(read('A=1\nHOME=/home\nB=${A}2 $HOME ${C:-c}\nD="\\$A"')).toEqual({
    A: '1',
    HOME: '/home',
    B: '12 /root c',
    D: '$A',
  });
});

test('a quoted value can span lines, with any line ending', () => {
  expect(read('\ufeffKEY="-----BEGIN\r\nabc\r\nEND"\r\nNEXT=1\r\n')).toEqual({
    KEY: '-----BEGIN\nabc\nEND',
    NEXT: '1',
  });
});

test.each([
  ['A=1\nB="never closed\n', 2, 'unterminated quote in the value of B'],
  ['A=1\n\n=x', 3, 'expected NAME=value, got "=x"'],
  ['A="x" y', 1, 'unexpected " y" after the value of A'],
])('%j is rejected in line %i', (text, line, message) => {
  expect(() => read(text)).toThrow(expect.objectContaining({ line, message }));
});

test('raw files are read literally', () => {
  expect(Object.fromEntries(parseRawEnvFile('# no\nA="$B" # yes\nC\n'))).toEqual({ A: '"$B" # yes', C: undefined });
});

// Except for the last row, these are the results of `docker compose config`.
test.each([
  ['A=#abc', '#abc'],
  ['A= #f00', '#f00'],
  ['A=x\t#c', 'x\t#c'],
  ['A=a #b', 'a'],
  ['A:value', 'value'],
  ['A\u00a0=\u00a0v\u00a0', 'v'],
  ['A="\\a\\0101\\q"', '\x07A\\q'],
  ["A='a\\\\'", 'a\\\\'],
  ['ÄÖ="1" A=b', 'b'],
  ['A= # comment', ''],
])('the value of %j is %j', (text, value) => {
  expect(read(text)['A']).toBe(value);
});
