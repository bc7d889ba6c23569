import { unreachable } from '@berth/api';
import { createSession, type DecisionSink, profile, type Session } from '@berth/scheduler';
import { messageOf } from '@berth/world';
import type {
  ClusterChange,
  Placement,
  Preempting,
  SchedulerConfig,
  StepRequest,
  StepResult,
  Unschedulable,
} from './placement-engine.ts';

export function sessionFor(schedulers: readonly SchedulerConfig[]): Session {
  return createSession({ profiles: schedulers.map(({ schedulerName, strategy }) => profile(schedulerName, strategy)) });
}

/** Runs one step: applies the changes and returns the decisions. `nowMs` is a clock for measuring the time spent. */
export function takeStep(
  session: Session,
  { changes, decisions, reviews }: StepRequest,
  nowMs: () => number,
): StepResult {
  const errors: string[] = [];
  for (const change of changes) tryApply(session, change, errors);
  const placed: Placement[] = [];
  const preempting: Preempting[] = [];
  const rejected: Unschedulable[] = [];
  const startMs = nowMs();
  const sink: DecisionSink = {
    placed: (uid, node, _score, devices) => placed.push({ uid, node, ...(devices === undefined ? {} : { devices }) }),
    preempting: (uid, node, victims) => preempting.push({ uid, node, victims }),
    unschedulable: (uid, { message }) => rejected.push({ uid, message }),
  };
  if (decisions > 0) session.schedule(decisions, sink);
  if (reviews > 0) session.review(reviews, sink);
  const { pending, parked } = session.stats();
  return {
    placed,
    preempting,
    rejected,
    errors,
    hasWork: session.hasWork,
    pending,
    parked,
    decisionMs: nowMs() - startMs,
  };
}

/** Skips an invalid object, so that it does not prevent all others from being scheduled. */
function tryApply(session: Session, change: ClusterChange, errors: string[]): void {
  try {
    applyChange(session, change);
  } catch (error) {
    errors.push(`${describe(change)}: ${messageOf(error)}`);
  }
}

function describe(change: ClusterChange): string {
  if (change.kind === 'pod') return `pod ${change.pod.namespace}/${change.pod.name}`;
  return change.kind === 'node' ? `node ${change.node.metadata.name}` : change.kind;
}

function applyChange(session: Session, change: ClusterChange): void {
  switch (change.kind) {
    case 'node':
      session.upsertNode(change.node);
      break;
    case 'node-gone':
      session.removeNode(change.name);
      break;
    case 'pod':
      session.upsertPod(change.pod);
      break;
    case 'pod-gone':
      session.removePod(change.uid);
      break;
    case 'namespace':
      session.setNamespace(change.name, change.labels, change.weight);
      break;
    case 'namespace-gone':
      session.setNamespace(change.name, undefined);
      break;
    case 'budget':
      session.upsertBudget(change.budget);
      break;
    case 'budget-gone':
      session.removeBudget(change.namespace, change.name);
      break;
    case 'drivers':
      session.setNodeDrivers(change.nodeName, change.drivers);
      break;
    case 'claim':
      session.upsertClaim(change.claim);
      break;
    case 'claim-gone':
      session.removeClaim(change.namespace, change.name);
      break;
    case 'released':
      session.release(change.uid);
      break;
    default:
      unreachable(change);
  }
}
