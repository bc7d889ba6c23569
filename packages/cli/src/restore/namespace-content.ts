import { type ComparedObject, isCustomResource, kindOf, managingOwner, ownersOf, specOf } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { type ResourceInfo, wouldBeRetaken } from '@berth/client';
import { discover, pathOf } from '@berth/client/basics';
import type { PastObject } from '@berth/stack';
import { type ApiClient, ApiFailure } from '../client/api-client.ts';

export interface NamespaceContent {
  /** In creation order: the dependencies of pods come before the workloads. */
  readonly objects: readonly PastObject[];
  /** Objects that are deliberately not restored, with the reason. */
  readonly skipped: readonly (PastObject & { readonly reason: string })[];
  /** One message for each kind whose objects could not be read. */
  readonly unreadable: readonly string[];
}

/** A controller cannot recreate the content of these, such as a generated password or a claim's data. */
const dataKinds: ReadonlySet<string> = new Set(['ConfigMap', 'PersistentVolumeClaim', 'Secret']);

/** Kinds that are not listed come between the second and the third group. */
const creationOrder: readonly (readonly string[])[] = [
  ['ServiceAccount', 'Role', 'LimitRange'],
  ['ConfigMap', 'Secret', 'PersistentVolumeClaim', 'Service', 'NetworkPolicy'],
  ['Job', 'Pod', 'ReplicationController', 'ReplicaSet', 'Deployment', 'StatefulSet', 'DaemonSet', 'CronJob'],
  // A quota may have been lowered below what the namespace already used.
  ['ResourceQuota'],
];

/** The objects in a namespace at a point in time. */
export async function contentAt(client: ApiClient, at: string, namespace: string): Promise<NamespaceContent> {
  const past = client.asOf(at);
  const resources = (await discover(client)).filter(isStoredInNamespaces);
  const found = new Map<unknown, PastObject>();
  const unreadable = [...(await removedDefinitions(client, past))];
  for (const resource of resources) {
    try {
      // The same object may be served by several groups and versions.
      for (const object of await objectsOf(past, resource, namespace))
        if (!found.has(object.metadata['uid']))
          found.set(object.metadata['uid'], {
            target: { resource, namespace, name: object.metadata.name },
            past: object,
          });
    } catch (error) {
      if (!(error instanceof ApiFailure) || error.code === 410) throw error;
      // Reviews, bindings and similar kinds cannot be listed.
      if (error.code !== 404 && error.code !== 405) unreadable.push(`${resource.plural}: ${error.message}`);
    }
  }
  return { ...contentOf([...found.values()]), unreadable };
}

/** Orders the objects of a namespace, and separates those that are not restored. */
export function contentOf(found: readonly PastObject[]): Omit<NamespaceContent, 'unreadable'> {
  const depthOf = ownerDepths(found);
  const reasons = new Map<unknown, string | undefined>();
  const isRestored = (uid: string): boolean => reasons.has(uid) && reasons.get(uid) === undefined;
  for (const { past } of found.toSorted((a, b) => depthOf(a) - depthOf(b)))
    reasons.set(past.metadata['uid'], skipReason(past, found, isRestored));
  const judged = inCreationOrder(found).map((object) => ({
    ...object,
    reason: reasons.get(object.past.metadata['uid']),
  }));
  return {
    objects: judged.filter(({ reason }) => reason === undefined),
    skipped: judged.flatMap(({ reason, ...object }) => (reason === undefined ? [] : [{ ...object, reason }])),
  };
}

/** Within a group of kinds, dependents come before their owners. */
export function inCreationOrder(found: readonly PastObject[]): readonly PastObject[] {
  const depthOf = ownerDepths(found);
  const rankOf = ({ past, target }: PastObject): number =>
    target.namespace === undefined && !isCustomResource(past) ? -1 : rank(past);
  return found.toSorted((a, b) => rankOf(a) - rankOf(b) || depthOf(b) - depthOf(a));
}

/** The length of the longest chain of owners above each object. */
function ownerDepths(found: readonly PastObject[]): (object: PastObject) => number {
  const byUid = new Map(found.map(({ past }) => [past.metadata['uid'], past]));
  const depths = new Map<ComparedObject, number>();
  const visit = (object: ComparedObject | undefined): number => {
    if (object === undefined) return -1;
    if (!depths.has(object)) {
      // Owners may form a cycle.
      depths.set(object, 0);
      depths.set(object, Math.max(0, ...ownersOf(object).map(({ uid }) => visit(byUid.get(uid)) + 1)));
    }
    return depths.get(object) ?? 0;
  };
  return ({ past }) => visit(past);
}

function isStoredInNamespaces({ group, kind, namespaced }: ResourceInfo): boolean {
  const isEvent = kind === 'Event' && (group === '' || group === 'events.k8s.io');
  return namespaced && !isEvent && !/(?:^|\.)metrics\.k8s\.io$/.test(group);
}

function rank(object: ComparedObject): number {
  const position = creationOrder.findIndex((kinds) => kinds.includes(kindOf(object)));
  return position === -1 ? 1.5 : position;
}

function skipReason(
  object: ComparedObject,
  all: readonly PastObject[],
  isRestored: (uid: string) => boolean,
): string | undefined {
  const kind = kindOf(object);
  const { name } = object.metadata;
  const byControlPlane = 'the control plane creates it again';
  if (object.metadata['deletionTimestamp'] !== undefined) return 'it was being deleted at that time';
  if (kind === 'ConfigMap' && name === 'kube-root-ca.crt') return byControlPlane;
  const owner = managingOwner(object);
  if (owner !== undefined && !dataKinds.has(kind) && !(isCustomResource(object) && isRestored(owner.uid)))
    return 'its controller creates it again if needed';
  if (kind === 'Lease') return 'its holder acquires it again';
  if (['Backup', 'Restore', 'StackCopy', 'StackMove', 'StackRelease'].includes(kind)) return 'it would run again';
  if (wouldBeRetaken(object)) return 'it would be taken again, with other data';
  if (kind === 'LoadedImage') return 'load the image again, or restore it from a backup';
  if (kind === 'HealthReport') return 'its health check reports again';
  const { phase } = (object['status'] ?? {}) as { readonly phase?: string };
  if (kind === 'Pod' && (phase === 'Succeeded' || phase === 'Failed')) return 'it had finished and would run again';
  const selects = ({ past }: PastObject): boolean =>
    kindOf(past) === 'Service' && past.metadata.name === name && specOf(past)['selector'] !== undefined;
  return kind === 'Endpoints' && all.some(selects) ? byControlPlane : undefined;
}

async function objectsOf(past: ApiClient, resource: ResourceInfo, namespace: string): Promise<ComparedObject[]> {
  const { items } = await past.json<{ readonly items: readonly ComparedObject[] }>({
    path: pathOf(resource, namespace),
  });
  return items.map((item) => ({ ...item, apiVersion: resource.groupVersion, kind: resource.kind }));
}

/** Objects of a CustomResourceDefinition that was deleted since cannot be listed. */
async function removedDefinitions(client: ApiClient, past: ApiClient): Promise<readonly string[]> {
  const namesAt = async (source: ApiClient): Promise<readonly string[]> => {
    const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
    const { items } = await source.json<{ readonly items: readonly ComparedObject[] }>({ path });
    return items.filter((item) => specOf(item)['scope'] === 'Namespaced').map(({ metadata }) => metadata.name);
  };
  try {
    const [before, now] = await Promise.all([namesAt(past), namesAt(client)]);
    return before
      .filter((name) => !now.includes(name))
      .map((name) => `${name}: its CustomResourceDefinition was deleted; restore that first, then repeat this command`);
  } catch (error) {
    // A user of one namespace may not list definitions.
    return noneIfForbidden(error);
  }
}
