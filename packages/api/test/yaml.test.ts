import { expect, test } from 'vitest';
import { decodeYamlText, formatYaml, readYaml } from '../src/basics.ts';
import { YamlError } from '../src/index.ts';

const bounds = { depth: 500, entries: 100_000 };
const read = (text: string): readonly unknown[] => readYaml(text, bounds).map(({ value }) => value);

/** What kubectl 1.33 makes of these (`create --dry-run=client --validate=false -o json`). */
test.each<[string, unknown]>([
  ...['y', 'Y', 'yes', 'Yes', 'YES', 'on', 'On', 'ON', 'true', 'True', 'TRUE'].map((text): [string, unknown] => [
    text,
    true,
  ]),
  ...['n', 'N', 'no', 'NO', 'off', 'OFF', 'false', 'False', 'FALSE'].map((text): [string, unknown] => [text, false]),
  ...['yEs', 'tRue', 'nULL', '1e', '0x', '0xg', '0b12', '_1', '1e3x', '=', '--'].map((text): [string, unknown] => [
    text,
    text,
  ]),
  ...['~', 'null', 'Null', 'NULL', ''].map((text): [string, unknown] => [text, null]),
  ['0777', 511],
  ['0o777', 511],
  ['-0o17', -15],
  ['-0777', -511],
  ['0x1F', 31],
  ['+0x1f', 31],
  ['0b101', 5],
  ['1_000', 1000],
  ['08', 8],
  ['019', 19],
  ['12:30', '12:30'],
  ['190:20:30', '190:20:30'],
  ['190:20:30.15', '190:20:30.15'],
  ['1:2', '1:2'],
  ['.5', 0.5],
  ['1e3', 1000],
  ['1.5e+3', 1500],
  ['685_230.15', 685_230.15],
  ['1.', 1],
  ['.', '.'],
  ['+.', '+.'],
  ['._', '._'],
  ['e1', 'e1'],
  ['1e400', '1e400'],
  ['18446744073709551616', 18446744073709552000],
  ['2026-01-01', '2026-01-01'],
  ['2026-01-01T10:00:00Z', '2026-01-01T10:00:00Z'],
  ['2026-01-01 10:00:00', '2026-01-01 10:00:00'],
  ['1.2.3', '1.2.3'],
  ['10.0.0.1', '10.0.0.1'],
  ['1Gi', '1Gi'],
  ['500m', '500m'],
  ['"yes"', 'yes'],
  ['"0777"', '0777'],
  ["'it''s'", "it's"],
  ['"tab\\tx"', 'tab\tx'],
  ['!!str 123', '123'],
  ['!!int "12"', 12],
  ['!!binary aGFsbG8=', 'hallo'],
  ['{1: a, 1.5: b}', { '1': 'a', '1.5': 'b' }],
  ['{on: d}', { true: 'd' }],
  ['{<<: {k: v}, z: 1}', { k: 'v', z: 1 }],
  ['{<<: [{k: v}, {k: w, m: x}], z: 1}', { k: 'v', m: 'x', z: 1 }],
  ['|\n    line\n      two', 'line\n  two\n'],
  ['>-\n    a\n    b', 'a b'],
  ['>\n    a\n    b\n\n    c\n      d\n    e', 'a b\nc\n  d\ne\n'],
  ['|+\n    a\n', 'a\n\n'],
  ['|2\n     a\n    b', '   a\n  b\n'],
  ['a\n  b\n\n  c # not d', 'a b\nc'],
  ['"a \\\n   b\\u00e9\\x41\\/"', 'a béA/'],
  ['{a: 1, b: [c, d: e], "f":g, h}', { a: 1, b: ['c', { d: 'e' }], f: 'g', h: null }],
])('%j is read as kubectl reads it', (text, expected) => {
  expect(read(`v: ${text}\n`)).toEqual([{ v: expected }]);
});

test.each<[string, string, readonly unknown[]]>([
  ['a quoted string that ends at the indentation of its key', "rules: '[\n  1\n]'\n", [{ rules: '[ 1 ]' }]],
  [
    'brackets that continue at the beginning of a line',
    'a: [\n1,\n{b: 2}\n]\nc: {\n"d": 3\n}\n',
    [{ a: [1, { b: 2 }], c: { d: 3 } }],
  ],
  ['JSON objects in a row', '{"a": 1}\n{"b": 2}{"c": 3}\n', [{ a: 1 }, { b: 2 }, { c: 3 }]],
  ['a merge key after an explicit key', 'x: &x {a: 1}\nz:\n  a: 2\n  <<: *x\n', [{ x: { a: 1 }, z: { a: 1 } }]],
  ['a merge key before an explicit key', 'x: &x {a: 1}\nz:\n  <<: *x\n  a: 2\n', [{ x: { a: 1 }, z: { a: 2 } }]],
  ['an anchor used many times', `x: &x v\nz: [${'*x,'.repeat(200)}]\n`, [{ x: 'v', z: Array(200).fill('v') }]],
  [
    'lists at the same indentation as their key',
    'a:\n- 1\n- b: 2\n  c:\n  - 3\nd: 4\n',
    [{ a: [1, { b: 2, c: [3] }], d: 4 }],
  ],
  ['lists within lists', '- - 1\n  - 2\n-\n  - 3\n', [[[1, 2], [3]]]],
  ['CRLF line endings', 'a: 1\r\nb: |\r\n  c\r\n  d\r\n', [{ a: 1, b: 'c\nd\n' }]],
  ['directives and document end markers', '%YAML 1.1\n---\na: 1\n...\n--- # next\nb: 2\n---\n', [{ a: 1 }, { b: 2 }]],
  [
    'keys named like built-in JavaScript properties',
    '__proto__: 1\nconstructor: 2\n',
    [JSON.parse('{"__proto__": 1, "constructor": 2}')],
  ],
])('%s', (_title, text, expected) => {
  expect(read(text)).toEqual(expected);
});

test('a duplicate key is reported with its path and position, and the last value wins', () => {
  const [document] = readYaml('a: 1\nspec:\n  items:\n  - name: p\n    name: q\na: 2\n', bounds);
  expect(document?.value).toEqual({ a: 2, spec: { items: [{ name: 'q' }] } });
  expect(document?.duplicates).toEqual([
    { path: 'spec.items[0].name', key: 'name', place: { line: 5, column: 5 } },
    { path: 'a', key: 'a', place: { line: 6, column: 1 } },
  ]);
});

test.each([
  ['an unquoted string with a colon', 'a: b: c\n', '1:4 a map cannot begin here'],
  ['a tab', 'a:\n\tb: 1\n', '2:1 tabs cannot be used for indentation; use spaces'],
  ['an unclosed quote', 'a: "b\nc: d\n', '1:4 the closing " is missing'],
  ['an unclosed bracket', 'a: [b,\n  c\n', '1:4 the closing ] is missing'],
  ['a bad indent', 'a: 1\n  b: 2\n', '2:4 unexpected content'],
  ['a key without a colon', 'a: 1\nb\n', '2:1 a key must be followed by a colon'],
  ['an unknown anchor', 'a: *b\n', '1:4 unknown anchor &b'],
  ['a number that JSON cannot represent', 'a: .inf\n', '1:4 .inf is not a finite number'],
  ['a list as a key', '[a]: b\n', '1:1 a key must be a string'],
  ['a template placeholder', 'a: {{ .Values.a }}\n', '1:5 a key must be a string'],
])('%s is rejected with its position', (_title, text, message) => {
  expect(() => read(text)).toThrow(YamlError);
  try {
    read(text);
  } catch (error) {
    const { message: actualMessage, place } = error as YamlError;
    expect(`${place.line}:${place.column} ${actualMessage}`).toContain(message);
  }
});

test.each([
  ['brackets', `a: ${'['.repeat(2_500_000)}`, 'nested deeper than 500 levels'],
  ['dashes', '- '.repeat(1_250_000), 'nested deeper than 500 levels'],
  ['questions', '? '.repeat(1_250_000), 'nested deeper than 500 levels'],
  ['tags', '!a\n'.repeat(800_000), 'nested deeper than 500 levels'],
  ['short lines', Array.from({ length: 150_000 }, (_, key) => `k${key}: 1\n`).join(''), 'more than 100000 entries'],
  ['documents', '{}'.repeat(1_250_000), 'more than 100000 entries'],
  [
    'aliases of aliases',
    [...'abcdefgh']
      .map((name, at, all) => `${name}: &${name} [${`${at === 0 ? 'x' : `*${all[at - 1]}`},`.repeat(99)}]\n`)
      .join(''),
    'more than 100000 entries',
  ],
  [
    'merges',
    `a: &a {${Array.from({ length: 500 }, (_, key) => `k${key}: 1`).join()}}\nb: {${'<<: *a,'.repeat(1_000)}}\n`,
    'more than 100000 entries',
  ],
])('a text with too many %s is rejected early', (_title, text, message) => {
  expect(() => read(text)).toThrow(message);
});

test.each<[string, readonly number[]]>([
  ['UTF-8', [0xc3, 0xa9]],
  ['UTF-8 with a BOM', [0xef, 0xbb, 0xbf, 0xc3, 0xa9]],
  ['UTF-16LE with a BOM', [0xff, 0xfe, 0xe9, 0x00]],
  ['UTF-16BE with a BOM', [0xfe, 0xff, 0x00, 0xe9]],
])('%s is read as such', (_title, bytes) => {
  expect(decodeYamlText(Uint8Array.from(bytes))).toBe('é');
});

test('bytes of another encoding are rejected, never replaced', () => {
  expect(() => decodeYamlText(Uint8Array.from([0x61, 0x0a, 0xe9, 0x0a]))).toThrow('not UTF-8');
});

/** Texts that mean something else without quotes, in part or as a whole. */
const awkward = [
  ...[
    '',
    ' ',
    '.',
    '-',
    '- a',
    '~',
    'null',
    'yes',
    'y',
    '0o755',
    '0755',
    '1_0',
    '1e3',
    '.5',
    '12:30',
    '2026-01-01',
    '<<',
    '=',
  ],
  ...[
    'a: b',
    'a:',
    'a #b',
    '#a',
    '&a',
    '*a',
    '!a',
    '|',
    '>',
    '%a',
    '@a',
    '`a',
    '"a"',
    "'a'",
    '{a}',
    '[a]',
    'a,b',
    '---',
    '...',
  ],
  ...[
    'a\nb',
    'a\n',
    'a\n\n',
    '\na',
    ' a\nb',
    'a \nb',
    'a\n  b\n',
    'a\r\nb',
    'a\tb',
    '\u2028',
    '\u0085',
    '\ufeff',
    '\u001b[2J',
    'é',
    '😀',
    '\\n',
  ],
];

test('formatted values and keys parse back unchanged, at any depth', () => {
  const value = {
    list: awkward,
    map: Object.fromEntries(awkward.map((text, at) => [text, at])),
    nested: [[awkward, { deeper: awkward }], [], {}, null, true, -1.5, 1e21],
  };
  expect(read(formatYaml(value))).toEqual([value]);
});

test('the output looks like handwritten YAML', () => {
  const value = {
    kind: 'Pod',
    spec: { containers: [{ name: 'web', args: ['-c', 'a\nb\n'], ports: [] }], mode: '0o755' },
  };
  expect(formatYaml(value)).toBe(`kind: Pod
spec:
  containers:
    - name: web
      args:
        - -c
        - |
          a
          b
      ports: []
  mode: "0o755"
`);
});
