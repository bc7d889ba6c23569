import { expect, test } from 'vitest';
import { supports } from '../src/index.ts';

test.each([
  [undefined, false, false],
  ['v1.33.0+berth', false, false],
  ['0.1.0+e44af5d', true, false],
  ['0.2.0+bcc77c2', true, true],
  ['0.10.0', true, true],
  ['1.0.0', true, true],
])('the version %s supports the overlay: %s, and canaries: %s', (version, overlay, canaries) => {
  expect([supports(version, 'overlay'), supports(version, 'canaries')]).toEqual([overlay, canaries]);
});
