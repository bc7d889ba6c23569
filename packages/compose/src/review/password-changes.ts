import type { ApiObject, Ingress } from '@berth/api';

interface Route {
  readonly host: string;
  /** It ends with a slash. */
  readonly path: string;
  readonly hasPassword: boolean;
}

/** The places, such as `shop.example.com/admin`, that get a password, and those that are served without their former one. */
export function passwordChanges(
  before: readonly ApiObject[],
  after: readonly ApiObject[],
): Readonly<Record<'added' | 'removed', readonly string[]>> {
  const [old, next] = [before.flatMap(routesOf), after.flatMap(routesOf)];
  const placesWith = (had: boolean): readonly string[] =>
    [...old, ...next]
      .filter((route) => (servingRoute(old, route)?.hasPassword ?? false) === had)
      .filter((route) => servingRoute(next, route)?.hasPassword === !had)
      .map(({ host, path }) => host + path.slice(0, -1));
  return { added: [...new Set(placesWith(false))], removed: [...new Set(placesWith(true))] };
}

/** The proxy chooses the longest path. */
function servingRoute(routes: readonly Route[], { host, path }: Route): Route | undefined {
  return routes
    .filter((each) => each.host === host && path.startsWith(each.path))
    .toSorted((one, other) => other.path.length - one.path.length)[0];
}

function routesOf(object: ApiObject): readonly Route[] {
  if (object.kind !== 'Ingress') return [];
  const hasPassword = object.metadata.annotations?.['nginx.ingress.kubernetes.io/auth-type'] !== undefined;
  return ((object as Ingress).spec?.rules ?? []).flatMap(({ host = '*', http }) =>
    (http?.paths ?? []).map(({ path = '/' }) => ({ host, path: path.replace(/\/*$/, '/'), hasPassword })),
  );
}
