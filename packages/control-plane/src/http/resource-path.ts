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

/** The segments after this subresource are a path on the proxy target. */
const proxy = 'proxy';

/**
 * Parses a path such as `/api/v1/namespaces/default/pods/web-1/log`. Returns undefined for other paths. It does not
 * check that the kind exists.
 */
export function parseResourcePath(path: string): ResourcePath | undefined {
  const segments = decodeSegments(beforeProxied(path));
  if (segments === undefined) return undefined;
  const [root, ...rest] = segments;
  if (root === 'api') return inGroup('', rest);
  if (root === 'apis') return inGroup(rest[0], rest.slice(1));
  return undefined;
}

/** Removes the part after `proxy`, which belongs to the proxy target. */
function beforeProxied(path: string): string {
  if (!path.includes('/proxy')) return path;
  const segments = path.split('/');
  const place = segments[3] === 'namespaces' ? 7 : 5;
  return segments[place] === 'proxy' ? segments.slice(0, place + 1).join('/') : path;
}

function inGroup(group: string | undefined, segments: readonly string[]): ResourcePath | undefined {
  const [version, first, second, third, ...rest] = segments;
  if (version !== undefined && first === 'watch' && second !== undefined)
    return asWatch(inGroup(group, [version, ...segments.slice(2)]));
  if (group === undefined || version === undefined || first === undefined) return undefined;
  if (first !== 'namespaces' || third === undefined || (namespaceSubresources.has(third) && rest.length === 0))
    return object({ group, version, plural: first }, [second, third, ...rest]);
  if (second === undefined) return undefined;
  return object({ group, version, plural: third, namespace: second }, rest);
}

function asWatch(path: ResourcePath | undefined): ResourcePath | undefined {
  if (path === undefined || path.subresource !== undefined || path.watched !== undefined) return undefined;
  const { name, ...collection } = path;
  return { ...collection, watched: name === undefined ? {} : { name } };
}

function object(
  kind: Pick<ResourcePath, 'group' | 'version' | 'plural' | 'namespace'>,
  [name, subresource, ...rest]: readonly (string | undefined)[],
): ResourcePath | undefined {
  if (subresource !== proxy && rest.some((segment) => segment !== undefined)) return undefined;
  return {
    ...kind,
    ...(name === undefined ? {} : { name }),
    ...(subresource === undefined ? {} : { subresource }),
  };
}

/** Undefined for empty segments inside the path and for broken percent-encoding. */
function decodeSegments(path: string): readonly string[] | undefined {
  const raw = path.split('/').slice(1);
  if (raw.at(-1) === '') raw.pop();
  if (raw.includes('')) return undefined;
  if (!path.includes('%')) return raw;
  try {
    return raw.map(decodeURIComponent);
  } catch {
    return undefined;
  }
}
