import { type NodeSpec, resources } from '@berth/api';
import type { AdmissionStep } from '@berth/registry';
import type { Clock } from '@berth/world';
import { groups } from '../pki/identity.ts';
import { parseRecord, recordKey, revocationKey, revoke } from './identity-records.ts';

/**
 * Revokes a node's identity in the transaction that deletes its Node object. When the machine rejoins and registers,
 * the node is cordoned if it was cordoned before.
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
    release({ metadata: { name }, spec }, additionalOps) {
      const wasCordoned = (spec as NodeSpec | undefined)?.unschedulable === true;
      const revocation = { struckMs: clock.wallMs(), ...(wasCordoned ? { cordoned: true as const } : {}) };
      additionalOps.addOperations(revoke({ kind: 'node', name }, revocation));
    },
  };
}
