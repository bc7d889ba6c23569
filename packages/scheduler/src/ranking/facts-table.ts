import { grownInts } from '../node/growth.ts';
import type { NodeFacts } from '../node/node-facts.ts';
import type { NodeTable } from '../node/node-table.ts';
import type { FactsTest } from '../rule/rule.ts';

/** Less than every score: the node does not fit. */
export const unfit: number = -(2 ** 31);

export interface NamedFactsTest extends FactsTest {
  readonly rule: string;
}

export interface WeightedFactsScore {
  readonly rule: string;
  readonly weight: number;
  score(node: NodeFacts): number;
}

/** The bit for a test of a facts table. Tests beyond the available bits get 0 and must be evaluated directly. */
export function bitOf(test: number): number {
  return test < 31 ? 1 << test : 0;
}

/**
 * Caches, for each node, the result of the rules that read only facts: `unfit`, or the sum of their scores. It is
 * shared by all classes with the same rule keys, and recomputed only when a node's facts change.
 */
export class FactsTable {
  readonly key: string;
  readonly tests: readonly NamedFactsTest[];
  readonly scores: readonly WeightedFactsScore[];
  references = 0;
  readonly #nodes: NodeTable;
  #values: Int32Array = new Int32Array(0);
  /** The bits of the tests that reject each node. */
  #rejecting: Int32Array = new Int32Array(0);
  #versions: Int32Array = new Int32Array(0);

  constructor(nodes: NodeTable, key: string, tests: readonly NamedFactsTest[], scores: readonly WeightedFactsScore[]) {
    this.#nodes = nodes;
    this.key = key;
    this.tests = tests;
    this.scores = scores;
  }

  isUnfit(slot: number): boolean {
    return this.valueOf(slot) === unfit;
  }

  /** The bits (`bitOf`) of all tests that reject the node. */
  rejecting(slot: number): number {
    this.valueOf(slot);
    return this.#rejecting[slot] as number;
  }

  valueOf(slot: number): number {
    if (slot >= this.#values.length) {
      this.#values = grownInts(this.#values, this.#nodes.capacity, unfit);
      this.#rejecting = grownInts(this.#rejecting, this.#nodes.capacity, 0);
      this.#versions = grownInts(this.#versions, this.#nodes.capacity, -1);
    }
    const version = this.#nodes.factsVersion[slot] as number;
    if (this.#versions[slot] === version) return this.#values[slot] as number;
    const value = this.#evaluate(slot, this.#nodes.facts[slot]);
    this.#values[slot] = value;
    this.#versions[slot] = version;
    return value;
  }

  #evaluate(slot: number, facts: NodeFacts | undefined): number {
    if (facts === undefined) return unfit;
    let isFit = true;
    let rejecting = 0;
    for (let at = 0; at < this.tests.length; at += 1) {
      if ((this.tests[at] as NamedFactsTest).admits(facts)) continue;
      isFit = false;
      rejecting |= bitOf(at);
    }
    this.#rejecting[slot] = rejecting;
    if (!isFit) return unfit;
    let total = 0;
    for (const { weight, score } of this.scores) total += weight * score(facts);
    return total;
  }
}
