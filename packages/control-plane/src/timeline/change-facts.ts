// Finds out what the change of an object means, and for which stacks.
import { type ApiObject, type Event, isFinalPhase, type PersistentVolume, resources, volumeLabelOf } from '@berth/api';
import type { Restore } from '@berth/api/backup';
import { stacksOfClaim } from '@berth/api/health';
import { stackLabel } from '@berth/api/stack';
import {
  backupOccurrences,
  moveOccurrences,
  type Occurrence,
  pauseEventReason,
  pauseOccurrences,
  releaseOccurrences,
  replicaOccurrences,
  restoreOccurrences,
  type StackPlace,
  serverOccurrences,
  volumeOccurrences,
  workloadOccurrences,
} from '@berth/api/timeline';
import type { ObjectCache } from '@berth/registry';

type Objects = Pick<ObjectCache, 'of'>;

/** `stacks` is called only if something has occurred. */
export interface Concern {
  readonly occurrences: readonly Occurrence[];
  stacks(): readonly StackPlace[];
}

type Reading = (before: ApiObject, after: ApiObject, objects: Objects) => Concern | undefined;

function reading<T extends ApiObject>(
  { resource }: { readonly resource: string },
  read: (before: T, after: T, objects: Objects) => Concern | undefined,
): readonly [string, Reading] {
  return [resource, read as Reading];
}

const { backups, cronJobs, daemonSets, deployments, jobs, nodes, persistentVolumes, pods } = resources;
const workloadKinds = [cronJobs, daemonSets, deployments, jobs];

const readings: ReadonlyMap<string, Reading> = new Map([
  reading(pods, labelled(replicaOccurrences)),
  ...workloadKinds.map((kind) => reading(kind, labelled(workloadOccurrences))),
  reading(resources.stackReleases, named(releaseOccurrences)),
  reading(resources.stackMoves, named(moveOccurrences)),
  reading(persistentVolumes, volumeConcern),
  reading(resources.restores, restoreConcern),
  reading(nodes, (before: Parameters<typeof serverOccurrences>[0], after, objects) => ({
    occurrences: serverOccurrences(before, after),
    stacks: () => stacksOn(after.metadata.name ?? '', objects),
  })),
  reading(backups, (before: Parameters<typeof backupOccurrences>[0], after, objects) => ({
    occurrences: backupOccurrences(before, after),
    stacks: () => stacksIn(after.spec.scope === 'Cluster' ? undefined : after.metadata.namespace, objects),
  })),
]);

export const followedResources: readonly string[] = [...readings.keys(), resources.events.resource];

/** A new object means nothing, because a restore creates objects with their old status. Only an Event is news. */
export function concernOf(
  resource: string,
  { after, before }: { readonly before?: ApiObject | undefined; readonly after?: ApiObject | undefined },
  objects: Objects,
): Concern | undefined {
  if (after === undefined) return undefined;
  if (resource === resources.events.resource) return pauseConcern(after as Event, objects);
  return before && before.metadata.uid === after.metadata.uid
    ? readings.get(resource)?.(before, after, objects)
    : undefined;
}

function labelled<T extends ApiObject>(read: (before: T, after: T) => readonly Occurrence[]) {
  return (before: T, after: T): Concern | undefined =>
    after.metadata.labels?.[stackLabel] === undefined
      ? undefined
      : { occurrences: read(before, after), stacks: () => stacksOf([after]) };
}

function named<T extends ApiObject & { readonly spec: { readonly stack: string } }>(
  read: (before: T, after: T) => readonly Occurrence[],
) {
  return (before: T, after: T): Concern => ({
    occurrences: read(before, after),
    stacks: () => [{ namespace: after.metadata.namespace ?? '', stack: after.spec.stack }],
  });
}

function pauseConcern(event: Event, objects: Objects): Concern | undefined {
  if (event.reason !== pauseEventReason || event.involvedObject.kind !== pods.kind) return undefined;
  const pod = objects.of(pods).get(`${event.metadata.namespace}/${event.involvedObject.name}`);
  return pod && { occurrences: pauseOccurrences(event, pod), stacks: () => stacksOf([pod]) };
}

function volumeConcern(before: PersistentVolume, after: PersistentVolume, objects: Objects): Concern | undefined {
  const claim = claimOf(after, objects);
  if (claim === undefined) return undefined;
  return {
    occurrences: volumeOccurrences(before, after, volumeLabelOf(claim)),
    stacks: () => stacksOfVolume(after, objects),
  };
}

function restoreConcern(before: Restore, after: Restore, objects: Objects): Concern {
  const { namespace = '' } = after.metadata;
  const claimNamed = (name: string) => objects.of(resources.persistentVolumeClaims).get(`${namespace}/${name}`);
  const nameOf = (name: string): string => {
    const claim = claimNamed(name);
    return claim === undefined ? name : volumeLabelOf(claim);
  };
  return {
    occurrences: restoreOccurrences(before, after, nameOf),
    stacks: () => stacksOf(after.spec.claims.flatMap(({ name }) => claimNamed(name) ?? [])),
  };
}

function claimOf({ metadata, spec }: PersistentVolume, objects: Objects) {
  const claim = objects
    .of(resources.persistentVolumeClaims)
    .get(`${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`);
  return claim?.spec?.volumeName === metadata.name ? claim : undefined;
}

function stacksOfVolume(volume: PersistentVolume, objects: Objects): readonly StackPlace[] {
  const claim = claimOf(volume, objects);
  if (claim === undefined) return [];
  const { name, namespace = '' } = claim.metadata;
  const users = objects.of(pods).by('claim', `${namespace}/${name}`);
  return stacksOfClaim(claim, users).map((stack) => ({ namespace, stack }));
}

function stacksOf(all: readonly ApiObject[]): readonly StackPlace[] {
  return all.flatMap(({ metadata: { labels, namespace = '' } }) => {
    const stack = labels?.[stackLabel];
    return stack === undefined ? [] : { namespace, stack };
  });
}

/** Without a namespace, those of the cluster. Like the other lists, it may repeat a stack. */
function stacksIn(namespace: string | undefined, objects: Objects): readonly StackPlace[] {
  return stacksOf(workloadKinds.flatMap(({ resource }) => objects.of(resource).list(namespace)));
}

/** The stacks with replicas or data on the node. */
export function stacksOn(node: string, objects: Objects): readonly StackPlace[] {
  const running = objects.of(pods).by('node', node);
  const volumes = objects.of(persistentVolumes).by('node', node);
  return [
    ...stacksOf(running.filter(({ status }) => !isFinalPhase(status?.phase))),
    ...volumes.flatMap((volume) => stacksOfVolume(volume, objects)),
  ];
}
