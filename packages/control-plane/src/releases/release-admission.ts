import { forbidden, resources } from '@berth/api';
import type { AdmissionStep, WriteContext } from '@berth/registry';

const { stackCopies, stackMoves, stackReleases } = resources;

export const releaseWriteContext: WriteContext = {
  requester: { user: 'system:berth:stack-releases', groups: ['system:masters'] },
  cause: 'controller:stack-releases',
};

/** The leader acts with the permissions of the author, so nobody may choose the author or change the progress. */
export const releaseAdmission: AdmissionStep = {
  name: 'stack-releases',
  appliesTo: ({ resource }, operation) =>
    [stackCopies.resource, stackReleases.resource].includes(resource)
      ? operation === 'create' || operation === 'status'
      : // Its author is only shown in the history.
        resource === stackMoves.resource && operation === 'create',
  permit({ context: { cause, requester }, kind, name, operation }) {
    const refusal = (why: string) => forbidden({ group: kind.group, resource: kind.plural }, name.name, why);
    if (operation === 'status' && cause !== releaseWriteContext.cause)
      throw refusal('only servers write the status of a release');
    if (requester.constraint !== undefined) throw refusal('a release cannot keep the constraint of an impersonation');
  },
  complete(draft, { context: { requester }, operation }) {
    if (operation !== 'create') return;
    const { extra, groups, uid, user } = requester;
    const author = { user, groups, ...(uid !== undefined && { uid }), ...(extra && { extra }) };
    draft['spec'] = { ...(draft['spec'] as object | undefined), author };
  },
};
