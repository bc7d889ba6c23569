import {
  type ApiObject,
  type PersistentVolume,
  type ReplicaSet,
  resources,
  type StatefulSet,
  type Stored,
} from '@berth/api';
import type { ObjectChange } from '@berth/registry';
import { userFinalizer } from '../scenario/manifests.ts';
import { claimKeyOf } from './placement.ts';
import { appOf, isDeleting, isFinished, type StoredState } from './stored-state.ts';
import type { Fail } from './violation.ts';

const { persistentVolumeClaims, persistentVolumes, replicaSets, statefulSets } = resources;

/** Invariant 7: nothing is deleted that is still needed. */
export class DeletionChecks {
  readonly #state: StoredState;
  readonly #fail: Fail;
  /** The objects that each terminating object has to wait for, by UID. */
  readonly #awaited = new Map<string, readonly Stored<ApiObject>[]>();
  /** The names of the StatefulSets that ever had a policy that deletes claims. */
  readonly #deletingSets = new Set<string>();
  /** The UIDs of the objects that existed when a workload was deleted without its dependents, by the workload's UID. */
  readonly #toOrphan = new Map<string, Set<string>>();
  /** The last state of each StatefulSet that was deleted and not created again. */
  readonly deletedSets: Map<string, Stored<StatefulSet>> = new Map();

  constructor(state: StoredState, fail: Fail) {
    this.#state = state;
    this.#fail = fail;
  }

  /** While the user deletes everything, owners and finalizers no longer protect anything. */
  check({ after, before, key, resource }: ObjectChange, { isTearingDown }: { readonly isTearingDown: boolean }): void {
    if (resource === statefulSets.resource) {
      const set = (after ?? before) as unknown as Stored<StatefulSet>;
      if (after === undefined) this.deletedSets.set(key, set);
      else this.deletedSets.delete(key);
      if (Object.values(set.spec.persistentVolumeClaimRetentionPolicy ?? {}).includes('Delete'))
        this.#deletingSets.add(set.metadata.name);
    }
    if (before === undefined) return;
    const { namespace = '', uid } = before.metadata;
    // As in Kubernetes, a dependent that a lagging controller creates after this moment may be collected.
    if (after?.metadata.finalizers?.includes('orphan') && !this.#toOrphan.has(uid))
      this.#toOrphan.set(uid, new Set(this.#state.objectsIn(namespace).map(({ metadata }) => metadata.uid)));
    if (!isDeleting(before) && (after === undefined || isDeleting(after))) {
      this.#awaited.set(uid, this.#dependenciesOf(resource, key, after ?? before));
      if (!isTearingDown) this.#checkOwner(resource, key, before);
    }
    if (after !== undefined) return;
    const earlier = isTearingDown ? undefined : this.#toOrphan.get(uid);
    const dependents = earlier
      ? this.#state.objectsIn(namespace).filter(({ metadata }) => earlier.has(metadata.uid))
      : [];
    const owned = dependents.find(
      (object) => !isDeleting(object) && object.metadata.ownerReferences?.some((owner) => owner.uid === uid),
    );
    if (owned !== undefined) this.#fail(7, `${resource} ${key} was removed before ${owned.metadata.name} was orphaned`);
    if (!isTearingDown && before.metadata.finalizers?.includes(userFinalizer))
      this.#fail(7, `${resource} ${key} was removed in spite of its finalizer`);
    const awaited = new Set(this.#awaited.get(uid)?.map(({ metadata }) => metadata.uid));
    if (awaited.size === 0) return;
    const left = this.#dependenciesOf(resource, key, before).find(({ metadata }) => awaited.has(metadata.uid));
    if (left !== undefined) this.#fail(7, `${resource} ${key} was removed before ${left.kind} ${left.metadata.name}`);
  }

  /** The objects that must go before this one. */
  #dependenciesOf(resource: string, key: string, object: Stored<ApiObject>): readonly Stored<ApiObject>[] {
    const state = this.#state;
    const { finalizers, namespace = '', uid } = object.metadata;
    if (resource === persistentVolumeClaims.resource)
      return state.pods.filter((pod) => claimKeyOf(pod) === key && pod.spec.nodeName !== undefined && !isFinished(pod));
    if (resource === persistentVolumes.resource) {
      const claimUid = (object as unknown as PersistentVolume).spec?.claimRef?.uid;
      const isBound = ({ metadata, spec }: Stored<ApiObject> & { spec?: { volumeName?: string } }): boolean =>
        metadata.uid === claimUid && spec?.volumeName === key;
      return state.of(persistentVolumeClaims).list().filter(isBound);
    }
    if (resource === resources.namespaces.resource) return state.objectsIn(key);
    if (!finalizers?.includes('foregroundDeletion')) return [];
    return state
      .objectsIn(namespace)
      .filter(({ metadata }) =>
        metadata.ownerReferences?.some((owner) => owner.uid === uid && owner.blockOwnerDeletion),
      );
  }

  #checkOwner(resource: string, key: string, object: Stored<ApiObject>): void {
    const { namespace = '', ownerReferences } = object.metadata;
    const owner = ownerReferences?.find(({ controller }) => controller);
    const isClaim = resource === persistentVolumeClaims.resource;
    if (isClaim && appOf(object) !== '' && !this.#deletingSets.has(appOf(object)))
      this.#fail(7, `claim ${key} was deleted, although its StatefulSet has always retained its claims`);
    if (owner === undefined) return;
    if (isClaim) {
      const set = this.deletedSets.get(`${namespace}/${owner.name}`);
      const policy = set?.spec.persistentVolumeClaimRetentionPolicy?.whenDeleted;
      const wasObserved = set?.status?.observedGeneration === set?.metadata.generation;
      if (set?.metadata.uid === owner.uid && policy === 'Retain' && wasObserved)
        this.#fail(7, `claim ${key} was deleted with its StatefulSet, whose policy was Retain`);
    }
    // Owners delete their pods and their old revisions, but neither claims nor ReplicaSets that have replicas.
    const isNeeded =
      isClaim || (resource === replicaSets.resource && (object as unknown as ReplicaSet).spec.replicas !== 0);
    if (
      isNeeded &&
      this.#state.objectsIn(namespace).some((other) => other.metadata.uid === owner.uid && !isDeleting(other))
    )
      this.#fail(7, `${resource} ${key} was deleted, although its owner ${owner.name} exists`);
  }
}
