import {
  type ApiObject,
  isVolumePlacement,
  type Kind,
  type Pod,
  podAmounts,
  podClaims,
  printedAmounts,
  resourceAmount,
  resources,
} from '@berth/api';
import { distinctCopies, type HostDirectoryCopy, type RestoreSource } from '@berth/api/backup';
import type { ListObjects } from '@berth/api/health';
import type { PlainView } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerOf } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';
import { templatePods } from '../template-pods.ts';

interface SavedClaim {
  readonly namespace: string;
  readonly claim: string;
  readonly node: string;
  readonly hostDirectories?: readonly HostDirectoryCopy[];
}

export type SavedGroup = Pick<RestoreSource, 'needs' | 'placedWith'>;

/** A claim of a larger group follows only this many of the others, because an annotation lists them. */
const othersMax = 50;

/**
 * For each saved claim, the others that a pod or workload of the backup needs on the same node, directly or through a
 * third claim. Without this, the first pods of other workloads could bind them on different nodes.
 */
export function savedGroups(list: ListObjects, claims: readonly SavedClaim[]): (claim: SavedClaim) => SavedGroup {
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
    const ofPods = [...pods, ...templatePods(namespace, names, view)].map((pod) =>
      podClaims(pod).map(({ name }) => name),
    );
    for (const together of [...ofPods, ...claimsSharingCopies(own)]) {
      const merged = [...new Set(together.flatMap((name) => groups.get(keyOf(namespace, name)) ?? []))];
      // A pod whose claims were on several nodes could not run before the backup either.
      if (merged.every(({ node }) => node === merged[0]?.node))
        for (const { claim } of merged) groups.set(keyOf(namespace, claim), merged);
    }
  }
  const uses = Map.groupBy(
    view
      .of(resources.pods)
      .list()
      .filter((pod) => pod.spec.nodeName !== undefined && !isFinished(pod))
      .flatMap((pod) => podClaims(pod).map(({ name }) => ({ name, pod }))),
    ({ name, pod }) => keyOf(pod.metadata.namespace, name),
  );
  return ({ claim, namespace }) => {
    const names = groups.get(keyOf(namespace, claim))?.map((each) => each.claim) ?? [];
    if (names.length < 2) return {};
    const placedWith = names.filter((name) => name !== claim).slice(0, othersMax);
    const podsOf = (name: string) => new Set(uses.get(keyOf(namespace, name))?.map(({ pod }) => pod));
    const running = [...new Set(names.flatMap((name) => [...podsOf(name)]))];
    // A claim that all pods use is placed by their present spec, which a user can still correct.
    const hasOtherPods = running.length > podsOf(claim).size;
    return { placedWith, ...(hasOtherPods && { needs: needsOf(running) }) };
  };
}

/** For each saved host directory, the names of its claims. */
export function claimsSharingCopies(own: readonly SavedClaim[]): readonly (readonly string[])[] {
  return distinctCopies(own).map(({ snapshot }) =>
    own.filter((each) => each.hostDirectories?.some((copy) => copy.snapshot === snapshot)).map(({ claim }) => claim),
  );
}

function needsOf(pods: readonly Pod[]): NonNullable<SavedGroup['needs']> {
  const total = (resource: string): number =>
    pods.reduce(
      (sum, { spec }) => sum + resourceAmount(resource, printedAmounts(podAmounts(spec, 'requests'))[resource] ?? '0'),
      0,
    );
  const all = pods.flatMap(({ spec: { affinity, nodeSelector = {} } }) => {
    const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
    const expressions = terms.length === 1 ? (terms[0]?.matchExpressions ?? []) : [];
    return [
      ...Object.entries(nodeSelector).map(([key, value]) => ({ key, operator: 'In', values: [value] })),
      ...expressions,
    ];
  });
  const requirements = [...new Map(all.map((each) => [JSON.stringify(each), each])).values()].filter((each) =>
    isVolumePlacement({ requirements: [each] }),
  );
  return { requests: { cpu: `${total('cpu')}m`, memory: String(total('memory')) }, requirements };
}

/** What `templatePods` reads. It finds no RuntimeClass, which would not change the claims. */
function viewOf(list: ListObjects): PlainView {
  const index = <T extends ApiObject>(kind: Kind<T>) => {
    const objects = list(kind);
    const byNamespace = Map.groupBy(objects, ({ metadata }) => metadata.namespace);
    const byOwner = Map.groupBy(objects, (object) => controllerOf(object)?.uid);
    return {
      get: () => undefined,
      list: (namespace?: string) => (namespace === undefined ? objects : (byNamespace.get(namespace) ?? [])),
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
