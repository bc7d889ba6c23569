import type { Kind } from '../kind/kind.ts';

export interface Parameter {
  readonly name: string;
  readonly in: 'query' | 'path';
  readonly description: string;
  readonly required?: true;
  readonly schema: { readonly type: 'string' | 'integer' | 'boolean'; readonly uniqueItems: true };
}

export function pathParameters(kind: Kind, target: 'collection' | 'item'): readonly Parameter[] {
  const name = inPath('name', `Name of the ${kind.kind}.`);
  const namespace = inPath('namespace', 'The namespace.');
  return [...(target === 'item' ? [name] : []), ...(kind.namespaced ? [namespace] : [])];
}

/** kubectl looks for `fieldValidation` here: a server that has it is trusted to validate. */
export const queryParameters: Readonly<Record<'write' | 'patch' | 'list' | 'delete', readonly Parameter[]>> = {
  write: [
    inQuery('dryRun', 'string', 'With All, nothing is stored, and the response shows what would have been stored.'),
    inQuery(
      'fieldManager',
      'string',
      'The name of the client, recorded in managedFields as the owner of the fields it sets.',
    ),
    inQuery(
      'fieldValidation',
      'string',
      'How to handle unknown and duplicate fields: Ignore drops them, Warn also returns a warning, and Strict rejects the request.',
    ),
  ],
  patch: [inQuery('force', 'boolean', 'Whether a server-side apply takes ownership of conflicting fields.')],
  list: [
    inQuery(
      'allowWatchBookmarks',
      'boolean',
      'Whether a watch sends BOOKMARK events with the current resourceVersion.',
    ),
    inQuery('continue', 'string', 'The continue token from the previous page.'),
    inQuery('fieldSelector', 'string', 'Selects objects by fields, e.g. metadata.name=web.'),
    inQuery('labelSelector', 'string', 'Selects objects by labels, e.g. app=web,tier in (a,b).'),
    inQuery('limit', 'integer', 'The maximum number of objects per page.'),
    inQuery(
      'resourceVersion',
      'string',
      'The resourceVersion that a list must reflect, or after which a watch starts.',
    ),
    inQuery('resourceVersionMatch', 'string', 'How a list matches resourceVersion: Exact or NotOlderThan.'),
    inQuery('sendInitialEvents', 'boolean', 'Whether a watch starts with events for the current state.'),
    inQuery('timeoutSeconds', 'integer', 'The number of seconds after which a watch is closed.'),
    inQuery('watch', 'boolean', 'Whether to watch for changes instead of listing.'),
  ],
  delete: [
    inQuery('dryRun', 'string', 'With All, nothing is deleted.'),
    inQuery('gracePeriodSeconds', 'integer', 'The grace period for termination, in seconds; 0 deletes immediately.'),
    inQuery('orphanDependents', 'boolean', 'Deprecated: use propagationPolicy.'),
    inQuery('propagationPolicy', 'string', 'What happens to dependents: Background, Foreground or Orphan.'),
  ],
};

function inPath(name: string, description: string): Parameter {
  return { name, in: 'path', description, required: true, schema: { type: 'string', uniqueItems: true } };
}

function inQuery(name: string, type: Parameter['schema']['type'], description: string): Parameter {
  return { name, in: 'query', description, schema: { type, uniqueItems: true } };
}
