/** The response of `GET /berth/v1/explain/NAMESPACE/POD`: each scheduling rule's result on each node. */
export interface Explanation {
  readonly state: 'pending' | 'gated' | 'unschedulable' | 'assumed' | 'bound' | 'promised';
  readonly node?: string;
  readonly nodeCount: number;
  readonly fits: number;
  /** The number of nodes for each rejection reason. */
  readonly reasons: Readonly<Record<string, number>>;
  readonly nodes: readonly NodeVerdict[];
  readonly suggestions: readonly { readonly node: string; readonly text: string }[];
}

interface NodeVerdict {
  readonly node: string;
  readonly refusals: readonly { readonly rule: string; readonly reasons: readonly string[] }[];
  readonly score?: number;
}

/** Nodes with the same result for every rule. */
export interface VerdictGroup {
  readonly nodes: readonly string[];
  /** Rejection reasons by rule. A rule that is absent accepts these nodes. */
  readonly reasons: ReadonlyMap<string, string>;
}

export interface VerdictTable {
  readonly rules: readonly string[];
  /** Sorted with the fewest rejections first. */
  readonly groups: readonly VerdictGroup[];
}

/** Groups nodes with equal results, so that a thousand nodes take a few rows. */
export function verdictTable(nodes: readonly NodeVerdict[]): VerdictTable {
  const rules = new Set(nodes.flatMap(({ refusals }) => refusals.map(({ rule }) => rule)));
  const alike = Map.groupBy(nodes, ({ refusals }) => JSON.stringify(refusals));
  const groups = [...alike.values()].map((group) => ({
    nodes: group.map(({ node }) => node),
    reasons: new Map((group[0]?.refusals ?? []).map(({ reasons, rule }) => [rule, reasons.join(', ')])),
  }));
  return { rules: [...rules], groups: groups.toSorted((left, right) => left.reasons.size - right.reasons.size) };
}
