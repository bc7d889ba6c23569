import { expect, test } from 'vitest';
import { readKernelFile } from '../../src/host/kernel-files.ts';

test('many reads at once let other work run between them', async () => {
  let [finished, finishedAtTurn] = [0, 0];
  setImmediate(() => {
    finishedAtTurn = finished;
  });
  const texts = await Promise.all(
    Array.from({ length: 2000 }, () => readKernelFile('/proc/meminfo').finally(() => finished++)),
  );
  expect(texts.every((text) => text.startsWith('MemTotal:'))).toBe(true);
  expect(finishedAtTurn).toBeLessThan(2000);
});
