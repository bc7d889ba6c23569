import { deepEqual, isSealed, resources } from '@berth/api';
import { isPinClaim } from '@berth/api/backup';
import {
  type ClaimProtection,
  convertedFromAnnotation,
  isLeftUnprotected,
  pendingConversion,
  protectedAnnotations,
  protectionLabel,
  protectionName,
  protectionOf,
  stackLabel,
} from '@berth/api/stack';
import type { AnyObject, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import { type Claim, type ClaimedVolume, claimedVolume, isReady, laterUsersOf, usersOf } from './claimed-volume.ts';

const { configMaps, namespaces, persistentVolumeClaims } = resources;
/** The duration of a first copy is not known, and it sends all data. */
const firstCopyMs = 900_000;

/** Gives a claim the standby annotations that the protection of its stack asks for, and removes them when that ends. */
export function protectionWrites(claim: Claim, view: View): readonly Write[] {
  if (isDeleting(claim)) return [];
  const annotations = protectedAnnotations(claim, claimProtection(claim, view));
  if (deepEqual(annotations, claim.metadata.annotations ?? {})) return [];
  const object = { ...claim, metadata: { ...claim.metadata, annotations } };
  return [{ kind: 'update', resource: persistentVolumeClaims.resource, object }];
}

function claimProtection(claim: Claim, view: View): ClaimProtection | undefined {
  const { namespace = '' } = claim.metadata;
  const own = claimedVolume(claim, view);
  // The failover of a pin would start its service on a node that lacks its host directories.
  if (own === undefined || isPinClaim(claim) || isLeftUnprotected(claim)) return undefined;
  // The data is still in the directory from which this claim is being converted.
  if (claim.metadata.annotations?.[convertedFromAnnotation] === pendingConversion) return undefined;
  if (isSealed(view.of(namespaces).get(namespace))) return undefined;
  const { nodeName } = own.location;
  for (const stack of stacksOf(claim, view)) {
    const protection = protectionOf(view.of(configMaps).get(keyOf(namespace, protectionName(stack))));
    if (protection === undefined) continue;
    const standby = standbyOf(own, view);
    const hasReflinks = view.hasReflinks?.(nodeName);
    return { ...protection, stack, nodeName, hasReflinks, standby, ageMinMs: ageMinMs(namespace, standby, view) };
  }
  return undefined;
}

function standbyOf({ copies: { standby }, location }: ClaimedVolume, view: View): ClaimProtection['standby'] {
  if (standby === undefined) return undefined;
  const areReady = [location, standby].every(({ nodeName }) => isReady(nodeName, view));
  return { nodeName: standby.nodeName, isFailing: standby.lastError !== undefined || !areReady };
}

/** The copies of a namespace take turns on their node, so the slowest one decides. A fault excuses no delay. */
function ageMinMs(namespace: string, own: ClaimProtection['standby'], view: View): number {
  if (own === undefined || own.isFailing) return 0;
  const ages = view
    .of(persistentVolumeClaims)
    .list(namespace)
    .flatMap((claim) => claimedVolume(claim, view)?.copies.standby ?? [])
    .filter((standby) => standby.nodeName === own.nodeName)
    .map(({ complete }) => (complete ? 2 * complete.durationMs : firstCopyMs));
  return Math.max(...ages);
}

/** The stack that owns the claim, and those that mount it as an external volume. */
function stacksOf(claim: Claim, view: View): readonly string[] {
  const users = hasProtectedStack(claim, view)
    ? [...usersOf([{ claim }], view), ...laterUsersOf([{ claim }], view)]
    : [];
  const [owner = [], ...others] = [claim, ...users].map(({ metadata }) => metadata.labels?.[stackLabel] ?? []);
  return [owner, others.flat().toSorted()].flat();
}

/** Whether any stack of the claim's namespace is protected. */
export function hasProtectedStack({ metadata }: Claim, view: View): boolean {
  return view
    .of(configMaps)
    .list(metadata.namespace)
    .some((each) => protectionOf(each) !== undefined);
}

/** The claims that a change of this ConfigMap can affect. */
export function protectedClaimKeys({ metadata }: AnyObject, view: View): readonly string[] {
  if (metadata.labels?.[protectionLabel] === undefined) return [];
  return view.of(persistentVolumeClaims).list(metadata.namespace).map(objectKey);
}
