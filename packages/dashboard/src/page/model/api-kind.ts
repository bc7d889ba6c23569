/** A kind that the server serves, in its preferred version. */
export interface ApiKind {
  /** The resource with its group, such as `pods` or `deployments.apps`. It names the kind in routes. */
  readonly id: string;
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly verbs: readonly string[];
  readonly shortNames: readonly string[];
  readonly subresources: readonly string[];
}

/** The kind of an object or of a reference to one, whichever version it names. */
export function findKind(
  kinds: readonly ApiKind[],
  { apiVersion = 'v1', kind }: { readonly apiVersion?: string | undefined; readonly kind?: string | undefined },
): ApiKind | undefined {
  const group = apiVersion.includes('/') ? apiVersion.split('/')[0] : '';
  return kinds.find((each) => each.kind === kind && each.group === group);
}

type KindAddress = Pick<ApiKind, 'group' | 'version' | 'resource' | 'isNamespaced'>;

/** The API path of a kind's objects, in one namespace or in all. */
export function collectionPath(kind: KindAddress, namespace: string | undefined): string {
  const root = kind.group === '' ? `/api/${kind.version}` : `/apis/${kind.group}/${kind.version}`;
  const within = namespace === undefined || !kind.isNamespaced ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  return `${root}${within}/${kind.resource}`;
}

export function objectPath(kind: KindAddress, namespace: string | undefined, name: string): string {
  return `${collectionPath(kind, namespace)}/${encodeURIComponent(name)}`;
}

/** Stands for "no namespace". It is not a valid name, so no namespace has it. */
export const noNamespace = '-';

/** The selection of an object in the routes of the resources and the editor. */
export function objectRoute(kindId: string, namespace: string | undefined, name: string): readonly string[] {
  return [kindId, namespace ?? noNamespace, name];
}
