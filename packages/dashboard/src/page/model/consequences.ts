import {
  type ApiObject,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type Stored,
  volumeLabelOf,
} from '@berth/api';
import { isUnmanaged } from '@berth/client';
import { counted } from '@berth/scenario';

/** One effect of a destructive action. */
export interface Consequence {
  readonly text: string;
  readonly names?: readonly string[];
  /** The action then needs the object's name typed. */
  readonly isDataLoss?: boolean;
}

export interface ListedObject {
  readonly kind: string;
  readonly metadata: Stored<ApiObject>['metadata'];
}

/** The objects that the garbage collector deletes after `uids`: those that have no other owner, and so on. */
export function dependentsOf(uids: readonly string[], objects: readonly ListedObject[]): readonly ListedObject[] {
  const deleted = new Set(uids);
  const dependents: ListedObject[] = [];
  for (;;) {
    const next = objects.filter(
      ({ metadata: { ownerReferences: owners = [], uid } }) =>
        !deleted.has(uid) && owners.length > 0 && owners.every((owner) => deleted.has(owner.uid)),
    );
    if (next.length === 0) return dependents;
    for (const each of next) {
      deleted.add(each.metadata.uid);
      dependents.push(each);
    }
  }
}

/** One entry for each kind. */
export function deletedObjects(
  objects: readonly ListedObject[],
  { isDataLoss }: { readonly isDataLoss: boolean },
): readonly Consequence[] {
  const isSpread = new Set(objects.map(({ metadata }) => metadata.namespace)).size > 1;
  return [...Map.groupBy(objects, ({ kind }) => kind)].map(([kind, same]) => ({
    text: `Deletes ${counted(same.length, `${kind} object`)}.`,
    names: same.map((each) => (isSpread ? qualified(each) : each.metadata.name)),
    isDataLoss,
  }));
}

/** What happens to a claim's data. `volume` is undefined if the user may not read it. */
export function claimConsequence(claim: PersistentVolumeClaim, volume: PersistentVolume | undefined): Consequence {
  const { metadata, spec, status } = claim;
  const label = volumeLabelOf(claim);
  const title = label === metadata.name ? `claim ${label}` : `volume ${label}`;
  if (spec?.volumeName === undefined) return { text: `The ${title} has no storage yet, so it holds no data.` };
  const data = `data of the ${title} (${status?.capacity?.['storage'] ?? 'unknown size'})`;
  if (volume === undefined)
    return {
      text: `Expect the ${data} to be deleted. You cannot read its volume, so the reclaim policy is unknown.`,
      isDataLoss: true,
    };
  const policy = volume.spec?.persistentVolumeReclaimPolicy ?? 'Retain';
  return policy === 'Retain'
    ? { text: `The ${data} is kept in the volume ${spec.volumeName}, because its reclaim policy is Retain.` }
    : { text: `Deletes the ${data}, because the reclaim policy of its volume is ${policy}.`, isDataLoss: true };
}

export function volumeConsequence({ spec, status }: PersistentVolume): Consequence {
  const { name, namespace } = spec?.claimRef ?? {};
  const wait = status?.phase === 'Bound' ? ` The deletion waits until the claim ${namespace}/${name} is deleted.` : '';
  return spec?.persistentVolumeReclaimPolicy === 'Delete'
    ? { text: `Deletes the volume's data, because its reclaim policy is Delete.${wait}`, isDataLoss: true }
    : {
        text: `The data stays in its storage, but no claim can reach it without this volume.${wait}`,
        isDataLoss: true,
      };
}

/** What is lost with the pods themselves. */
export function podLosses(pods: readonly Stored<Pod>[]): readonly Consequence[] {
  const withVolumes = (field: 'emptyDir' | 'ephemeral'): readonly string[] =>
    pods.flatMap((pod) =>
      (pod.spec.volumes ?? [])
        .filter((volume) => volume[field] !== undefined)
        .map(({ name }) => `${qualified(pod)} (${name})`),
    );
  const [directories, ephemeral] = [withVolumes('emptyDir'), withVolumes('ephemeral')];
  const unmanaged = pods.filter(isUnmanaged).map(qualified);
  return [
    {
      text: `Deletes the data in ${counted(directories.length, 'emptyDir volume')}.`,
      names: directories,
      isDataLoss: true,
    },
    {
      text: `Deletes the data in ${counted(ephemeral.length, 'ephemeral volume')}.`,
      names: ephemeral,
      isDataLoss: true,
    },
    { text: `No controller will recreate ${counted(unmanaged.length, 'pod')}.`, names: unmanaged },
  ].filter(({ names }) => names.length > 0);
}

const referenceFields: Readonly<Record<string, readonly string[]>> = {
  ConfigMap: ['configMap', 'configMapRef', 'configMapKeyRef'],
  Secret: ['secret', 'secretRef', 'secretKeyRef', 'imagePullSecrets'],
  PersistentVolumeClaim: ['persistentVolumeClaim'],
};

/** The pods that refer to a ConfigMap, Secret or claim. */
export function usersOf({ kind, metadata }: ListedObject, pods: readonly Stored<Pod>[]): readonly Consequence[] {
  const fields = referenceFields[kind] ?? [];
  const isNamed = (reference: Readonly<Record<string, unknown>>): boolean =>
    ['name', 'secretName', 'claimName'].some((key) => reference[key] === metadata.name);
  const refers = (value: unknown): boolean =>
    typeof value === 'object' &&
    value !== null &&
    Object.entries(value).some(([key, inner]) => (fields.includes(key) ? [inner].flat().some(isNamed) : refers(inner)));
  const names = fields.length === 0 ? [] : pods.filter(({ spec }) => refers(spec)).map((pod) => pod.metadata.name);
  const effect =
    kind === 'PersistentVolumeClaim'
      ? 'The deletion waits until they are gone.'
      : 'Containers that require it cannot start again.';
  return names.length === 0 ? [] : [{ text: `Used by ${counted(names.length, 'pod')}. ${effect}`, names }];
}

export function qualified({ metadata: { name, namespace } }: Pick<ListedObject, 'metadata'>): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}
