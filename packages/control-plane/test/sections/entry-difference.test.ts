import { MergedMap } from '@berth/api';
import { dice } from '@berth/testing';
import { expect, test } from 'vitest';
import { entryDifference, type SerializedEntries } from '../../src/sections/entry-difference.ts';

test('the differences of merged maps lead a node from any version to any later one', () => {
  const roll = dice(1);
  const newPart = (name: string) =>
    new Map(Array.from({ length: roll(5) }, () => [`${name}/${roll(4)}`, `${roll(2)}`]));
  const parts = new Map<string, SerializedEntries>();
  const nodes = [0, 1, 2].map(() => ({
    sent: undefined as SerializedEntries | undefined,
    has: new Map<string, string>(),
  }));
  for (let step = 0; step < 500; step++) {
    const name = `part-${roll(4)}`;
    if (roll(4) === 0) parts.delete(name);
    else parts.set(name, newPart(name));
    for (const node of nodes.filter(() => roll(3) > 0)) {
      const current = roll(10) === 0 ? new Map<string, string>() : new MergedMap(new Map(parts));
      const { changed, removedKeys } = entryDifference(node.sent, current);
      expect(changed.filter(({ json, key }) => node.has.get(key) === json)).toEqual([]);
      for (const key of removedKeys) expect(node.has.delete(key)).toBe(true);
      for (const { json, key } of changed) node.has.set(key, json);
      expect(node.has).toEqual(new Map(current));
      node.sent = current;
    }
  }
});
