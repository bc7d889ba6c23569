import { type Node, type NodeSpec, removeAfterAnnotation, removeAfterMs, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { AdmissionStep } from '@berth/registry';
import type { Clock } from '@berth/world';
import { groups } from '../pki/identity.ts';
import { parseRecord, recordKey, revocationKey, revoke } from './identity-records.ts';

/**
 * Revokes a node's identity in the transaction that deletes its Node object. When the machine rejoins and registers,
 * the node is cordoned if it was cordoned before, unless it was removed for its absence: the next one is a new machine.
 */
export function returningNodes(clock: Pick<Clock, 'wallMs'>): AdmissionStep {
  return {
    name: 'returning-nodes',
    appliesTo: (kind, operation) =>
      kind.resource === resources.nodes.resource && (operation === 'create' || operation === 'delete'),
    async admit(draft, { additionalOps, context, name, operation, reader }) {
      if (operation !== 'create' || !context.requester.groups.includes(groups.nodes)) return;
      const identity = { kind: 'node', name: name.name } as const;
      // A registration that is still in flight must not recreate a node that was deleted in the meantime.
      additionalOps.addCondition({ key: revocationKey(identity), target: 'version', is: '=', version: 0 });
      const record = await reader.get(recordKey(identity));
      if (record !== undefined && parseRecord(record).cordoned === true)
        draft['spec'] = { ...(draft['spec'] as NodeSpec | undefined), unschedulable: true };
    },
    release(node, additionalOps) {
      const { name } = node.metadata;
      const { spec } = node;
      const lostFor = overdueAfter(node as object as Node, clock.wallMs());
      const wasCordoned = (spec as NodeSpec | undefined)?.unschedulable === true;
      const revocation = {
        struckMs: clock.wallMs(),
        ...(lostFor === undefined ? wasCordoned && { cordoned: true as const } : { lostFor }),
      };
      additionalOps.addOperations(revoke({ kind: 'node', name }, revocation));
    },
  };
}

/** The node's `--remove-after`, if it has been lost that long. */
function overdueAfter({ metadata, status }: Node, nowMs: number): string | undefined {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const lostMs = ready?.status === 'Unknown' ? nowMs - (parseTime(ready.lastTransitionTime ?? '') ?? nowMs) : 0;
  return lostMs >= (removeAfterMs(metadata) ?? Number.POSITIVE_INFINITY)
    ? metadata.annotations?.[removeAfterAnnotation]
    : undefined;
}
