import { deepEqual, forbidden, resources } from '@berth/api';
import type { AdmissionStep, WriteContext } from '@berth/registry';

const { backupSchedules, imageWatches, stackCopies, stackMoves, stackReleases } = resources;

export const releaseWriteContext: WriteContext = {
  requester: { user: 'system:berth:stack-releases', groups: ['system:masters'] },
  cause: 'controller:stack-releases',
};

const operations: Readonly<Record<string, readonly string[]>> = {
  [backupSchedules.resource]: ['create', 'update'],
  [imageWatches.resource]: ['create', 'update', 'status'],
  [stackCopies.resource]: ['create', 'update', 'status'],
  // Its author is only shown in the history.
  [stackMoves.resource]: ['create'],
  [stackReleases.resource]: ['create', 'status'],
};

type Authored = { readonly author?: unknown; readonly start?: Authored } | undefined;

/** The leader acts with the permissions of the author, so nobody may choose the author or change the progress. */
export const releaseAdmission: AdmissionStep = {
  name: 'stack-releases',
  appliesTo: ({ resource }, operation) => operations[resource]?.includes(operation) === true,
  permit({ context: { cause }, kind, name, operation }) {
    if (operation === 'status' && cause !== releaseWriteContext.cause)
      throw forbidden(
        { group: kind.group, resource: kind.plural },
        name.name,
        `only servers write the status of a ${kind.kind}`,
      );
  },
  complete(draft, { before, context: { requester }, kind, name, operation }) {
    const spec = draft['spec'] as Authored;
    const isSchedule = kind.resource === backupSchedules.resource;
    if (operation === 'status' || (isSchedule && spec?.start === undefined)) return;
    const withAuthor = (author: unknown) =>
      isSchedule ? { ...spec, start: { ...spec?.start, author } } : { ...spec, author };
    // A controller passes the author of a schedule on.
    if (requester.user === 'system:controller:scheduled-proof' && requester.groups.includes('system:servers')) return;
    const { constraint, extra, groups, uid, user } = requester;
    // A change of the metadata keeps the author. A repeated command names none, and so replaces a revoked one.
    if (deepEqual(spec, before?.['spec'])) return;
    if (constraint !== undefined)
      throw forbidden(
        { group: kind.group, resource: kind.plural },
        name.name,
        'a release cannot keep the constraint of an impersonation',
      );
    draft['spec'] = withAuthor({ user, groups, ...(uid !== undefined && { uid }), ...(extra && { extra }) });
  },
};
