import { reserveBytes } from '@berth/api';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { diskFreeShareMin } from '../../../src/node/node-watch.ts';
import {
  checkDelayMs,
  firstSizeBytes,
  growthBytes,
  isExhausted,
  outerReserveBytes,
} from '../../../src/volume/file-system/loop-size.ts';

const GiB = 2 ** 30;
const disk = (total: number, free: number) => ({ totalBytes: total * GiB, freeBytes: free * GiB });
const inGiB = (bytes: number | undefined) => bytes && bytes / GiB;

test.each([
  { total: 20, free: 17, data: 0, size: 5 },
  { total: 40, free: 35, data: 0, size: 5 },
  { total: 160, free: 150, data: 0, size: 9 },
  { total: 160, free: 100, data: 50, size: 59 },
  { total: 10, free: 7, data: 0, size: 3 },
  { total: 10, free: 4, data: 0, size: 1 },
  { total: 10, free: 3.9, data: 0, size: undefined },
  { total: 80, free: 40, data: 30, size: undefined },
])(
  'a disk with $free of $total GiB free gets a file of $size GiB for $data GiB of data',
  ({ data, free, size, total }) => {
    expect(inGiB(firstSizeBytes(disk(total, free), data * GiB))).toBe(size);
  },
);

test('it grows by at least a GiB, and more for large data, a fast writer or an announced copy', () => {
  const outer = disk(1_000, 500);
  const growth = (inner: ReturnType<typeof disk>, demand = {}) => inGiB(growthBytes({ inner, outer }, demand));
  expect([growth(disk(20, 8)), growth(disk(20, 7.9)), growth(disk(20, 3))]).toEqual([0, 1, 5]);
  expect(growth(disk(210, 10))).toBe(10);
  expect(growth(disk(20, 8), { bytesPerSecond: 2 * GiB })).toBe(2);
  expect(growth(disk(20, 8), { neededBytes: 30 * GiB })).toBe(30);
});

test('no growth takes the room of images, logs and a server', async () => {
  const share = fc.double({ min: 0, max: 1, noNaN: true });
  await fc.assert(
    fc.property(fc.integer({ min: 5, max: 4_000 }), share, share, share, (total, free, innerFree, demand) => {
      const outer = disk(total, total * free);
      const inner = disk(total / 4, (total / 4) * innerFree);
      const bytes = growthBytes(
        { inner, outer },
        { neededBytes: demand * total * GiB, bytesPerSecond: demand * 4 * GiB },
      );
      const least = Math.max(2 * diskFreeShareMin * outer.totalBytes, reserveBytes(outer) + GiB / 2);
      expect(bytes === 0 || outer.freeBytes - bytes >= least).toBe(true);
    }),
  );
});

test.each([20, 40, 160, 1_000])('on a disk of %i GiB, a writer of 1 GiB/s gets all that the file may take', (total) => {
  const [bytesPerMs, growthMs] = [GiB / 1_000, 500];
  const outer = disk(total, total - 3);
  const inner = { totalBytes: firstSizeBytes(outer, 0) ?? 0, freeBytes: firstSizeBytes(outer, 0) ?? 0 };
  outer.freeBytes -= inner.totalBytes;
  let warnedAtBytes = 0;
  while (inner.freeBytes > 0) {
    const bytes = growthBytes({ inner, outer }, { bytesPerSecond: GiB });
    inner.freeBytes -= bytes > 0 ? growthMs * bytesPerMs : 0;
    if (inner.freeBytes <= 0) break;
    Object.assign(inner, { totalBytes: inner.totalBytes + bytes, freeBytes: inner.freeBytes + bytes });
    outer.freeBytes -= bytes;
    if (isExhausted({ inner, outer })) warnedAtBytes ||= inner.freeBytes;
    inner.freeBytes -= checkDelayMs({ inner, outer }) * bytesPerMs;
  }
  expect(outer.freeBytes - outerReserveBytes(outer)).toBeLessThan(GiB / 16);
  expect(warnedAtBytes).toBeGreaterThan(GiB / 2);
});

test('it is a problem when the file cannot grow, or a tenth of all its space is left', () => {
  const cases = [
    { inner: disk(9, 8), outer: disk(80, 12) },
    { inner: disk(62, 2), outer: disk(80, 16) },
    { inner: disk(60, 3), outer: disk(80, 16) },
  ];
  expect(cases.map(isExhausted)).toEqual([true, true, false]);
});
