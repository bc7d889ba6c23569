import { expect, test } from 'vitest';
import { changedRanges, parseFileMap } from '../../src/volume/file-system/changed-ranges.ts';

/** The first KiB, the length, the place on the disk, and the flags. */
type Row = readonly [number, number, number, string];

const outputOf = (sizeBytes: number, ...rows: readonly Row[]): string =>
  [
    'Filesystem type is: 58465342',
    `File size of /dev/stdin is ${sizeBytes} (9 blocks of 1024 bytes)`,
    ' ext:     logical_offset:        physical_offset: length:   expected: flags:',
    ...rows.map(
      ([first, length, place, flags], at) =>
        `   ${at}:  ${first}..  ${first + length - 1}:  ${place}..  ${place + length - 1}:  ${length}:${at > 0 ? '  7:' : ''} ${flags}`,
    ),
    '/dev/stdin: 2 extents found\n',
  ].join('\n');

const kib = 1_024;
const clone = outputOf(15 * kib, [0, 8, 100, 'shared'], [12, 4, 200, 'last,shared,eof']);
const [head, tail] = [
  [0, 8, 100, 'shared'],
  [12, 4, 200, 'shared'],
] as const;

test.each<readonly [string, number, readonly Row[], readonly (readonly number[])[]]>([
  ['the same extents', 15, [head, tail], []],
  ['an extent that is split', 15, [[0, 4, 100, 'shared'], [4, 4, 104, 'shared'], tail], []],
  ['an overwritten block', 15, [[0, 4, 100, 'shared'], [4, 4, 300, ''], tail], [[4, 8]]],
  ['blocks that have moved within the file', 15, [[0, 4, 104, 'shared'], [4, 4, 100, 'shared'], tail], [[0, 8]]],
  [
    'two changes',
    15,
    [
      [4, 4, 104, 'shared'],
      [12, 4, 300, 'shared'],
    ],
    [
      [0, 4],
      [12, 15],
    ],
  ],
  ['a hole that is filled', 15, [head, [8, 4, 108, ''], tail], [[8, 12]]],
  ['space that is only allocated', 32, [head, [8, 4, 300, 'unwritten'], tail], [[15, 16]]],
  ['a block that is not shared', 15, [[0, 8, 100, 'last'], tail], [[0, 8]]],
  ['an unknown flag', 15, [[0, 8, 100, 'encoded,shared'], tail], [[0, 8]]],
  [
    'a second change of two extents',
    15,
    [
      [4, 4, 104, 'shared'],
      [8, 4, 300, ''],
      [12, 4, 400, ''],
    ],
    [
      [0, 4],
      [8, 15],
    ],
  ],
  ['a shorter file', 4, [head], []],
  ['a hole at the end', 15, [head], [[12, 15]]],
])('the changed ranges with %s', (_title, size, rows, expected) => {
  const ranges = changedRanges(parseFileMap(outputOf(size * kib, ...rows)), parseFileMap(clone));
  expect(ranges.map((range) => range.map((bytes) => bytes / kib))).toEqual(expected);
});

test.each([
  ['another file system', clone.replace('58465342', '9123683e')],
  ['another unit', clone.replace('1024 bytes', '4096 bytes')],
  ['no end', clone.replace(/\/dev\/stdin: .*/, '')],
  ['a missing extent', clone.replace(/ {3}0:.*\n/, '')],
  ['an unknown line', clone.replace('0..', '0-')],
])('a list with %s is refused', (_title, output) => {
  expect(() => parseFileMap(output)).toThrow('filefrag has');
});
