import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { QueryPacer } from '../../src/dns/query-pacer.ts';

test.each([
  [3000, 3000],
  [50_000, 4040],
])('of %i queries at once, %i are answered in time, and a neighbour does not wait', async (sent, expected) => {
  const world = new FakeWorld();
  using pacer = new QueryPacer(world);
  const answered = { busy: 0, calm: 0 };
  for (let at = 0; at < sent; at++) pacer.add('busy', () => answered.busy++);
  pacer.add('calm', () => answered.calm++);
  expect(answered).toEqual({ busy: 40, calm: 1 });
  await world.advance(1000);
  expect(answered.busy).toBe(2040);
  await world.advance(2000);
  expect(answered.busy).toBe(expected);
});
