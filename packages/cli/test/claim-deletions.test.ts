import { keptDataLookupMs, keptDeletionsInTime } from '@berth/client';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import type { ApiRequest } from '../src/client/api-client.ts';

test('one deadline ends all lookups of deleted data, and their request', async () => {
  const world = new FakeWorld();
  const stalled: ApiRequest[] = [];
  const json = (request: ApiRequest) =>
    request.path.endsWith('/new') ? Promise.resolve({ items: [] }) : new Promise(() => stalled.push(request));
  const claims = ['new', 'slow', 'later'].map((name) => ({ namespace: 'shop', name }));
  const lookups = keptDeletionsInTime({ json } as never, world.timers, claims);
  await world.advance(keptDataLookupMs);
  expect(Object.fromEntries(await lookups)).toEqual({ slow: 'unknown', later: 'unknown' });
  expect(stalled.map(({ signal }) => signal?.aborted)).toEqual([true]);
});
