import {
  type ApiObject,
  type ObjectList,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Stored,
  volumeNamesOf,
  withVolumeNames,
} from '@berth/api';
import { imagesOnlyOn, inParallel, snapshotsOnlyOn, volumesOnlyOn } from '@berth/client';
import { counted } from '@berth/scenario';
import { type ApiKind, collectionPath, objectPath } from '../model/api-kind.ts';
import {
  type Consequence,
  claimConsequence,
  deletedObjects,
  dependentsOf,
  type ListedObject,
  podLosses,
  qualified,
  usersOf,
  volumeConsequence,
} from '../model/consequences.ts';
import type { Permission } from '../model/permission.ts';
import { apiRequest } from './api-request.ts';
import { jsonClient } from './json-client.ts';

export interface Deletion {
  readonly kind: ApiKind;
  readonly object: Stored<ApiObject>;
  readonly kinds: readonly ApiKind[];
  /** The user's permissions in the namespace of the object, or in the namespace that it is. */
  can(permission: Permission): boolean;
  readonly signal: AbortSignal;
}

const metadataOnly = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json';
const listsAtOnce = 6;

/** What deleting an object would do, from the objects that the user may read. */
export async function deletionConsequences(deletion: Deletion): Promise<readonly Consequence[]> {
  const { kind, signal } = deletion;
  const { name, namespace, ownerReferences = [], uid } = deletion.object.metadata;
  const object = await apiRequest<Stored<ApiObject>>(objectPath(kind, namespace, name), { signal });
  const self: ListedObject = { kind: kind.kind, metadata: object.metadata };
  const scope = kind.id === 'namespaces' ? name : namespace;
  const defined = kind.kind === 'CustomResourceDefinition' ? deletion.kinds.find(({ id }) => id === name) : undefined;
  const { objects, unchecked } = await listAll(deletion, candidateKinds(deletion, scope, defined), scope);
  const contents = kind.id === 'namespaces' ? objects : objects.filter((each) => each.kind === defined?.kind);
  const dependents = dependentsOf([uid, ...contents.map(({ metadata }) => metadata.uid)], objects);
  const deleted = [self, ...contents, ...dependents];
  const needsPods = scope !== undefined && objects.some((each) => each.kind === 'Pod');
  const pods = needsPods ? await itemsAt<Stored<Pod>>(`/api/v1/namespaces/${scope}/pods`, signal) : [];
  const deletedUids = new Set(deleted.map(({ metadata }) => metadata.uid));
  const controller = ownerReferences.find((owner) => owner.controller);
  const claims = deleted.filter((each) => each.kind === 'PersistentVolumeClaim');
  const all = [
    ...(await Promise.all(claims.map((claim) => claimData(claim, signal)))),
    ...(kind.id === 'persistentvolumes' ? [volumeConsequence(object as Stored<PersistentVolume>)] : []),
    ...(kind.id === 'nodes' ? await nodeConsequences(name, signal) : []),
    ...deletedObjects(contents, { isDataLoss: defined !== undefined }),
    ...deletedObjects(dependents, { isDataLoss: false }),
    ...podLosses(pods.filter(({ metadata }) => deletedUids.has(metadata.uid))),
    ...usersOf(self, pods),
    ...keptClaims(
      object,
      objects.filter(({ metadata }) => !deletedUids.has(metadata.uid)),
    ),
    ...(controller === undefined
      ? []
      : [{ text: `The ${controller.kind} ${controller.name} controls this object, and will probably replace it.` }]),
    ...(unchecked.length === 0
      ? []
      : [{ text: `Not checked: ${counted(unchecked.length, 'kind')} that you cannot list.`, names: unchecked }]),
  ];
  return all.toSorted((one, other) => Number(other.isDataLoss === true) - Number(one.isDataLoss === true));
}

/** Built-in cluster-scoped objects own no workloads, so the namespaces are searched only for custom resources. */
function candidateKinds(
  { kind, kinds }: Deletion,
  scope: string | undefined,
  defined: ApiKind | undefined,
): readonly ApiKind[] {
  const isCustom = kind.group.includes('.') && !/(?:k8s\.io|^berth\.dev)$/.test(kind.group);
  const isEverywhere = isCustom || defined !== undefined;
  return kinds.filter(
    ({ isNamespaced, resource, verbs }) =>
      verbs.includes('watch') &&
      resource !== 'events' &&
      (scope === undefined ? isEverywhere || !isNamespaced : isNamespaced),
  );
}

async function listAll({ can, signal }: Deletion, kinds: readonly ApiKind[], namespace: string | undefined) {
  const lists = new Map<ApiKind, readonly ListedObject[]>();
  await inParallel(
    kinds.filter(({ group, resource }) => can({ verb: 'list', group, resource })),
    listsAtOnce,
    async (kind) => {
      const request = apiRequest<ObjectList<ListedObject>>(collectionPath(kind, namespace), {
        accept: metadataOnly,
        signal,
      });
      const list = await request.catch(() => signal.throwIfAborted());
      if (list !== undefined)
        lists.set(
          kind,
          list.items.map(({ metadata }) => ({ kind: kind.kind, metadata })),
        );
    },
  );
  return {
    objects: kinds.flatMap((kind) => lists.get(kind) ?? []),
    unchecked: kinds.filter((kind) => !lists.has(kind)).map(({ resource }) => resource),
  };
}

async function itemsAt<T>(path: string, signal: AbortSignal): Promise<readonly T[]> {
  return (await apiRequest<ObjectList<T>>(path, { signal })).items;
}

async function claimData({ metadata: { name, namespace } }: ListedObject, signal: AbortSignal): Promise<Consequence> {
  const claim = await apiRequest<PersistentVolumeClaim>(
    `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`,
    { signal },
  );
  const volumeName = claim.spec?.volumeName;
  const volume =
    volumeName === undefined
      ? undefined
      : await apiRequest<PersistentVolume>(`/api/v1/persistentvolumes/${encodeURIComponent(volumeName)}`, {
          signal,
        }).catch(() => undefined);
  return claimConsequence(claim, volume);
}

/** The claims of a StatefulSet that outlive it. */
function keptClaims(object: Stored<ApiObject>, others: readonly ListedObject[]): readonly Consequence[] {
  const { spec } = object as { readonly spec?: { readonly volumeClaimTemplates?: readonly ApiObject[] } };
  const templates = object.kind === 'StatefulSet' ? (spec?.volumeClaimTemplates ?? []) : [];
  const prefixes = templates.map(({ metadata }) => `${metadata.name}-${object.metadata.name}-`);
  const names = others
    .filter(
      ({ kind, metadata }) => kind === 'PersistentVolumeClaim' && prefixes.includes(metadata.name.replace(/\d+$/, '')),
    )
    .map(({ metadata }) => metadata.name);
  return names.length === 0 ? [] : [{ text: `Keeps ${counted(names.length, 'claim')} with the data.`, names }];
}

/** As `volumesOnlyOn`, with the names of the Compose files. */
export async function shownVolumesOn(node: string, signal: AbortSignal): Promise<readonly string[]> {
  const [lines, claims] = await Promise.all([
    volumesOnlyOn(jsonClient({ signal }), node),
    itemsAt<Stored<PersistentVolumeClaim>>('/api/v1/persistentvolumeclaims', signal).catch(() => []),
  ]);
  const names = volumeNamesOf(claims);
  return lines.map((line) => withVolumeNames(line, names));
}

async function nodeConsequences(name: string, signal: AbortSignal): Promise<readonly Consequence[]> {
  const query = new URLSearchParams({ fieldSelector: `spec.nodeName=${name}` });
  const pods = await itemsAt<Stored<Pod>>(`/api/v1/pods?${query}`, signal);
  const volumes = await shownVolumesOn(name, signal);
  const snapshots = await snapshotsOnlyOn(jsonClient({ signal }), name);
  const images = await imagesOnlyOn(jsonClient({ signal }), name, { drain: false });
  const consequences = [
    {
      text: `Only this node can reach the data of ${counted(volumes.length, 'volume')}.`,
      names: volumes,
      isDataLoss: true,
    },
    {
      text: `Only this node has the data of ${counted(snapshots?.length ?? 0, 'snapshot')}.`,
      names: snapshots ?? [],
      isDataLoss: true,
    },
    {
      text: `Only this node has ${counted(images?.length ?? 0, 'image')} in use.`,
      names: images ?? [],
      isDataLoss: true,
    },
    {
      text: `Deletes ${counted(pods.length, 'pod')} without regard to disruption budgets. Drain the node first.`,
      names: pods.map(qualified),
    },
    ...podLosses(pods),
  ].filter(({ names = [] }) => names.length > 0);
  const unchecked = Object.entries({ snapshots, images }).filter(([, names]) => names === undefined);
  return [
    ...consequences,
    ...unchecked.map(([kind]) => ({ text: `Not checked: the ${kind} on this node.`, isDataLoss: true })),
  ];
}
