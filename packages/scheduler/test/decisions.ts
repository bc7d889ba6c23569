import type { DecisionSink, Session } from '../src/index.ts';
import type { Refusal } from '../src/ranking/diagnosis.ts';

/** The decisions of a session, in a form that is convenient for assertions. */
export interface Decisions {
  /** Node by uid of the pod. */
  readonly placed: Map<string, string>;
  /** The rejection by pod uid. */
  readonly rejected: Map<string, Refusal>;
  /** The nominated node and the victims, by pod uid. */
  readonly nominated: Map<string, { readonly node: string; readonly victims: readonly string[] }>;
  /** In the order in which they were decided. */
  readonly order: string[];
}

export function decide(session: Session, limit = 1_000_000): Decisions {
  const decisions: Decisions = { placed: new Map(), rejected: new Map(), nominated: new Map(), order: [] };
  const sink: DecisionSink = {
    placed(uid, node) {
      decisions.placed.set(uid, node);
      decisions.order.push(uid);
    },
    preempting(uid, node, victims) {
      decisions.nominated.set(uid, { node, victims });
      decisions.order.push(uid);
    },
    unschedulable(uid, rejection) {
      decisions.rejected.set(uid, rejection);
      decisions.order.push(uid);
    },
  };
  session.schedule(limit, sink);
  return decisions;
}
