import { nameRank, searchWords } from '@berth/api';
import { objectRoute } from './api-kind.ts';
import { type KindGroup, kindTitle } from './kind-groups.ts';
import type { Route, ViewName } from './route.ts';

/** The response of `/berth/v1/search`. */
export interface FoundObjects {
  readonly total: number;
  readonly items: readonly {
    readonly resource: string;
    readonly kind: string;
    readonly namespace?: string;
    readonly name: string;
  }[];
}

export interface SearchHit {
  readonly title: string;
  /** What the result is, such as `Deployment in shop`. */
  readonly detail: string;
  readonly route: Pick<Route, 'view' | 'chosen'>;
}

interface Searched {
  readonly views: readonly { readonly name: ViewName; readonly title: string }[];
  readonly groups: readonly KindGroup[];
  /** In the server's order. */
  readonly objects: FoundObjects['items'];
}

/** So that a short text does not fill the list with kinds. */
const placesMax = 6;

/** Views, kinds and objects, best match first. Without a text, all views. */
export function searchHits(text: string, { groups, objects, views }: Searched): readonly SearchHit[] {
  const words = searchWords(text);
  const viewHits = views.map(({ name, title }) => ({ title, detail: 'View', route: { view: name, chosen: [] } }));
  if (words.length === 0) return viewHits;
  const rankOf = (names: readonly string[], wanted: readonly string[]): number =>
    Math.min(...names.flatMap((name) => wanted.map((word) => nameRank(name, word) ?? Number.POSITIVE_INFINITY)));
  // `config maps` finds ConfigMaps.
  const joined = [words.join('')];
  const kindHits = groups.flatMap(({ kinds, title: group }) =>
    kinds.map((kind) => ({
      hit: {
        title: kindTitle(kind),
        detail: `Kind in ${group}`,
        route: { view: 'resources', chosen: [kind.id] },
      } as const,
      rank: [kind.id, ...kind.shortNames].includes(words.join('')) ? 0 : rankOf([kind.kind, kind.resource], joined),
    })),
  );
  const places = [...viewHits.map((hit) => ({ hit, rank: rankOf([hit.title], joined) })), ...kindHits]
    .filter(({ rank }) => Number.isFinite(rank))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, placesMax);
  const objectHits = objects.map(({ kind, name, namespace, resource }) => ({
    hit: {
      title: name,
      detail: namespace === undefined ? kind : `${kind} in ${namespace}`,
      route: { view: 'resources', chosen: objectRoute(resource, namespace, name) },
    } as const,
    rank: Math.min(rankOf([name], words), Number.MAX_VALUE),
  }));
  return [...places, ...objectHits].sort((a, b) => a.rank - b.rank).map(({ hit }) => hit);
}
