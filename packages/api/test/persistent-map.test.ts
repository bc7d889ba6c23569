import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { bucketOf, PersistentMap } from '../src/section/persistent-map.ts';

const names = Array.from({ length: 20_000 }, (_, at) => `key-${at}`);
/** Some of them share a leaf. */
const keys = [...names.slice(0, 5), ...names.filter((name) => bucketOf(name, 4_096) < 2)];

test('each version keeps its entries, and any two versions tell their differences', async () => {
  const change = fc.tuple(fc.constantFrom(...keys), fc.constantFrom(1, 2, undefined));
  await fc.assert(
    fc.property(fc.array(fc.array(change)), (batches) => {
      let last = { map: new PersistentMap<number>(), model: new Map<string, number | undefined>() };
      const versions = batches.map((batch) => {
        last = { map: last.map.with(batch), model: new Map([...last.model, ...batch]) };
        return last;
      });
      for (const { map, model } of versions) {
        const present = new Map([...model].filter(([, value]) => value !== undefined));
        expect([new Map(map), map.size]).toEqual([present, present.size]);
        expect([...map]).toEqual([...new PersistentMap().with([...present].reverse())]);
        expect(new Set(map.changedKeys(last.map))).toEqual(
          new Set(keys.filter((key) => model.get(key) !== last.model.get(key))),
        );
      }
    }),
  );
});
