import { badRequest, FieldErrorList, type Int64, int64Of, invalid } from '@berth/api';
import { type Revision, revision } from '@berth/store';
import type { ListOptions, VersionMatch, WatchOptions } from '../contract/list.ts';

export type Query = Readonly<Record<string, string | readonly string[] | undefined>>;

/** The first value of a repeated parameter. As in Kubernetes, an empty string counts as absent. */
export function queryText(query: Query, name: string): string | undefined {
  const value = query[name];
  const first = typeof value === 'string' ? value : value?.[0];
  return first === '' ? undefined : first;
}

/** `true`, `1` and the bare name mean yes; `false`, `0` and absence no. */
export function queryFlag(query: Query, name: string): boolean | undefined {
  const value = query[name];
  if (value === undefined) return undefined;
  const text = (typeof value === 'string' ? value : (value[0] ?? '')).toLowerCase();
  return text !== 'false' && text !== '0';
}

export function queryInt64(query: Query, name: string): Int64 | undefined {
  const text = queryText(query, name);
  if (text === undefined) return undefined;
  if (!/^[-+]?[0-9]{1,19}$/.test(text) || BigInt.asIntN(64, BigInt(text)) !== BigInt(text))
    throw badRequest(`${name}: must be an integer, got ${JSON.stringify(text)}`);
  return int64Of(BigInt(text));
}

/** For counts and durations, where a value beyond 2^53 means the same as 2^53. */
export function queryInteger(query: Query, name: string): number | undefined {
  const value = queryInt64(query, name);
  return typeof value === 'bigint' ? Math.sign(Number(value)) * Number.MAX_SAFE_INTEGER : value;
}

export function parseListOptions(query: Query): ListOptions {
  const options = readListOptions(query);
  const errors = new FieldErrorList();
  if (queryFlag(query, 'sendInitialEvents') !== undefined)
    errors.forbidden('sendInitialEvents', 'sendInitialEvents is forbidden for list');
  checkMatch(options, errors);
  rejectIfInvalid(errors);
  return options;
}

export function parseWatchOptions(query: Query): WatchOptions {
  const options = readListOptions(query);
  const sendInitialEvents = queryFlag(query, 'sendInitialEvents');
  const errors = new FieldErrorList();
  if (sendInitialEvents === undefined) {
    if (options.resourceVersionMatch !== undefined)
      errors.forbidden(
        'resourceVersionMatch',
        'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided',
      );
  } else if (options.resourceVersionMatch !== 'NotOlderThan') {
    errors.forbidden('resourceVersionMatch', 'sendInitialEvents requires setting resourceVersionMatch to NotOlderThan');
  }
  rejectIfInvalid(errors);
  const timeoutSeconds = queryInteger(query, 'timeoutSeconds');
  return {
    ...options,
    allowWatchBookmarks: queryFlag(query, 'allowWatchBookmarks') ?? false,
    ...(sendInitialEvents === undefined ? {} : { sendInitialEvents }),
    ...(timeoutSeconds === undefined || timeoutSeconds <= 0 ? {} : { timeoutSeconds }),
  };
}

/** A resourceVersion of a query or precondition; undefined when absent. */
export function parseResourceVersion(text: string | undefined): Revision | undefined {
  if (text === undefined || text === '') return undefined;
  if (!/^[0-9]{1,15}$/.test(text))
    throw badRequest(
      `resourceVersion: Invalid value: ${JSON.stringify(text)}: must be an integer that the server returned`,
    );
  return revision(Number(text));
}

function readListOptions(query: Query): ListOptions {
  const limit = queryInteger(query, 'limit');
  const version = parseResourceVersion(queryText(query, 'resourceVersion'));
  const match = queryText(query, 'resourceVersionMatch');
  if (match !== undefined && match !== 'Exact' && match !== 'NotOlderThan') {
    const errors = new FieldErrorList();
    errors.unsupported('resourceVersionMatch', match, ['Exact', 'NotOlderThan']);
    rejectIfInvalid(errors);
  }
  const labelSelector = queryText(query, 'labelSelector');
  const fieldSelector = queryText(query, 'fieldSelector');
  const token = queryText(query, 'continue');
  return {
    ...(labelSelector === undefined ? {} : { labelSelector }),
    ...(fieldSelector === undefined ? {} : { fieldSelector }),
    ...(limit === undefined || limit <= 0 ? {} : { limit: Math.min(limit, 2 ** 31 - 1) }),
    ...(token === undefined ? {} : { continue: token }),
    ...(version === undefined ? {} : { resourceVersion: version }),
    ...(match === undefined ? {} : { resourceVersionMatch: match as VersionMatch }),
  };
}

function checkMatch(options: ListOptions, errors: FieldErrorList): void {
  const { resourceVersion, resourceVersionMatch: match } = options;
  if (match === undefined) return;
  const field = 'resourceVersionMatch';
  if (options.continue !== undefined)
    errors.forbidden(field, 'resourceVersionMatch is forbidden when continue is provided');
  if (resourceVersion === undefined)
    errors.forbidden(field, 'resourceVersionMatch is forbidden unless resourceVersion is provided');
  if (match === 'Exact' && resourceVersion === 0)
    errors.forbidden(field, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"');
}

function rejectIfInvalid(errors: FieldErrorList): void {
  if (errors.errors.length > 0) throw invalid({ group: 'meta.k8s.io', kind: 'ListOptions' }, '', errors.errors);
}
