import { type ApiObject, type Kind, type ListObjects, podClaims, resources } from '@berth/api';
import type { PlainView } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { templatePods } from '../template-pods.ts';

interface SavedClaim {
  readonly namespace: string;
  readonly claim: string;
  readonly node: string;
}

/** A claim of a larger group follows only this many of the others, because an annotation lists them. */
const othersMax = 50;

/**
 * For each saved claim, the others that a pod or workload of the backup needs on the same node, directly or through a
 * third claim. Without this, the first pods of other workloads could bind them on different nodes.
 */
export function savedGroups(
  list: ListObjects,
  claims: readonly SavedClaim[],
): (claim: SavedClaim) => readonly string[] {
  const view = viewOf(list);
  const groups = new Map<string, readonly SavedClaim[]>(
    claims.map((each) => [keyOf(each.namespace, each.claim), [each]]),
  );
  for (const [namespace, own] of Map.groupBy(claims, (each) => each.namespace)) {
    const pods = view
      .of(resources.pods)
      .list(namespace)
      .filter((pod) => !isFinished(pod));
    const names = own.map(({ claim }) => claim);
    for (const pod of [...pods, ...templatePods(namespace, names, view)]) {
      const merged = [...new Set(podClaims(pod).flatMap(({ name }) => groups.get(keyOf(namespace, name)) ?? []))];
      // A pod whose claims were on several nodes could not run before the backup either.
      if (merged.every(({ node }) => node === merged[0]?.node))
        for (const { claim } of merged) groups.set(keyOf(namespace, claim), merged);
    }
  }
  return ({ claim, namespace }) =>
    (groups.get(keyOf(namespace, claim)) ?? [])
      .flatMap((each) => (each.claim === claim ? [] : each.claim))
      .slice(0, othersMax);
}

/** What `templatePods` reads. It finds no RuntimeClass, which would not change the claims. */
function viewOf(list: ListObjects): PlainView {
  const index = <T extends ApiObject>(kind: Kind<T>) => {
    const objects = list(kind);
    const byNamespace = Map.groupBy(objects, ({ metadata }) => metadata.namespace);
    const byOwner = Map.groupBy(objects, (object) => controllerOf(object)?.uid);
    return {
      get: () => undefined,
      list: (namespace?: string) => byNamespace.get(namespace) ?? [],
      ownedBy: (uid: string) => byOwner.get(uid) ?? [],
    };
  };
  const indexes = new Map<string, unknown>();
  return {
    of<T extends ApiObject>(kind: Kind<T>) {
      if (!indexes.has(kind.resource)) indexes.set(kind.resource, index(kind));
      return indexes.get(kind.resource) as ReturnType<typeof index<T>>;
    },
  };
}
