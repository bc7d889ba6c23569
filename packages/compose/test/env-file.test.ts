import { variablesOf } from '@berth/stack';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';
import { envEntries } from '../src/document/env-file.ts';
import { withoutNames, withValue, writtenValue } from '../src/document/env-lines.ts';
import { Problems } from '../src/document/problems.ts';
import { templateOf } from '../src/index.ts';
import { readStoredEnv } from '../src/project/env-reading.ts';

function read(text: string, { isRaw = false } = {}): Readonly<Record<string, string | undefined>> {
  const context = { problems: new Problems(), variables: new Map([['HOME', '/root']]) };
  return Object.fromEntries(readStoredEnv({ parts: [{ path: '.env', text }], added: new Map() }, { isRaw }, context));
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
  expect(() => envEntries(text)).toThrow(expect.objectContaining({ line, message }));
});

test('raw files are read literally', () => {
  expect(read('# no\nA="$B" # yes\nC\nHOME', { isRaw: true })).toEqual({ A: '"$B" # yes', HOME: '/root' });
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

// The values are those of `docker compose config`.
test("a reference finds the project's variables, then the service's environment, then the latest line", () => {
  const { stack, warnings } = convert(
    {
      'compose.yaml': `services:
        web: {image: a, env_file: [one.env, two.env], environment: {OWN: own, BOTH: own, SHARED: own, Y: $Y, V: $V}}`,
      'a.env': 'SHARED=project\nX=1\nY=$X',
      'b.env': 'X=2\nV=$X',
      'one.env': 'A=$OWN\nBOTH=one\nB=$BOTH\nC=$SHARED\nH=one\nK=one',
      'two.env': 'H=two\nJ=$H\nK\nL=$K',
    },
    { envFiles: ['a.env', 'b.env'] },
  );
  const [container] = stack.services.flatMap(({ workload }) => templateOf(workload).spec?.containers ?? []);
  const values = Object.fromEntries(
    [...variablesOf(container ?? { name: '' }, stack.shared)].map(([name, { value }]) => [name, value]),
  );
  expect(values).toMatchObject({ A: 'own', B: 'own', C: 'project', J: 'two', K: 'one', L: 'one', Y: '1', V: '2' });
  expect(warnings.join()).not.toContain('not set');
});

const large = 'x'.repeat(128 * 1024 - 3);
const doubling = Array.from({ length: 40 }, () => 'A=$A$A').join('\n');

test.each([
  ['a large line', {}, `A=${large}x`, 'the value of A has 131070 bytes, but a process can receive at most 131069'],
  ['large characters', { environment: { A: 'ä'.repeat(70_000) } }, '', 'the value of A has 140000 bytes'],
  ['a huge quoted value', {}, `B=1\nA="${'x'.repeat(12e6)}"`, 'web.env:2:1: the value of A has 12000000 bytes'],
  ['doubling references', {}, `A=x\n${doubling}`, 'characters with its variables; the limit is'],
  ['a NUL', {}, 'A=1\nB=a\0b', 'web.env:2:1: no process can receive a NUL character'],
  ['an escaped NUL', {}, 'A="\\0000"', 'the value of A has a NUL character'],
  ['a NUL in a command', { command: ['echo', 'a\0'] }, '', 'command: an argument has a NUL character'],
  ['a large argument', { entrypoint: `echo ${large}xxx` }, '', 'an argument has 131072 bytes'],
  ['many large values', {}, [...'ABCDEFGHIJKLMNOPQ'].map((name) => `${name}=${large}`).join('\n'), 'bytes together'],
])('%s is refused', (_title, more, text, message) => {
  const services = { web: { image: 'a', env_file: 'web.env', ...more } };
  expect(convert({ 'compose.yaml': JSON.stringify({ services }), 'web.env': text }).errors.join()).toContain(message);
});

test('the largest value that Linux passes on is accepted', () => {
  const files = { 'compose.yaml': 'services: {web: {image: a, env_file: web.env}}', 'web.env': `A=${large}` };
  expect(convert(files).errors).toEqual([]);
});

const around = (line: string): string => `\ufeff# first\r\n\r\nB='x\r\nA=no'\r\n${line}\r\nC=3 # last`;
const lines = [
  'A=1',
  '  export A = "1\r\n2" # note',
  'A=1 # note',
  'A= # note',
  'A',
  "A='1'#note",
  'A: 1',
  'A="1" D=4',
];

test('an edit changes one value to any other, and nothing around it', async () => {
  const values = fc.string({ unit: fc.constantFrom(...'a #$\'"\\\n\r\t={ä') });
  await fc.assert(
    fc.property(fc.constantFrom(...lines), values, (line, value) => {
      const edited = withValue(around(line), 'default', 'A', writtenValue(value));
      expect(read(edited)).toEqual({ ...read(around(line)), A: value });
      const [start = '', end = ''] = around('|').split('|');
      expect([edited.startsWith(start), edited.endsWith((/#\s?note/.exec(line)?.[0] ?? '') + end)]).toEqual([
        true,
        true,
      ]);
    }),
  );
});

test('a removed variable takes only its own line with it', () => {
  for (const line of lines.slice(0, -1))
    expect(withoutNames(around(line), 'default', ['A'])).toBe(around('').replace('\r\n\r\nC', '\r\nC'));
  expect(['A', 'D'].map((name) => withoutNames('A="1" D=4\nE=5', 'default', [name]))).toEqual([
    'D=4\nE=5',
    'A="1"\nE=5',
  ]);
});
