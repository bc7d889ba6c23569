import type { Cluster } from '../cluster/cluster.ts';
import type { NodeFacts } from '../node/node-facts.ts';
import type { TopologyKey } from '../node/topology-key.ts';
import type { Counter } from '../pod/counter.ts';
import type { LabelSet } from '../pod/label-set.ts';
import type { NamespaceTable } from '../pod/namespace-table.ts';
import type { SpecFacts } from '../pod/pod-spec.ts';
import type { ClaimTable } from '../volume/claim-table.ts';

/** Collects the reasons why a node is rejected, as Kubernetes messages. */
export interface ReasonSink {
  /** `cure` is `pods` if preempting pods of lower priority could help, and `nothing` if it cannot. */
  add(text: string, cure: 'pods' | 'nothing'): void;
}

/** The pods that a rule is evaluated for: all with this spec and these labels. */
export interface Subject {
  readonly spec: SpecFacts;
  readonly labels: LabelSet;
}

/** What a rule may use while it is prepared for a class of pods. */
export interface RuleContext {
  readonly cluster: Cluster;
  readonly subject: Subject;
  readonly settings: RuleSettings;
  /** Counters acquired here are released with the class. */
  acquire(spec: Counter['spec']): Counter;
}

/** What keys of rules depend on besides the pod. */
export interface RuleSettings {
  readonly namespaces: NamespaceTable;
  readonly claims: ClaimTable;
  /** Spread of pods that have an owner and no constraints of their own. */
  readonly defaultSpread: readonly DefaultSpread[];
}

export interface DefaultSpread {
  readonly topologyKey: string;
  /** The difference in pod count between domains that is considered minor. At least 1. */
  readonly maxSkew: number;
}

interface RuleBase {
  readonly name: string;
  /**
   * The rule's part of a pod class key. Pods with equal keys get equal results. Empty if the rule does not apply to the
   * pod.
   */
  key(subject: Subject, settings: RuleSettings): string;
}

/** A filter that reads only the node object. Its results are cached until the node's facts change. */
export interface FactsFilter extends RuleBase {
  readonly scope: 'facts';
  prepare(context: RuleContext): FactsTest | undefined;
}
export interface FactsTest {
  admits(node: NodeFacts): boolean;
  /** Called only if `admits` is false. */
  reason(node: NodeFacts): string;
}

/** A filter that reads the pods on the node. It is evaluated again whenever the node or its pods change. */
export interface UsageFilter extends RuleBase {
  readonly scope: 'usage';
  prepare(context: RuleContext): UsageTest | undefined;
}
export interface UsageTest {
  admits(slot: number): boolean;
  /** Called only if `admits` is false. */
  explain(slot: number, sink: ReasonSink): void;
}

/** A filter that reads what runs in the node's domains. */
export interface TopologyFilter extends RuleBase {
  readonly scope: 'topology';
  prepare(context: RuleContext): readonly TopologyTest[];
}
export interface TopologyTest extends UsageTest {
  /** All nodes in a domain of this key get the same result. */
  readonly topologyKey: TopologyKey;
  /** A value that the results of all domains depend on, besides their own counts. */
  epoch(): number;
  /** Set if the results depend on the decision in progress. The test is then evaluated for every decision. */
  readonly changesByDecision?: boolean;
}

export type Filter = FactsFilter | UsageFilter | TopologyFilter;

/** A score that reads nothing but the node object. */
export interface FactsScore extends RuleBase {
  readonly scope: 'facts';
  prepare(context: RuleContext): ((node: NodeFacts) => number) | undefined;
}

/** A score that reads what runs on the node. */
export interface UsageScore extends RuleBase {
  readonly scope: 'usage';
  prepare(context: RuleContext): NodeScore | undefined;
}

/** A score that reads what runs in the node's domains. */
export interface TopologyScore extends RuleBase {
  readonly scope: 'topology';
  prepare(context: RuleContext): readonly DomainScore[];
}

export interface NodeScore {
  /** A whole number; more is better. About 0 to 100, so that weights can be compared. */
  score(slot: number): number;
}
export interface DomainScore extends NodeScore {
  readonly topologyKey: TopologyKey;
  /** Set if the score is never above 0. Classes that differ only in such scores share their node ranking. */
  readonly isPenalty?: boolean;
}

export type Score = FactsScore | UsageScore | TopologyScore;

/** Chooses a pod's devices on a node, in place of the device table's default choice. */
export interface DeviceRule extends RuleBase {
  /** The returned function gives a bit mask of devices for each resource. */
  prepare(context: RuleContext): ((slot: number) => ReadonlyMap<string, number>) | undefined;
}

/**
 * The rules of a profile: filters in evaluation order, and scores with their weights. They are plain data, so that they
 * can be customized.
 */
export interface RuleBook {
  readonly filters: readonly Filter[];
  readonly scores: readonly { readonly rule: Score; readonly weight: number }[];
  readonly deviceChoice?: DeviceRule;
}
