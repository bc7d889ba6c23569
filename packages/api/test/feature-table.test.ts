import { expect, test } from 'vitest';
import { versionRefusal } from '../src/basics.ts';
import { features, isVersionAtLeast, minimumVersion, supports } from '../src/index.ts';

test.each([
  [undefined, false],
  ['unknown', false],
  ['0.6.9+c62af8f', false],
  ['0.7.0+bcc77c2', true],
  ['0.10.0', true],
  [['0.7.0'] as never, false],
])('the version %j supports a feature of 0.7.0: %s', (version, expected) => {
  expect(supports(version, 'hostFiles')).toBe(expected);
});

test('the table has no feature that every machine has', () => {
  expect(Object.values(features).filter(({ since }) => isVersionAtLeast(minimumVersion, since))).toEqual([]);
});

test.each([
  ['0.6.0+c62af8f', undefined],
  ['0.8.0', undefined],
  ['0.5.9', 'Berth 0.7.0 works only with 0.6.0 or later, but server s2 has the version 0.5.9: upgrade it'],
  [undefined, 'Berth 0.7.0 works only with 0.6.0 or later, but server s2 is of an earlier release: upgrade it'],
  [
    ['0.7.0'] as never,
    'Berth 0.7.0 works only with 0.6.0 or later, but server s2 is of an earlier release: upgrade it',
  ],
])('a peer of the version %s is refused with: %s', (version, refusal) => {
  expect(versionRefusal('server s2', version)).toBe(refusal);
});
