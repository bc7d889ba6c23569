import { realWorld } from '@berth/world';
import { beforeEach, describe, expect, test } from 'vitest';
import { LoopHealth } from '../../src/consensus/loop-health.ts';

let nowMs = 0;
const world = { ...realWorld, clock: { ...realWorld.clock, monotonicMs: () => nowMs } };
let health: LoopHealth;

beforeEach(() => {
  nowMs = 0;
  health = new LoopHealth(world, 50);
});

describe('event loop lag', () => {
  test('is zero while ticks are on time', () => {
    ticks(200, 0);
    expect(health.p99Ms).toBe(0);
  });

  test('is zero after two pauses in ten seconds, such as garbage collections', () => {
    ticks(2, 400);
    ticks(180, 0);
    expect(health.p99Ms).toBe(0);
  });

  test('is the third longest delay when the thread lags repeatedly', () => {
    for (const lagMs of [300, 500, 400, 350]) {
      ticks(1, lagMs);
      ticks(20, 0);
    }
    expect(health.p99Ms).toBe(350);
  });

  test('is not sustained with a half-second pause every second, but is with one every 700 ms', () => {
    for (let i = 0; i < 100; i++) {
      ticks(1, 450);
      ticks(10, 0);
    }
    expect(health.sustainedMs).toBe(0);
    for (let i = 0; i < 20; i++) {
      ticks(1, 350);
      ticks(6, 0);
    }
    expect(health.sustainedMs).toBe(350);
  });

  test('equals the delay when every tick is late', () => {
    ticks(20, 300);
    expect(health.sustainedMs).toBe(300);
  });

  test('ignores the first few ticks of a process', () => {
    ticks(4, 2_000);
    expect(health.sustainedMs).toBe(0);
  });

  test('ignores ticks older than ten seconds', () => {
    ticks(5, 400);
    expect(health.p99Ms).toBe(400);
    ticks(201, 0);
    expect(health.p99Ms).toBe(0);
  });
});

function ticks(count: number, lagMs: number): void {
  for (let i = 0; i < count; i++) {
    nowMs += 50 + lagMs;
    health.note(lagMs);
  }
}
