import type { NamespaceShare } from '../pod/share-table.ts';
import type { QueuePlace } from './queue-place.ts';
import type { Suggestion } from './suggestion.ts';

/** The result of evaluating one node for a pod. */
export interface NodeVerdict {
  readonly node: string;
  /** All rules that reject the node. Empty if the pod fits. */
  readonly refusals: readonly RuleRefusal[];
  /** If the pod fits: the total score. `parts` has the contribution of each rule. */
  readonly score: number | undefined;
  readonly parts: readonly ScorePart[];
}

/** The reasons why one rule rejects a node. */
export interface RuleRefusal {
  readonly rule: string;
  readonly reasons: readonly string[];
}

export interface ScorePart {
  readonly rule: string;
  /** The rule's score multiplied by its weight. */
  readonly points: number;
}

/** Why a pod was placed on its node, or why it is unschedulable. */
export interface Explanation {
  readonly uid: string;
  readonly state: 'pending' | 'gated' | 'unschedulable' | 'assumed' | 'bound' | 'promised';
  /** The node that the pod is placed on or nominated for. */
  readonly node: string | undefined;
  /**
   * Every node, evaluated now as if the pod were not placed. Fitting nodes come first, best first, then the others by
   * the number of failed rules.
   */
  readonly nodes: readonly NodeVerdict[];
  /** Changes that would make an unschedulable pod fit. Each was verified against the current state. */
  readonly suggestions: readonly Suggestion[];
  /** Of the pod's namespace. */
  readonly share: NamespaceShare;
  readonly queue: QueuePlace | undefined;
  /** Why the pod is not placed even where it fits: its PodGroup or other pods of its gang are missing. */
  readonly wait?: string;
}
