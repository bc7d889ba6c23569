import type { Node, Pod } from '@berth/api';
import { createSession } from '../src/index.ts';
import { decide } from './decisions.ts';

/** The message without its part about preemption. */
export function mainClause(message: string): string {
  return message.replace(/ preemption: .*/, '');
}

/** The node that a pod is placed on in a cluster of these nodes and pods, or the message why it is unschedulable. */
export function verdict(nodes: readonly Node[], placed: readonly Pod[], pending: Pod): string {
  const session = createSession({ nodeOrder: (name) => nodes.findIndex(({ metadata }) => metadata.name === name) });
  for (const each of nodes) session.upsertNode(each);
  for (const each of placed) session.upsertPod(each);
  session.upsertPod(pending);
  const { placed: placements, rejected } = decide(session);
  const uid = pending.metadata.uid ?? '';
  return placements.get(uid) ?? mainClause(rejected.get(uid)?.message ?? 'undecided');
}
