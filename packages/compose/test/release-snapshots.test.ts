import { expect, test } from 'vitest';
import { expiredReleases } from '../src/records/release-retention.ts';
import { snapshotSets } from '../src/records/release-snapshots.ts';

/** One letter for each release: served or failed, and in upper case if it was deployed with snapshots. */
const releasesOf = (letters: string) =>
  [...letters].map((letter, at) => ({
    number: at + 1,
    result: /s/i.test(letter) ? ('served' as const) : ('failed' as const),
    snapshots: /[SF]/.test(letter) ? { data: 'snapshot' } : undefined,
  }));

test.each([
  ['sff', ''],
  ['FS', ''],
  ['sfF', '3>1'],
  ['sFFFFF', '2>1 6>1'],
  ['sFSF', '2>1 4>3'],
  ['sSSSS', '3>2 4>3 5>4'],
  ['sSSFF', '3>2 4>3 5>3'],
])('the releases %s keep the snapshots "%s"', (letters, expected) => {
  expect(
    snapshotSets(releasesOf(letters))
      .map(({ release, served }) => `${release.number}>${served.number}`)
      .join(' '),
  ).toBe(expected);
});

test.each([
  ['sFFFFFFFFFFF', [3, 4]],
  ['sFssssssssss', [3, 4]],
])('the records of kept snapshots stay among the releases %s', (letters, expired) => {
  expect(expiredReleases(releasesOf(letters)).map(({ number }) => number)).toEqual(expired);
});
