import { expect, test } from 'vitest';
import { isVersionAtLeast } from '../src/text/version-number.ts';

test.each([
  ['20.10.24+dfsg1', '20.10', true],
  ['20.9.99', '20.10', false],
  ['0.10.0+bcc77c2', '0.9.0', true],
  ['3.3', '3.3.0', true],
  ['3.2.7', '3.3', false],
  ['29.0.0-rc.1', '29', true],
  ['unknown', '0.1.0', false],
])('%s is at least %s: %s', (version, least, expected) => {
  expect(isVersionAtLeast(version, least)).toBe(expected);
});
