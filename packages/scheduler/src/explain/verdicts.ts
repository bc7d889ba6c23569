import type { Cluster } from '../cluster/cluster.ts';
import { notPinned, pinnedElsewhere } from '../ranking/diagnosis.ts';
import { type Check, isPassed, type PodClass } from '../ranking/pod-class.ts';
import type { ReasonSink } from '../rule/rule.ts';
import type { NodeVerdict, RuleRefusal, ScorePart } from './explanation.ts';

/**
 * The verdict on each node: fitting nodes first, best first, then by the number of failed rules. `slots` holds the slot
 * for each verdict.
 */
export interface Verdicts {
  readonly nodes: readonly NodeVerdict[];
  readonly slots: Int32Array;
}

const noParts: readonly ScorePart[] = [];

/** Evaluates every rule on every node. `pin` is the slot of the node that the pod is pinned to, or `notPinned`. */
export function evaluateNodes(cluster: Cluster, podClass: PodClass, pin: number): Verdicts {
  const { checks, facts } = podClass.rules;
  // Iterate in tie-breaking order, so that ties need no sorting later.
  const order = cluster.nodes.order.slots();
  const findings = new Findings();
  const found = new Int32Array(order.length);
  const rules = new Int32Array(order.length);
  for (let at = 0; at < order.length; at += 1) {
    const slot = order[at] as number;
    findings.begin();
    if (pin !== notPinned && pin !== slot) {
      findings.enter('NodeAffinity');
      findings.add(pinnedElsewhere);
    }
    const rejecting = facts.rejecting(slot);
    for (let index = 0; index < checks.length; index += 1) {
      const check = checks[index] as Check;
      if (isPassed(check, slot, rejecting)) continue;
      findings.enter(check.rule);
      check.explain(slot, findings);
    }
    found[at] = findings.present;
    rules[at] = findings.rules;
  }
  const places = indexesByCount(rules, checks.length + 1);
  const fits = fitsAmong(podClass, order, places, rules);
  const nodes: NodeVerdict[] = fits.map(({ slot, score }) => ({
    node: cluster.nodes.nameOf(slot),
    refusals: findings.rejectionsOf(0),
    score,
    parts: podClass.partsOf(slot),
  }));
  const slots = places.map((place) => order[place] as number);
  slots.set(fits.map(({ slot }) => slot));
  for (let at = fits.length; at < places.length; at += 1) {
    const refusals = findings.rejectionsOf(found[places[at] as number] as number);
    nodes.push({ node: cluster.nodes.nameOf(slots[at] as number), refusals, score: undefined, parts: noParts });
  }
  return { nodes, slots };
}

/** A stable counting sort: returns the indexes of `numbers`, ordered by their values, which range from 0 to `most`. */
function indexesByCount(numbers: Int32Array, most: number): Int32Array {
  const starts = new Int32Array(most + 2);
  for (const number of numbers) starts[number + 1] = (starts[number + 1] as number) + 1;
  for (let number = 1; number < starts.length; number += 1)
    starts[number] = (starts[number] as number) + (starts[number - 1] as number);
  const places = new Int32Array(numbers.length);
  for (let at = 0; at < numbers.length; at += 1) {
    const number = numbers[at] as number;
    places[starts[number] as number] = at;
    starts[number] = (starts[number] as number) + 1;
  }
  return places;
}

interface Fit {
  readonly slot: number;
  readonly score: number;
}

/** The nodes that pass all rules, best first. `places` starts with their indexes. */
function fitsAmong(podClass: PodClass, order: Int32Array, places: Int32Array, rules: Int32Array): readonly Fit[] {
  const fits: Fit[] = [];
  for (const place of places) {
    if ((rules[place] as number) > 0) break;
    const slot = order[place] as number;
    fits.push({ slot, score: podClass.scoreOf(slot) });
  }
  return fits.sort((left, right) => right.score - left.score);
}

/** A node of a trie. A rejecting rule contributes its name, followed by its reasons. */
interface Finding {
  readonly before: number;
  readonly rule: string | undefined;
  readonly reason: string;
  readonly nextOfRule: Map<string, number>;
  readonly nextOfReason: Map<string, number>;
  refusals: readonly RuleRefusal[] | undefined;
}

/**
 * Interns the rejections of nodes. Many nodes share the same ones, so each sequence of rules and reasons gets a number,
 * and its result is built once instead of for every node.
 */
class Findings implements ReasonSink {
  /** Entry 0 means that no rule rejects the node. */
  readonly #all: Finding[] = [finding(0, undefined, '')];
  /** The number of the current node's sequence so far. */
  present = 0;
  /** The number of rules that reject the current node. */
  rules = 0;

  begin(): void {
    this.present = 0;
    this.rules = 0;
  }

  enter(rule: string): void {
    this.rules += 1;
    const { nextOfRule } = this.#all[this.present] as Finding;
    this.present = nextOfRule.get(rule) ?? this.#extend(nextOfRule, rule, rule, '');
  }

  add(reason: string): void {
    const { nextOfReason } = this.#all[this.present] as Finding;
    this.present = nextOfReason.get(reason) ?? this.#extend(nextOfReason, reason, undefined, reason);
  }

  /** The result is shared by all nodes with the same rejections. */
  rejectionsOf(number: number): readonly RuleRefusal[] {
    const found = this.#all[number] as Finding;
    found.refusals ??= this.#refusals(number);
    return found.refusals;
  }

  #extend(next: Map<string, number>, key: string, rule: string | undefined, reason: string): number {
    const number = this.#all.length;
    this.#all.push(finding(this.present, rule, reason));
    next.set(key, number);
    return number;
  }

  #refusals(number: number): readonly RuleRefusal[] {
    const refusals: RuleRefusal[] = [];
    let reasons: string[] = [];
    for (let at = number; at > 0; at = (this.#all[at] as Finding).before) {
      const { rule, reason } = this.#all[at] as Finding;
      if (rule === undefined) reasons.push(reason);
      else {
        refusals.push({ rule, reasons: reasons.reverse() });
        reasons = [];
      }
    }
    return refusals.reverse();
  }
}

function finding(before: number, rule: string | undefined, reason: string): Finding {
  return { before, rule, reason, nextOfRule: new Map(), nextOfReason: new Map(), refusals: undefined };
}
