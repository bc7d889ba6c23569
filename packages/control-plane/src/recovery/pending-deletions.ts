import {
  type ApiObject,
  type Job,
  type OwnerReference,
  type PersistentVolume,
  type PersistentVolumeClaim,
  resources,
  type StatefulSet,
} from '@berth/api';
import { parseStorageKey } from '@berth/registry';
import { type KeyValue, prefixRange } from '@berth/store';
import { parsed } from '../cluster/stored-settings.ts';
import type { StateChanges } from './state-changes.ts';

type Reference = { readonly name?: string; readonly uid?: string };

/** Finds what a state would delete without a further request. In doubt, an object counts as deleted. */
export class PendingDeletions {
  /** The objects of all kinds, by name. */
  readonly #values: ReadonlyMap<string | undefined, readonly KeyValue[]>;
  readonly #sets: readonly StatefulSet[];
  /** The names of the namespaces and CustomResourceDefinitions, whose deletion includes other objects. */
  readonly #containers: ReadonlyMap<string | undefined, Reference>;

  constructor(state: StateChanges) {
    this.#values = Map.groupBy(state.valuesIn(prefixRange('/')), ({ key }) => parseStorageKey(key)?.name);
    this.#sets = state.list(resources.statefulSets);
    const containers = [...state.list(resources.namespaces), ...state.list(resources.customResourceDefinitions)];
    this.#containers = new Map(containers.map(({ metadata }) => [metadata.name, metadata]));
  }

  /** Also true if the object is gone. A reference without a UID names no object yet. */
  includes(reference: Reference | undefined, dependents: readonly string[] = []): boolean {
    if (!reference?.uid || dependents.includes(reference.uid)) return false;
    const found = this.#find(reference);
    if (found === undefined) return true;
    const { deletionTimestamp, namespace, ownerReferences = [] } = found.object.metadata;
    const path = [...dependents, reference.uid];
    // A pod can be evicted or replaced at any time.
    const isLeaving = (owner: OwnerReference): boolean => owner.kind === 'Pod' || this.includes(owner, path);
    return (
      deletionTimestamp !== undefined ||
      (found.object as Partial<Job>).spec?.ttlSecondsAfterFinished !== undefined ||
      this.includes(this.#containers.get(namespace), path) ||
      (found.resource.includes('.') && this.includes(this.#containers.get(found.resource), path)) ||
      (ownerReferences.length > 0 && ownerReferences.every(isLeaving))
    );
  }

  /** False for the volume of an ephemeral claim. */
  includesVolume({ metadata, spec: { claimRef = {} } = {} }: PersistentVolume): boolean {
    const claim = this.#find(claimRef)?.object;
    if (claim !== undefined && isEphemeral(claim)) return false;
    return (
      this.includes(metadata) ||
      this.includes(claimRef) ||
      (claim !== undefined && this.#sets.some((set) => this.#removes(set, claim)))
    );
  }

  /** The controller may not have changed the owners of the claim yet. */
  #removes({ metadata, spec }: StatefulSet, { metadata: { name = '', namespace } }: ApiObject): boolean {
    const [, prefix, ordinal] = /^(.*)-(\d+)$/.exec(name) ?? [];
    const isOwn = spec.volumeClaimTemplates?.some((each) => `${each.metadata.name}-${metadata.name}` === prefix);
    if (!isOwn || namespace !== metadata.namespace) return false;
    const { whenDeleted, whenScaled } = spec.persistentVolumeClaimRetentionPolicy ?? {};
    const index = Number(ordinal) - (spec.ordinals?.start ?? 0);
    return (
      (whenScaled === 'Delete' && (index < 0 || index >= (spec.replicas ?? 1))) ||
      (whenDeleted === 'Delete' && this.includes(metadata))
    );
  }

  #find({ name = '', uid = '-' }: Reference): { readonly object: ApiObject; readonly resource: string } | undefined {
    for (const kv of this.#values.get(name) ?? []) {
      const { resource = '' } = parseStorageKey(kv.key) ?? {};
      // Secrets may be encrypted.
      if (resource === resources.secrets.resource || !Buffer.from(kv.value).includes(uid)) continue;
      const object = parsed<ApiObject>(kv);
      if (object.metadata.uid === uid) return { object, resource };
    }
    return undefined;
  }
}

/** An ephemeral claim is named POD-VOLUME. During a scale-down, a pod also owns its claim TEMPLATE-POD. */
function isEphemeral({ metadata: { name = '', ownerReferences = [] } }: PersistentVolumeClaim): boolean {
  return ownerReferences.some(
    (owner) => owner.kind === 'Pod' && name.startsWith(`${owner.name}-`) && !name.endsWith(`-${owner.name}`),
  );
}
