import { expect, test } from 'vitest';
import { HistorySegments } from '../../src/state/history-segments.ts';

/** Revisions 1 to 40 of 10 bytes each, in segments of 100 bytes. */
function filled(): HistorySegments {
  const segments = new HistorySegments([], 0, 100);
  write(segments, 1, 40);
  return segments;
}

function write(segments: HistorySegments, from: number, to: number): void {
  for (let revision = from; revision <= to; revision++) {
    segments.at(revision);
    segments.add(10);
  }
}

test('a new segment starts with the first record after the previous one is full', () => {
  expect(filled().all.map(({ from }) => from)).toEqual([0, 11, 21, 31]);
  expect(filled().at(41)).toBe(41);
});

test('history is cut at the first segment that leaves at most the wanted size', () => {
  expect(filled().keeping(0, 399)).toBe(11);
  expect(filled().keeping(0, 300)).toBe(11);
  expect(filled().keeping(0, 299)).toBe(21);
});

test('history is not cut where too little or nothing would remain', () => {
  expect(filled().keeping(200, 299)).toBe(21);
  expect(filled().keeping(201, 299)).toBeUndefined();
  expect(filled().keeping(0, 99)).toBeUndefined();
});

test('deleted bytes are subtracted, oldest first', () => {
  const segments = filled();
  segments.deleted(130);
  expect(segments.bytes).toBe(270);
  expect(segments.all.map(({ bytes }) => bytes)).toEqual([0, 70, 100, 100]);
  expect(segments.bytesBelow(21)).toBe(70);
  segments.endBelow(21);
  expect(segments.bytes).toBe(200);
  expect(segments.all.map(({ from }) => from)).toEqual([21, 31]);
});

test('segment boundaries do not depend on deletions', () => {
  const segments = filled();
  segments.deleted(370);
  write(segments, 41, 45);
  segments.deleted(60);
  write(segments, 46, 55);
  expect(segments.all.slice(-2)).toEqual([
    { from: 41, bytes: 70, written: 100 },
    { from: 51, bytes: 50, written: 50 },
  ]);
});

test('a revision that starts a segment is its own last boundary', () => {
  expect([10, 11, 12, 100].map((revision) => filled().beginningUpTo(revision))).toEqual([0, 11, 11, 31]);
});

test('segments continue after a restart', () => {
  const before = filled();
  const { all, bytes } = before;
  const after = new HistorySegments(structuredClone(all), bytes, 100);
  for (const segments of [before, after]) write(segments, 41, 75);
  expect(after.all).toEqual(before.all);
});

test('history without segments, or with inconsistent ones, is one segment', () => {
  for (const known of [[], [{ from: 20, bytes: 70, written: 70 }]]) {
    const segments = new HistorySegments(known, 1000, 100);
    expect(segments.bytes).toBe(1000);
    expect(segments.at(50)).toBe(50);
    expect(segments.beginningUpTo(49)).toBe(0);
  }
});
