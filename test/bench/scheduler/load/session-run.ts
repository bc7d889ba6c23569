import type { Node, Pod } from '@berth/api';
import { createSession, type Profile, type Session } from '@berth/scheduler';
import type { Placed } from '../checker.ts';
import { type Elapsed, elapsed } from '../measure.ts';

export interface Run {
  readonly session: Session;
  readonly placed: readonly Placed[];
  readonly unschedulableCount: number;
  /** The time of the scheduling decisions alone, without loading the pods. */
  readonly decisions: Elapsed;
}

export interface Scenario {
  readonly nodes: readonly Node[];
  /** Pods that run already. */
  readonly present?: readonly Pod[];
  readonly pending: readonly Pod[];
  readonly profile?: Profile;
}

export function sessionWith({ nodes, present = [], profile }: Omit<Scenario, 'pending'>): Session {
  const session = createSession({ recordsMax: 0, ...(profile === undefined ? {} : { profiles: [profile] }) });
  for (const node of nodes) session.upsertNode(node);
  for (const pod of present) session.upsertPod(pod);
  return session;
}

/** Loads a scenario and schedules all pending pods. Only the decisions are timed; the nodes are sorted beforehand. */
export function decideAll(scenario: Scenario): Run {
  const session = sessionWith(scenario);
  settleNodes(session);
  for (const pod of scenario.pending) session.upsertPod(pod);
  const placements = new Map<string, { readonly node: string; readonly devices: string | undefined }>();
  const uids: string[] = [];
  const nodes: string[] = [];
  const devicesOf: (string | undefined)[] = [];
  let unschedulableCount = 0;
  const decisions = elapsed(() => {
    session.schedule(Number.MAX_SAFE_INTEGER, {
      placed(uid, node, _score, devices) {
        uids.push(uid);
        nodes.push(node);
        devicesOf.push(devices);
      },
      preempting: () => undefined,
      unschedulable() {
        unschedulableCount += 1;
      },
    });
  });
  for (const [at, uid] of uids.entries()) placements.set(uid, { node: nodes[at] ?? '', devices: devicesOf[at] });
  const placed = scenario.pending.flatMap((pod): readonly Placed[] => {
    const placement = placements.get(pod.metadata.uid ?? '');
    return placement === undefined ? [] : [{ pod, ...placement }];
  });
  return { session, placed, unschedulableCount, decisions };
}

/** A new session sorts its nodes at the first decision. That is startup cost and must not be measured. */
function settleNodes(session: Session): void {
  session.schedule(1, { placed: () => undefined, preempting: () => undefined, unschedulable: () => undefined });
}
