/** Returns an integer from 0 to `limit - 1`. */
export type Dice = (limit: number) => number;

/** A seeded linear congruential generator. */
export function dice(seed: number): Dice {
  let state = seed;
  return (limit) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >>> 8) % limit;
  };
}
