import { badRequest } from '@berth/api';
import { parseResourceVersion, type Query, queryText } from '@berth/registry';
import type { Consistency } from '@berth/store';

/**
 * Berth's read consistency parameters, in addition to `resourceVersion`. `consistency` is `linearizable` (the default),
 * `stale` (this server's state, even without a leader) or `bounded` (served as linearizable, which satisfies any
 * bound). `minRevision=N` waits until this server has applied revision N.
 */
export function readConsistency(query: Query): Consistency {
  const atLeast = parseResourceVersion(queryText(query, 'minRevision'));
  if (atLeast !== undefined) return { kind: 'atLeast', revision: atLeast };
  const asked = queryText(query, 'consistency') ?? 'linearizable';
  switch (asked) {
    case 'linearizable':
    case 'bounded':
      return { kind: 'linearizable' };
    case 'stale':
      return { kind: 'local' };
    default:
      throw badRequest(`consistency: must be linearizable, bounded or stale, got ${JSON.stringify(asked)}`);
  }
}

/** The consistency of a GET of one object. `resourceVersion` takes precedence. */
export function getConsistency(query: Query): Consistency {
  const version = parseResourceVersion(queryText(query, 'resourceVersion'));
  if (version === undefined) return readConsistency(query);
  return version === 0 ? { kind: 'local' } : { kind: 'atLeast', revision: version };
}
