import {
  labelSelectorTerms,
  matchesLabels,
  type ObjectMeta,
  type OwnerReference,
  type PersistentVolumeClaim,
  type Pod,
  type PodTemplateSpec,
  resources,
  type StatefulSet,
  type Stored,
  sameValue,
} from '@berth/api';
import type { NewObject, View, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { controllerReference, isDeleting, withOwners } from '../ownership.ts';

const { persistentVolumeClaims } = resources;

type NewClaim = NewObject & Pick<PersistentVolumeClaim, 'spec'>;

/** The name of a pod's claim for a template. It stays the same when the pod is created again. */
export function claimName({ metadata }: { readonly metadata: ObjectMeta }, pod: string): string {
  return `${metadata.name}-${pod}`;
}

/** Creates the claims of a pod that do not exist. */
export function missingClaims(
  statefulSet: Stored<StatefulSet>,
  pod: string,
  template: PodTemplateSpec,
  view: View,
): readonly Write[] {
  const { namespace = '' } = statefulSet.metadata;
  return (statefulSet.spec.volumeClaimTemplates ?? [])
    .filter((claim) => view.of(persistentVolumeClaims).get(keyOf(namespace, claimName(claim, pod))) === undefined)
    .map((claim) => {
      const object = newClaim(claim, pod, statefulSet, template);
      return { kind: 'create', resource: persistentVolumeClaims.resource, object };
    });
}

function newClaim(
  claim: PersistentVolumeClaim,
  pod: string,
  statefulSet: Stored<StatefulSet>,
  template: PodTemplateSpec,
): NewClaim {
  const { metadata, spec } = claim;
  const { labels = {} } = template.metadata ?? {};
  const goesWithSet = statefulSet.spec.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete';
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name: claimName(claim, pod),
      namespace: statefulSet.metadata.namespace ?? '',
      ...(goesWithSet ? { ownerReferences: [controllerReference(statefulSet)] } : {}),
      labels: metadata.labels === undefined ? labels : { ...labels, ...metadata.labels },
      ...(metadata.annotations === undefined ? {} : { annotations: metadata.annotations }),
    },
    ...(spec === undefined ? {} : { spec }),
  };
}

/** The number after `PREFIX-` in a name; undefined for other names. */
export function ordinalAfter(prefix: string, name: string): number | undefined {
  const rest = name.startsWith(`${prefix}-`) ? name.slice(prefix.length + 1) : '';
  return /^(?:0|[1-9][0-9]*)$/.test(rest) ? Number(rest) : undefined;
}

/** What the retention policy needs to know of an ordinal. */
export interface ClaimUse {
  readonly pod: Stored<Pod> | undefined;
  /** The set has been scaled to fewer replicas. */
  readonly isSurplus: boolean;
}

/**
 * Makes the owners of all claims of a set follow its retention policy, also of those without a pod. The garbage collector deletes a claim with its
 * owner: the StatefulSet, or the pod that is removed by a scale-down.
 */
export function retentionWrites(
  statefulSet: Stored<StatefulSet>,
  useOf: (ordinal: number) => ClaimUse,
  view: View,
): readonly Write[] {
  const { metadata, spec } = statefulSet;
  const prefixes = (spec.volumeClaimTemplates ?? []).map((template) => claimName(template, metadata.name));
  if (prefixes.length === 0) return [];
  return view
    .of(persistentVolumeClaims)
    .list(metadata.namespace)
    .flatMap((claim) => {
      const [ordinal] = prefixes.flatMap((prefix) => ordinalAfter(prefix, claim.metadata.name) ?? []);
      if (ordinal === undefined || isDeleting(claim)) return [];
      return ownerWrites(statefulSet, claim, `${metadata.name}-${ordinal}`, useOf(ordinal));
    });
}

function ownerWrites(
  statefulSet: Stored<StatefulSet>,
  claim: Stored<PersistentVolumeClaim>,
  podName: string,
  { isSurplus, pod }: ClaimUse,
): readonly Write[] {
  const { persistentVolumeClaimRetentionPolicy: policy, selector } = statefulSet.spec;
  const owners = claim.metadata.ownerReferences ?? [];
  const isPod = ({ kind, name }: OwnerReference): boolean => kind === 'Pod' && name === podName;
  const others = owners.filter((owner) => owner.uid !== statefulSet.metadata.uid && !isPod(owner));
  const goesWithPod = isSurplus && policy?.whenScaled === 'Delete';
  // The scale-down has removed its pod, and the claim is about to follow.
  if (goesWithPod && pod === undefined && owners.some(isPod)) return [];
  // A name alone proves nothing: two sets can produce the same one, and users create claims in advance.
  const isOfSet =
    pod !== undefined ||
    others.length < owners.length ||
    matchesLabels(labelSelectorTerms(selector), claim.metadata.labels);
  const mayOwn = isOfSet && !others.some(({ controller }) => controller === true);
  const owner = (goesWithPod ? pod : undefined) ?? (policy?.whenDeleted === 'Delete' ? statefulSet : undefined);
  const wanted = owner !== undefined && mayOwn ? [...others, controllerReference(owner)] : others;
  if (wanted.length === owners.length && wanted.every((one) => owners.some((other) => sameValue(one, other))))
    return [];
  const message = `update Claim ${claim.metadata.name} in StatefulSet ${statefulSet.metadata.name} successful`;
  const event = { about: statefulSet, type: 'Normal', reason: 'SuccessfulUpdate', message } as const;
  const object = withOwners(claim, wanted);
  return [{ kind: 'update', resource: persistentVolumeClaims.resource, object, ...(goesWithPod ? {} : { event }) }];
}
