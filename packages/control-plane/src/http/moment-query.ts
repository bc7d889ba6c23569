import { badRequest } from '@berth/api';
import { type ListOptions, type Moment, queryText } from '@berth/registry';
import type { ApiCall } from './api-call.ts';
import { readConsistency } from './read-consistency.ts';

/** `at=REVISION` or `at=TIME`: the state as it was then. Undefined when the present is wanted. */
export async function momentOf({ query, scope, server }: ApiCall): Promise<Moment | undefined> {
  const at = queryText(query, 'at');
  if (at === undefined) return undefined;
  if (queryText(query, 'resourceVersion') !== undefined)
    throw badRequest('at: names a state already, resourceVersion must be left away');
  const moment = await server.registry.past.moment(at, readConsistency(query));
  const limit = await scope.limitAfter(moment.revision);
  if (limit !== undefined) throw limit.refusal;
  return moment;
}

/** The token of a next page names the state of the first one itself. */
export function optionsAt(options: ListOptions, { revision }: Moment): ListOptions {
  return options.continue === undefined
    ? { ...options, resourceVersion: revision, resourceVersionMatch: 'Exact' }
    : options;
}
