/** A parsed path below `/api` or `/apis`. */
export interface ResourcePath {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  /** Plural without group, as written in the path. */
  readonly plural: string;
  readonly namespace?: string;
  readonly name?: string;
  readonly subresource?: string;
  /** Set for the legacy `watch/` path prefix, for one object or a whole collection. */
  readonly watched?: { readonly name?: string };
}

/** Subresources of a Namespace. Any other segment after `/namespaces/NAME` is a resource in the namespace. */
const namespaceSubresources = new Set(['status', 'finalize']);

/**
 * Parses a path such as `/api/v1/namespaces/default/pods/web-1/log`. Returns undefined for other paths. It does not
 * check that the kind exists. A word is a keyword only at its position, so any valid name works.
 *
 * Segments may follow the subresource `proxy`, and any subresource of an aggregated API. They belong to the target of
 * the request, and are not read.
 */
export function parseResourcePath(
  path: string,
  isAggregated: (group: string, version: string) => boolean = () => false,
): ResourcePath | undefined {
  const raw = path.split('/').slice(1);
  if (raw.at(-1) === '') raw.pop();
  const segments = raw.map(decoded);
  const root = segments.shift();
  if (root !== 'api' && root !== 'apis') return undefined;
  const group = root === 'api' ? '' : segments.shift();
  const version = segments.shift();
  const isWatched = segments[0] === 'watch' && segments.length > 1;
  if (isWatched) segments.shift();
  const namespace = isInNamespace(segments) ? segments.splice(0, 2)[1] : undefined;
  const own = segments.splice(0, 3);
  const [plural, name, subresource] = own;
  if (group === undefined || version === undefined || plural === undefined || own.includes(undefined)) return undefined;
  if (segments.length > 0 && subresource !== 'proxy' && !(root === 'apis' && isAggregated(group, version)))
    return undefined;
  const collection = { group, version, plural, ...(namespace === undefined ? {} : { namespace }) };
  const named = name === undefined ? {} : { name };
  if (isWatched) return subresource === undefined ? { ...collection, watched: named } : undefined;
  return { ...collection, ...named, ...(subresource === undefined ? {} : { subresource }) };
}

function isInNamespace(segments: readonly (string | undefined)[]): boolean {
  const [first, namespace, third] = segments;
  if (first !== 'namespaces' || namespace === undefined || third === undefined) return false;
  return segments.length > 3 || !namespaceSubresources.has(third);
}

/** Undefined for an empty segment and for broken percent-encoding. */
function decoded(segment: string): string | undefined {
  if (!segment.includes('%')) return segment || undefined;
  try {
    return decodeURIComponent(segment);
  } catch {
    return undefined;
  }
}
