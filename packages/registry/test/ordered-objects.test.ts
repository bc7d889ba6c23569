import { dice } from '@berth/testing';
import { expect, test } from 'vitest';
import { OrderedObjects } from '../src/cache/ordered-objects.ts';
import type { StoredObject } from '../src/contract/stored-object.ts';

test.each([3, 60])('a large list is sorted and complete when it is read after about %i changes', (changesPerRead) => {
  const [roll, ordered, expected] = [dice(changesPerRead), new OrderedObjects(), new Map<string, StoredObject>()];
  for (let step = 0; step < 3_000; step++) {
    const key = `pod-${roll(500)}`;
    const object = { metadata: { name: key }, step } as unknown as StoredObject;
    const isDeleted = roll(4) === 0;
    for (const map of [ordered, expected]) void (isDeleted ? map.delete(key) : map.set(key, object));
    if (roll(changesPerRead) > 0) continue;
    const keys = [...expected.keys()].sort();
    expect([ordered.size, ordered.keys().join()]).toEqual([keys.length, keys.join()]);
    expect(ordered.list().every((each, at) => each === expected.get(keys[at] as string))).toBe(true);
  }
  expect(ordered.size).toBeGreaterThan(300);
});
