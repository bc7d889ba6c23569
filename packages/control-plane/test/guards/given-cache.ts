import { type Kind, keysOfSubjects, type ObjectMeta, type RoleBinding, resources } from '@berth/api';
import { gatewayResources } from '@berth/api/ingress';
import { snapshotResources } from '@berth/api/volume-copy';
import type { ObjectCache } from '@berth/registry';

interface Given extends Pick<RoleBinding, 'subjects'> {
  readonly metadata: ObjectMeta;
  readonly spec?: { readonly nodeName?: string };
}

export type GivenObjects = {
  -readonly [Name in keyof typeof resources | 'contents' | 'gatewayClasses' | 'snapshots']?: readonly object[];
};

const kinds = {
  ...resources,
  contents: { resource: snapshotResources.contents },
  gatewayClasses: { resource: gatewayResources.gatewayClasses },
  snapshots: { resource: snapshotResources.snapshots },
};

/** A cache that reads `objects` at each call, with the indexes of pods by node and of bindings by subject. */
export function givenCache(objects: GivenObjects): Pick<ObjectCache, 'of'> {
  const keyOf = ({ metadata: { namespace } }: Given, name = '') =>
    namespace === undefined ? name : `${namespace}/${name}`;
  const indexed = (each: Given) => [
    each.spec?.nodeName,
    ...keysOfSubjects(each.subjects, each.metadata.namespace).map((key) => keyOf(each, key)),
  ];
  const of = (kind: Kind | string) => {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    const all = Object.entries(objects).flatMap(([name, own]) =>
      kinds[name as keyof GivenObjects].resource === resource ? (own as readonly Given[]) : [],
    );
    return {
      list: () => all,
      get: (key: string) => all.find((each) => keyOf(each, each.metadata.name) === key),
      by: (_index: string, value: string) => all.filter((each) => indexed(each).includes(value)),
    };
  };
  return { of } as unknown as ObjectCache;
}
