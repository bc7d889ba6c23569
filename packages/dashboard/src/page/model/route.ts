/** The views, in the order of the navigation. */
export const viewNames = [
  'fleet',
  'map',
  'applications',
  'rollouts',
  'resources',
  'metrics',
  'network',
  'backups',
  'why',
  'timeline',
  'editor',
] as const;
/** `home` leads to the first view for this cluster and user. */
export type ViewName = (typeof viewNames)[number] | 'home';

/** The view state, stored in the URL so that bookmarks, links and the Back button work. */
export interface Route {
  readonly view: ViewName;
  /** The selection in the view, e.g. `['node', 'node-1']`. */
  readonly chosen: readonly string[];
  /** Undefined for all namespaces. */
  readonly namespace: string | undefined;
  /** A past time; undefined for the present. */
  readonly at: string | undefined;
}

export function parseRoute(hash: string): Route {
  const [path = '', query = ''] = hash.replace(/^#\/?/, '').split('?', 2);
  const [first, ...chosen] = path
    .split('/')
    .filter((part) => part !== '')
    .map(decoded);
  const parameters = new URLSearchParams(query);
  return {
    view: viewNames.find((name) => name === first) ?? 'home',
    chosen,
    namespace: parameters.get('namespace') ?? undefined,
    at: parameters.get('at') ?? undefined,
  };
}

export function printRoute({ at, chosen, namespace, view }: Route): string {
  const query = new URLSearchParams({
    ...(namespace === undefined ? {} : { namespace }),
    ...(at === undefined ? {} : { at }),
  }).toString();
  return `#/${[view, ...chosen].map(encodeURIComponent).join('/')}${query === '' ? '' : `?${query}`}`;
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
