/** Machines that a fault applies to. A zone includes its nodes and its servers. */
export interface Target {
  readonly kind: 'zone' | 'node' | 'server';
  readonly name: string;
}

/** An object as users name it: `deployment/shop/web`, `deployment/web` or `node/node-1`. */
export interface ObjectPath {
  /** Any name of the kind that kubectl accepts. */
  readonly type: string;
  readonly namespace?: string;
  readonly name: string;
}

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace?: string };
  readonly [field: string]: unknown;
}

/**
 * `client` is a three-way merge, as in `kubectl apply`. `server` is server-side apply. `replace` replaces the whole
 * object. `stack` writes as `berth stack deploy` does.
 */
export const applyModes = ['client', 'server', 'replace', 'stack'] as const;
export type ApplyMode = (typeof applyModes)[number];

export type Action =
  | { readonly kind: 'apply'; readonly objects: readonly Manifest[]; readonly mode: ApplyMode }
  | { readonly kind: 'delete'; readonly object: ObjectPath }
  | { readonly kind: 'scale'; readonly object: ObjectPath; readonly replicas: number }
  | { readonly kind: 'addNodes'; readonly count: number; readonly like: string }
  /** Cordons the nodes and evicts their pods, within the disruption budgets. */
  | { readonly kind: 'drain'; readonly target: Target }
  /** A power failure: the containers stop. */
  | { readonly kind: 'lose'; readonly target: Target }
  /** The agents stop reporting, and the containers keep running. */
  | { readonly kind: 'silence'; readonly target: Target }
  /** Cuts the link between two zones, or without `from` all links of one zone. */
  | { readonly kind: 'cut'; readonly zone: string; readonly from?: string }
  | { readonly kind: 'killContainer'; readonly namespace: string; readonly pod: string }
  | { readonly kind: 'deletePod'; readonly namespace: string; readonly pod: string }
  | { readonly kind: 'moveLeader' };

export const chaosFaults = [
  'kill-container',
  'delete-pod',
  'lose-node',
  'silence-node',
  'drain-node',
  'move-leader',
] as const;
export type ChaosFault = (typeof chaosFaults)[number];

export interface ChaosStep {
  readonly kind: 'chaos';
  readonly faults: readonly ChaosFault[];
  /** The length of a round. Its faults are healed at its end. */
  readonly everyMs: number;
  /** The number of faults in a round. */
  readonly concurrent: number;
  readonly forMs: number;
}

export type Step =
  /** With `forMs`, the scenario waits that long and then heals the fault. Otherwise the next step follows at once. */
  | { readonly kind: 'action'; readonly action: Action; readonly forMs?: number }
  | { readonly kind: 'wait'; readonly forMs: number }
  /** Waits until the cluster is healthy and quiet, for at most `limitMs`. */
  | { readonly kind: 'settle'; readonly limitMs: number }
  | ChaosStep;

export type Severity = 'failure' | 'warning';

/** These compare a fork before and after the steps, so only plans have them. */
export const comparisonKinds = [
  'routesServed',
  'connectionsAllowed',
  'podsReplaceable',
  'dataKept',
  'zonesSurvivable',
] as const;
export type ComparisonKind = (typeof comparisonKinds)[number];

export function isComparison(kind: string): kind is ComparisonKind {
  return comparisonKinds.some((each) => each === kind);
}

/** Without `namespace` and `name`, a check applies to all namespaces of the scenario. */
export interface Check {
  readonly kind: 'recovered' | 'endpointGap' | 'budgetsHold' | 'scheduled' | 'quorumHolds' | ComparisonKind;
  readonly severity: Severity;
  readonly namespace?: string;
  /** The name of a workload, Service or budget. */
  readonly name?: string;
  /** The longest allowed outage. If absent, only an outage that lasts until the end fails the check. */
  readonly limitMs?: number;
}

export interface Limits {
  /** The namespaces whose pods chaos may choose and that checks apply to. Default: all. */
  readonly namespaces?: readonly string[];
  /** How many nodes may be affected by faults at once: a number or a percentage. */
  readonly nodes?: number | string;
  readonly durationMs?: number;
}

/** What a simulated cluster assumes about an image, instead of what it has learned. */
export interface Assumption {
  readonly image: string;
  readonly pullMs?: number;
  /** Infinity if the image never becomes ready. */
  readonly readyAfterMs?: number;
  readonly stopsAfterMs?: number;
  /** How long the container of a Job or an init container runs. */
  readonly runsForMs?: number;
}

export interface Scenario {
  readonly seed: number;
  readonly steps: readonly Step[];
  readonly checks: readonly Check[];
  readonly limits: Limits;
  readonly assume: readonly Assumption[];
  /** Set by `berth drill`, never read from a file: on a fork, problems that occur without the steps count too. */
  readonly isDrill?: boolean;
}

/** The checks of a scenario that names none. */
export const defaultChecks: readonly Check[] = [
  { kind: 'quorumHolds', severity: 'failure' },
  { kind: 'scheduled', severity: 'failure' },
  { kind: 'recovered', severity: 'failure' },
  { kind: 'endpointGap', severity: 'failure' },
  { kind: 'budgetsHold', severity: 'warning' },
];
