import type { ApiObject, JsonClient } from '@berth/api';
import { ApiFailure, noneIfForbidden } from '@berth/api/basics';
import { found } from './object-lookup.ts';
import { podOf, qualifiedKind } from './object-references.ts';
import {
  configKind,
  dataKinds,
  decidePruning,
  holdsData,
  middlewareKind,
  middlewaresOf,
  namesUsedBy,
  type PruneCandidate,
  type PruneFacts,
  podGuardKind,
  type RolloutOutcome,
  routeKind,
  type Surplus,
  type Unreadable,
} from './prune-decision.ts';
import { pathOf, qualifiedName, type ResourceInfo, type Target } from './resources.ts';

/** How long a run that does not wait for its rollout still does so in order to prune. A later run prunes the rest. */
export const pruneWaitSeconds = 60;

export interface PruneRequest {
  readonly known: readonly ResourceInfo[];
  readonly candidates: readonly PruneCandidate[];
  readonly rollout: RolloutOutcome;
  /** The objects of the files, with their namespaces, if they have not been written. They replace the stored ones. */
  readonly unwritten?: readonly ApiObject[] | undefined;
}

const userKinds = [
  /^(?:Pod|Deployment|(?:Replica|Stateful|Daemon)Set|ControllerRevision|(?:Cron)?Job|ReplicationController)$/,
  /^(?:ServiceAccount|Gateway|HorizontalPodAutoscaler)$/,
  routeKind,
  middlewareKind,
  podGuardKind,
];

/** What pruning would do now, in order. It writes nothing. */
export async function planPruning(client: JsonClient, request: PruneRequest): Promise<readonly Surplus[]> {
  const { candidates, rollout, unwritten = [] } = request;
  const { others, unreadable } = await surroundings(client, request);
  const keyOf = (each: ApiObject): string => [qualifiedKind(each), each.metadata.namespace, each.metadata.name].join();
  const byKey = new Map(others.map((object) => [keyOf(object), object]));
  for (const object of unwritten.filter(isWellFormed)) {
    const { annotations: _annotations, ...stored } = byKey.get(keyOf(object))?.metadata ?? {};
    byKey.set(keyOf(object), { ...object, metadata: { ...stored, ...object.metadata } });
  }
  for (const { object } of candidates) byKey.delete(keyOf(object));
  return inStages(decidePruning(candidates, { others: [...byKey.values()], rollout, unreadable })).flat();
}

/**
 * Deletes what `planPruning` has not kept. Objects of one stage are deleted together, because a pod keeps running until
 * the pods that depend on it are gone. With `pause`, a stage ends only when its objects and their dependents are gone.
 */
export async function prune(
  client: JsonClient,
  surplus: readonly Surplus[],
  options: { readonly dryRun: boolean; pause?(): Promise<void>; onDone(surplus: Surplus): Promise<void> | void },
): Promise<void> {
  const { dryRun, onDone, pause } = options;
  const propagationPolicy = pause === undefined ? 'Background' : 'Foreground';
  const at = ({ target }: Surplus): string => pathOf(target.resource, target.namespace, target.name);
  for (const stage of inStages(surplus)) {
    for (const each of stage) {
      const body = { propagationPolicy, preconditions: { uid: each.uid }, ...(dryRun && { dryRun: ['All'] }) };
      if (each.action === 'prune') await client.json({ method: 'DELETE', path: at(each), body }).catch(unlessGone);
      await onDone(each);
    }
    for (const each of stage.filter(({ action }) => action === 'prune'))
      while (pause && (await found<ApiObject>(client, at(each)))?.metadata.uid === each.uid) await pause();
  }
}

export function unlessGone(error: unknown): undefined {
  if (!(error instanceof ApiFailure && error.code === 404)) throw error;
}

/** For example `deployment.apps/web`. */
export function targetName({ name, resource }: Target): string {
  return `${qualifiedName(resource)}/${name}`;
}

const remedies = {
  keep: '',
  release: '; it leaves the set, and `berth delete` removes it',
  postpone: '; the next successful run deletes it',
};

/** The line that reports a decision. `deleted` is the wording for a deletion. */
export function surplusText(surplus: Surplus, deleted = 'pruned'): string {
  const result = surplus.action === 'prune' ? deleted : `kept, because ${surplus.reason}${remedies[surplus.action]}`;
  return `${targetName(surplus.target)} ${result}`;
}

/** Open routes go first, and restricted routes and guards last, so that nothing is reachable without its protection. */
function inStages(surplus: readonly Surplus[]): readonly (readonly Surplus[])[] {
  const stopsPods = surplus.some(({ action, object }) => action === 'prune' && podOf(object));
  const stageOf = ({ object }: Surplus): number => {
    const kind = qualifiedKind(object);
    if (middlewareKind.test(kind) || podGuardKind.test(kind) || (stopsPods && configKind.test(kind))) return 3;
    if (!routeKind.test(kind)) return 1;
    const keys = Object.keys(object.metadata.annotations ?? {}).join();
    return middlewaresOf(object).length > 0 || /auth|source-range|refused/.test(keys) ? 2 : 0;
  };
  return [0, 1, 2, 3].map((stage) => surplus.filter((each) => stageOf(each) === stage));
}

async function surroundings(
  client: JsonClient,
  { candidates, known }: PruneRequest,
): Promise<Omit<PruneFacts, 'rollout'>> {
  const typeOf = ({ groupVersion, kind }: ResourceInfo): ApiObject => ({
    apiVersion: groupVersion,
    kind,
    metadata: {},
  });
  // Each version of a kind shows the same objects.
  const byKind = new Map(known.toReversed().map((resource) => [qualifiedKind(typeOf(resource)), resource]));
  const listed = [...byKind].filter(([kind]) => dataKinds.has(kind) || userKinds.some((each) => each.test(kind)));
  const others: ApiObject[] = [];
  const unreadable: Unreadable[] = [];
  for (const namespace of new Set(candidates.map(({ target }) => target.namespace))) {
    const read = async <T>(resource: ResourceInfo, path: string): Promise<T | undefined> => {
      // An object in a namespace owns nothing outside it.
      if (namespace !== undefined && !resource.namespaced) return undefined;
      return await found<T>(client, path).catch((error: unknown) => {
        noneIfForbidden(error);
        unreadable.push({ resource, namespace, isDataOwner: path !== pathOf(resource, namespace) });
        return undefined;
      });
    };
    const lists = listed.map(async ([, resource]) => {
      const list = await read<{ readonly items: readonly ApiObject[] }>(resource, pathOf(resource, namespace));
      return (list?.items ?? []).map((item) => ({ ...typeOf(resource), ...item }));
    });
    const objects = new Map((await Promise.all(lists)).flat().map((object) => [object.metadata.uid, object]));
    const holders = new Set([...objects.values()].filter(holdsData));
    for (const { metadata } of holders)
      for (const { apiVersion, kind, name, uid } of metadata.ownerReferences ?? []) {
        const resource = byKind.get(qualifiedKind({ apiVersion, kind, metadata }));
        const owner =
          objects.get(uid) ??
          (resource && (await read<ApiObject>(resource, pathOf(resource, metadata.namespace, name))));
        if (owner === undefined) continue;
        objects.set(uid, owner);
        holders.add(owner);
      }
    for (const object of objects.values()) others.push(object);
  }
  return { others, unreadable };
}

/** No server has validated the objects of a plan, and it is the plan that reports their errors. */
function isWellFormed(object: ApiObject): boolean {
  try {
    namesUsedBy(object);
    return true;
  } catch {
    return false;
  }
}
