import { type Node, resources } from '@berth/api';
import { writerOf } from '../transaction/object-draft.ts';
import type { AdmissionStep } from './admission-step.ts';

const notReady = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

/**
 * A Node that a client creates is tainted until the node controller has checked it, unless it is created as Ready.
 * Agents register their nodes with the conditions already set.
 */
export const newNodeTaint: AdmissionStep = {
  name: 'taint-nodes-by-condition',
  appliesTo: ({ resource }, operation) => resource === resources.nodes.resource && operation === 'create',
  complete(draft, { context }) {
    const { spec, status } = draft as unknown as Node;
    const { taints = [] } = spec;
    const isReady = status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
    const isTainted = taints.some(({ key, effect }) => key === notReady.key && effect === notReady.effect);
    if (writerOf(context) === 'client' && !isReady && !isTainted)
      draft['spec'] = { ...spec, taints: [...taints, notReady] };
  },
};
