import { badRequest } from '@berth/api';
import { type ListOptions, type Moment, queryText } from '@berth/registry';
import type { ApiCall } from './api-call.ts';
import { readConsistency } from './read-consistency.ts';

/** Resolves `at=REVISION` or `at=TIME` to a point in history. Undefined if the current state is requested. */
export async function momentOf({ query, scope, server }: ApiCall): Promise<Moment | undefined> {
  const at = queryText(query, 'at');
  if (at === undefined) return undefined;
  if (queryText(query, 'resourceVersion') !== undefined)
    throw badRequest('at: cannot be combined with resourceVersion');
  const moment = await server.registry.history.moment(at, readConsistency(query));
  const limit = await scope.limitAfter(moment.revision);
  if (limit !== undefined) throw limit.error;
  return moment;
}

/** A continue token already contains the revision of the first page. */
export function optionsAt(options: ListOptions, { revision }: Moment): ListOptions {
  return options.continue === undefined
    ? { ...options, resourceVersion: revision, resourceVersionMatch: 'Exact' }
    : options;
}
