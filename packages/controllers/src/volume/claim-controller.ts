import {
  claimFinalizer,
  namedStorageClass,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  podClaims,
  resources,
  type Stored,
} from '@berth/api';
import type { AnyObject, Controller, Now, ObjectKey, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting, withFinalizers } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { expansionWrites } from './claim-expansion.ts';
import { type Wait, waitForNode, waitForPodTermination, withWait } from './claim-wait.ts';
import { defaultClass } from './default-class.ts';
import { forProvisioner, pendingReasonOf, selectedVolume, waiting } from './pending-claim.ts';
import { boundStatus, volumeStatus, wasBound, withClaim, withVolume } from './volume-binding.ts';
import { classOf, findVolume, isReservedFor, mismatchOf } from './volume-matching.ts';

const { nodes, persistentVolumeClaims, persistentVolumes, pods, storageClasses } = resources;

/** The part that snapshots and clones of local volumes play in the life of a claim. */
export interface ClaimSources {
  /** For a claim that waits for the data of its source. Undefined for others, and once a volume can be bound. */
  fill(claim: Stored<PersistentVolumeClaim>, view: View, now: Now): Plan | undefined;
  /** For a deleted claim that a copy still reads. Undefined for others. */
  protect(claim: Stored<PersistentVolumeClaim>, view: View, now: Now): Plan | undefined;
}

/**
 * Binds claims to volumes, and protects claims that pods use from deletion. With `WaitForFirstConsumer`, a claim is
 * bound in the same transaction as its first pod (see `volume-admission.ts` in the control plane).
 */
export function claimController(sources: ClaimSources): Controller {
  return {
    name: 'persistent-volume-claim',
    watches: [
      { resource: persistentVolumeClaims.resource, keys: (claim) => [objectKey(claim)] },
      { resource: persistentVolumes.resource, keys: claimsOfVolume },
      { resource: storageClasses.resource, keys: (_class, view) => unboundClaims(view) },
      { resource: pods.resource, whileAny: [persistentVolumeClaims.resource], keys: claimsWaitingForPod },
      { resource: nodes.resource, keys: claimsOnNode },
    ],
    reconcile(view, key, now): Plan {
      const claim = view.of(persistentVolumeClaims).get(key);
      if (claim === undefined) return { writes: [] };
      const plan = isDeleting(claim) ? sources.protect(claim, view, now) : sources.fill(claim, view, now);
      return plan ?? { writes: writesFor(claim, view, now) };
    },
  };
}

function claimsOfVolume(object: AnyObject, view: View): readonly ObjectKey[] {
  const { claimRef } = (object as Stored<PersistentVolume>).spec ?? {};
  return claimRef === undefined ? unboundClaims(view) : [keyOf(claimRef.namespace, claimRef.name ?? '')];
}

function unboundClaims(view: View): readonly ObjectKey[] {
  return view
    .of(persistentVolumeClaims)
    .list()
    .filter(({ status }) => status?.phase !== 'Bound')
    .map(objectKey);
}

/** Claims with their data on the disk of a node, or in use there. */
function claimsOnNode({ metadata }: AnyObject, view: View): readonly ObjectKey[] {
  const local = view
    .of(persistentVolumes)
    .by('node', metadata.name)
    .flatMap((volume) => claimsOfVolume(volume, view));
  const used = view.of(pods).by('node', metadata.name).flatMap(claimsOfPod);
  return [...new Set([...local, ...used])];
}

function claimsOfPod(pod: Stored<Pod>): readonly ObjectKey[] {
  return podClaims(pod).map(({ name }) => keyOf(pod.metadata.namespace, name));
}

/** The pod's claims that are waiting for it to be deleted or scheduled. */
function claimsWaitingForPod(object: AnyObject, view: View): readonly ObjectKey[] {
  return claimsOfPod(object as Stored<Pod>).filter((key) => {
    const claim = view.of(persistentVolumeClaims).get(key);
    return claim !== undefined && (isDeleting(claim) || claim.status?.phase !== 'Bound');
  });
}

function writesFor(claim: Stored<PersistentVolumeClaim>, view: View, now: Now): readonly Write[] {
  const finalizers = claim.metadata.finalizers ?? [];
  const isProtected = finalizers.includes(claimFinalizer);
  if (isDeleting(claim)) {
    if (!isProtected) return [];
    const user = userOf(claim, view);
    if (user !== undefined)
      return waitWrites(
        claim,
        waitForPodTermination(user, view.of(persistentVolumes).get(claim.spec?.volumeName ?? '')),
        now,
      );
    const others = finalizers.filter((finalizer) => finalizer !== claimFinalizer);
    return [update(withFinalizers(claim, others))];
  }
  // Earlier releases created claims without the protection finalizer.
  if (!isProtected) return [update(withFinalizers(claim, [...finalizers, claimFinalizer]))];
  if (claim.spec?.volumeName === undefined) return findAndBind(claim, view, now);
  return wasBound(claim) ? syncBoundClaim(claim, view, now) : bindNamed(claim, claim.spec.volumeName, view, now);
}

/** A scheduled pod that uses the claim. An unscheduled pod does not block deletion: it waits for a new claim. */
function userOf({ metadata }: Stored<PersistentVolumeClaim>, view: View): Stored<Pod> | undefined {
  return view
    .of(pods)
    .by('claim', keyOf(metadata.namespace, metadata.name))
    .find(({ spec }) => (spec.nodeName ?? '') !== '');
}

function findAndBind(claim: Stored<PersistentVolumeClaim>, view: View, now: Now): readonly Write[] {
  const storageClass = view.of(storageClasses).get(classOf(claim));
  const isDelayed = storageClass?.volumeBindingMode === 'WaitForFirstConsumer';
  // Until its first pod is scheduled, such a claim is bound only to a volume that is reserved for it.
  const found = findVolume(claim, view.of(persistentVolumes).list(), () => !isDelayed);
  if (found !== undefined) return binding(claim, found, now);
  const fallbackClass = namedStorageClass(claim) === undefined ? defaultClass(view) : undefined;
  if (fallbackClass !== undefined)
    return [update({ ...claim, spec: { ...claim.spec, storageClassName: fallbackClass.metadata.name } })];
  const creation = selectedVolume(claim, storageClass, view);
  if (creation !== undefined) return [creation];
  const annotated = storageClass === undefined ? undefined : forProvisioner(claim, storageClass, userOf(claim, view));
  return [
    ...(annotated === undefined ? [] : [update(annotated)]),
    ...waiting(claim, pendingReasonOf(claim, storageClass), now),
  ];
}

/** Binds a claim that names its volume in `spec.volumeName`. */
function bindNamed(claim: Stored<PersistentVolumeClaim>, volumeName: string, view: View, now: Now): readonly Write[] {
  const volume = view.of(persistentVolumes).get(volumeName);
  const fail = (reason: string, message: string) => waiting(claim, { type: 'Warning', reason, message }, now);
  if (volume === undefined) return fail('FailedBinding', `volume "${volumeName}" not found`);
  if (volume.spec?.claimRef !== undefined && !isReservedFor(volume, claim))
    return fail('FailedBinding', `volume "${volumeName}" already bound to a different claim.`);
  const mismatch = mismatchOf(volume, claim);
  return mismatch === undefined
    ? binding(claim, volume, now)
    : fail('VolumeMismatch', `Cannot bind to requested volume "${volumeName}": ${mismatch}`);
}

/** Updates the volume first. If the plan is interrupted, the volume's `claimRef` lets the binding resume. */
function binding(
  claim: Stored<PersistentVolumeClaim>,
  volume: Stored<PersistentVolume>,
  { wallMs }: Now,
): readonly Write[] {
  const taken = withClaim(volume, claim);
  const { resource } = persistentVolumes;
  return [
    ...(taken === volume ? [] : [{ kind: 'update', resource, object: taken } as const]),
    ...statusWrites(persistentVolumes, taken, volumeStatus(volume, 'Bound', wallMs)),
    update(withVolume(claim, volume)),
    ...statusWrites(persistentVolumeClaims, claim, boundStatus(claim, volume)),
  ];
}

/** A binding is permanent. If the volume disappears, the claim becomes `Lost` and is not bound again. */
function syncBoundClaim(claim: Stored<PersistentVolumeClaim>, view: View, now: Now): readonly Write[] {
  const volume = view.of(persistentVolumes).get(claim.spec?.volumeName ?? '');
  if (volume === undefined)
    return lost(claim, 'ClaimLost', 'Bound claim has lost its PersistentVolume. Data on the volume is lost!');
  if (volume.spec?.claimRef === undefined) return binding(claim, volume, now);
  if (!isReservedFor(volume, claim))
    return lost(claim, 'ClaimMisbound', 'Two claims are bound to the same volume, this one is bound incorrectly');
  if (claim.status?.phase !== 'Bound') return statusWrites(persistentVolumeClaims, claim, boundStatus(claim, volume));
  const growing = expansionWrites(claim, volume);
  return growing.length > 0 ? growing : waitWrites(claim, waitForNode(claim, volume, view), now);
}

export function waitWrites(claim: Stored<PersistentVolumeClaim>, wait: Wait | undefined, now: Now): readonly Write[] {
  return statusWrites(persistentVolumeClaims, claim, withWait(claim, wait, now));
}

function lost(claim: Stored<PersistentVolumeClaim>, reason: string, message: string): readonly Write[] {
  const event = { about: claim, type: 'Warning', reason, message } as const;
  return statusWrites(persistentVolumeClaims, claim, { ...claim.status, phase: 'Lost' }).map((write) => ({
    ...write,
    event,
  }));
}

function update(object: Stored<PersistentVolumeClaim>): Write {
  return { kind: 'update', resource: persistentVolumeClaims.resource, object };
}
