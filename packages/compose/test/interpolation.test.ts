import { expect, test } from 'vitest';
import { interpolate } from '../src/document/interpolation.ts';

const variables = new Map([
  ['NAME', 'web'],
  ['EMPTY', ''],
  ['OTHER', 'db'],
]);

function put(text: string): string {
  return interpolate(text, variables, (name) => missing.push(name));
}
const missing: string[] = [];

test.each([
  ['$NAME and ${NAME}', 'web and web'],
  ['$NAME-1.$NAME_', 'web-1.'],
  ['${EMPTY:-standard} ${EMPTY-standard}|', 'standard |'],
  ['${NONE:-a}${NONE-b}', 'ab'],
  ['${NONE:-${OTHER}} ${NONE:-${NONE2:-deep}}', 'db deep'],
  ['${NONE:-{"a": {"b": 1}}}', '{"a": {"b": 1}}'],
  ['${NAME:+yes}${EMPTY:+no}${EMPTY+set}${NONE+no}', 'yesset'],
  ['${NAME:?must be there}', 'web'],
  ['${EMPTY?may be empty}|', '|'],
  ['$$NAME $${NAME} 5$ $1 100 %', '$NAME ${NAME} 5$ $1 100 %'],
  ['${NONE:-a $$ b}', 'a $ b'],
])('%s becomes %s', (text, result) => {
  expect(put(text)).toBe(result);
});

test('an unset variable is reported only if it has no default', () => {
  missing.length = 0;
  expect(put('[$NONE] ${NONE2:-x} ${NAME:-$NONE3}')).toBe('[] x web');
  expect(missing).toEqual(['NONE']);
});

test.each([
  ['${NONE:?set it in .env}', 'the variable NONE is not set: set it in .env'],
  ['${EMPTY:?needed by $NAME}', 'the variable EMPTY is empty: needed by web'],
  ['${NONE?}', 'the variable NONE is not set'],
  [
    '${NAME',
    'expected a variable such as ${NAME} or ${NAME:-default}, got "${NAME"; write $$ for a literal dollar sign',
  ],
  [
    '${NAME/a/b}',
    'expected a variable such as ${NAME} or ${NAME:-default}, got "${NAME/a/b}"; write $$ for a literal dollar sign',
  ],
])('%s is rejected', (text, message) => {
  expect(() => put(text)).toThrow(message);
});
