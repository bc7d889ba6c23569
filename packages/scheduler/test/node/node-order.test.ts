import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeOrder } from '../../src/node/node-order.ts';

const capacity = 512;
const placeOf = (name: string): number => Math.floor(Number(name.slice(1)));

/** The slots ordered by their ranks. */
function byRank(order: NodeOrder, slots: readonly number[]): readonly number[] {
  return [...slots].sort((left, right) => (order.ranks[left] as number) - (order.ranks[right] as number));
}

test('nodes that are always inserted between the same neighbours keep their order when the rank gaps run out', () => {
  const order = new NodeOrder(placeOf);
  const slots: number[] = [];
  for (let slot = 0; slot < 200; slot += 1) {
    // 0, 1000, then 999, 998, … : the gap before the one that came last is halved each time.
    order.add(slot, `n${slot === 0 ? 0 : 1001 - slot}`, capacity);
    slots.push(slot);
    order.settle();
    const expected = [0, ...slots.slice(1).reverse()];
    expect(byRank(order, slots)).toEqual(expected);
    expect([...order.slots()]).toEqual(expected);
  }
});

test('after any additions and removals, single or in bulk, nodes are ordered by hash and then by name', async () => {
  const change = fc.record({ slot: fc.nat(40), hash: fc.nat(20), settles: fc.boolean() });
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 120 }), (changes) => {
      const order = new NodeOrder(placeOf);
      const present = new Map<number, number>();
      for (const { slot, hash, settles } of changes) {
        if (present.delete(slot)) order.remove(slot);
        else {
          present.set(slot, hash);
          order.add(slot, `n${hash}.${String(slot).padStart(2, '0')}`, capacity);
        }
        if (settles) order.settle();
      }
      order.settle();
      const nameOf = (slot: number): string => `${present.get(slot)}.${String(slot).padStart(2, '0')}`;
      const expected = [...present.keys()].sort((left, right) => Number(nameOf(left)) - Number(nameOf(right)));
      expect([...order.slots()]).toEqual(expected);
      expect(byRank(order, expected)).toEqual(expected);
    }),
  );
});
