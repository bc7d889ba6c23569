import { grownInts } from '../node/growth.ts';
import type { NodeTable } from '../node/node-table.ts';
import { unfit } from './facts-table.ts';
import type { Layout } from './layout.ts';

/** Scores nodes for a ranking. */
export interface NodeEvaluator {
  /** The score of a node by everything that changes only when the node itself is touched; `unfit` when it does not fit. */
  evaluate(slot: number): number;
  /** Whether answers for untouched nodes may have changed since the last call. */
  hasGlobalChange(): boolean;
}

/**
 * A tournament tree for each node group, with the best node at its root. Each query re-evaluates only the nodes that
 * changed since the last one, and updates only their paths to the root. Ties are broken by the fixed node order.
 */
export class Ranking {
  readonly layout: Layout;
  /** By slot. */
  scores: Int32Array = new Int32Array(0);
  readonly #nodes: NodeTable;
  readonly #evaluator: NodeEvaluator;
  /** By base + inner place: the slot that won there, or -1. */
  #winners: Int32Array = new Int32Array(0);
  #layoutVersion = -1;
  #cursor = 0;
  #relabelled = 0;

  constructor(nodes: NodeTable, layout: Layout, evaluator: NodeEvaluator) {
    this.#nodes = nodes;
    this.layout = layout;
    this.#evaluator = evaluator;
  }

  /** False until it is settled for the first time. */
  get isBuilt(): boolean {
    return this.#layoutVersion >= 0;
  }

  /** Bytes that its arrays take. */
  get bytes(): number {
    return this.scores.byteLength + this.#winners.byteLength;
  }

  /** Brings the trees up to date. */
  settle(): void {
    const { changes, relabelled } = this.#nodes;
    this.layout.settle();
    // A reused slot may have the same score as before, but a different tie-breaking rank.
    const isReordered = this.#relabelled !== relabelled.head;
    const hasChanged = this.#evaluator.hasGlobalChange();
    if (hasChanged || this.#layoutVersion !== this.layout.version || !changes.reaches(this.#cursor)) {
      this.#build();
    } else if (this.#cursor !== changes.head) {
      if (this.scores.length < this.#nodes.slots) this.scores = grownInts(this.scores, this.#nodes.capacity, unfit);
      for (let entry = this.#cursor; entry < changes.head; entry += 1) {
        const slot = changes.slotAt(entry);
        if (changes.isLast(entry, slot)) this.#update(slot, isReordered);
      }
    }
    this.#cursor = changes.head;
    this.#relabelled = relabelled.head;
  }

  /** The best node of the tree below a place of a group, or -1 when it is empty; its score may still be `unfit`. */
  winnerAt(group: number, place: number): number {
    const { bases, leaves, slotAt } = this.layout;
    const at = (bases[group] as number) + place;
    return (place >= (leaves[group] as number) ? slotAt[at] : this.#winners[at]) as number;
  }

  #update(slot: number, isReordered: boolean): void {
    const score = this.#evaluator.evaluate(slot);
    if (score === this.scores[slot] && !isReordered) return;
    this.scores[slot] = score;
    const group = this.layout.groupOf[slot] as number;
    if (group < 0) return;
    const base = this.layout.bases[group] as number;
    const leaves = this.layout.leaves[group] as number;
    const winners = this.#winners;
    for (let place = (this.layout.leafOf[slot] as number) >> 1; place >= 1; place >>= 1) {
      const winner = this.#winnerOf(base, leaves, place);
      if (winners[base + place] === winner && winner !== slot) return;
      winners[base + place] = winner;
    }
  }

  #winnerOf(base: number, leaves: number, place: number): number {
    const isLowest = place * 2 >= leaves;
    const source = isLowest ? this.layout.slotAt : this.#winners;
    const left = source[base + place * 2] as number;
    const right = source[base + place * 2 + 1] as number;
    if (left < 0) return right;
    if (right < 0) return left;
    const difference = (this.scores[left] as number) - (this.scores[right] as number);
    if (difference !== 0) return difference > 0 ? left : right;
    const { ranks } = this.#nodes.order;
    return (ranks[left] as number) < (ranks[right] as number) ? left : right;
  }

  #build(): void {
    const { layout } = this;
    if (this.scores.length < this.#nodes.capacity) this.scores = new Int32Array(this.#nodes.capacity);
    this.scores.fill(unfit);
    for (let slot = 0; slot < this.#nodes.slots; slot += 1)
      if ((layout.groupOf[slot] as number) >= 0) this.scores[slot] = this.#evaluator.evaluate(slot);
    if (this.#winners.length !== layout.treeLength) this.#winners = new Int32Array(layout.treeLength);
    this.#winners.fill(-1);
    for (let group = 0; group < layout.groups; group += 1) {
      const base = layout.bases[group] as number;
      const leaves = layout.leaves[group] as number;
      for (let place = leaves - 1; place >= 1; place -= 1)
        this.#winners[base + place] = this.#winnerOf(base, leaves, place);
    }
    this.#layoutVersion = layout.version;
  }
}
