import type { ComparisonKind, Finding, StepEffect } from '@berth/scenario';
import type { ClusterState } from './cluster-state.ts';

/** What the steps of a plan have written. */
export interface PlanChanges {
  /** The objects that a step has deleted by name, such as `ingress/shop/web`. A stack deploy prunes without naming. */
  readonly deleted: ReadonlySet<string>;
  /** The objects that a stack deploy has written. It would build their images first. */
  readonly deployed: ReadonlySet<string>;
  /** Whether a written object belongs to this namespace, or to the whole cluster. */
  concerns(namespace: string): boolean;
}

export interface Problem extends Pick<Finding, 'advice' | 'emptyService' | 'message' | 'severity' | 'subject'> {
  readonly id: string;
}

/** The field `emptyService` of a problem whose cause has the key of such a Service. */
export function emptyServiceOf(cause: { readonly emptyService?: string } | undefined): Pick<Problem, 'emptyService'> {
  return cause?.emptyService === undefined ? {} : { emptyService: `service/${cause.emptyService}` };
}

/** Two states of a fork, and what the checks find in their difference. */
export class Comparison {
  readonly before: ClusterState;
  readonly after: ClusterState;
  readonly changes: PlanChanges;
  readonly notes: Set<string> = new Set();
  readonly notJudged: Set<string> = new Set();
  /** Those of `notJudged` that a limit is the reason for. */
  readonly limitsReached: Set<string> = new Set();
  readonly effects: StepEffect[] = [];
  readonly #findings = new Map<string, Finding>();

  constructor(before: ClusterState, after: ClusterState, changes: PlanChanges) {
    this.before = before;
    this.after = after;
    this.changes = changes;
  }

  get findings(): readonly Finding[] {
    return [...this.#findings.values()];
  }

  /** Of several problems with one identifier, the first of the most severe is kept. */
  add(check: ComparisonKind, problem: Problem): void {
    const rank = ({ severity }: Pick<Finding, 'severity'>) => ['existing', 'warning', 'failure'].indexOf(severity);
    const known = this.#findings.get(problem.id);
    if (known === undefined || rank(problem) > rank(known))
      this.#findings.set(problem.id, { check, ...problem, lasting: 1 });
  }

  reachLimit(what: string): void {
    this.notJudged.add(what);
    this.limitsReached.add(what);
  }
}

/** `a, b, c and 4 more`. */
export function listed(names: Iterable<string>, most = 3): string {
  const all = [...new Set(names)];
  return all.slice(0, most).join(', ') + (all.length > most ? ` and ${all.length - most} more` : '');
}
