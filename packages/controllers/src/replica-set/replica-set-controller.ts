import {
  labelSelectorTerms,
  matchesLabels,
  type Pod,
  type PodTemplateSpec,
  type ReplicaSet,
  resources,
  type Stored,
} from '@berth/api';
import { domainStepOf } from '@berth/api/rollout';
import { claimDependents } from '../claim.ts';
import { withCompletions } from '../completed-containers.ts';
import type { AnyObject, Controller, NewObject, ObjectKey, Plan, View, Write } from '../controller.ts';
import { desiredReplicas } from '../deployment/deployment-annotations.ts';
import { exitedPodsOf } from '../endpoints/service-pods.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, controllerReference, isDeleting } from '../ownership.ts';
import { isReady } from '../pod-state.ts';
import type { NodeLossSettings } from '../settings.ts';
import { begunDomains, type DomainOf, inDomain, upgradeDomains, waitsForEarlierDomain } from '../upgrade-domains.ts';
import { rankForDeletion } from './deletion-rank.ts';
import { type CountedPod, countPods, type PodCounts } from './pod-counts.ts';
import { rejectionBackoffMs } from './rejection-backoff.ts';
import { markReplacement, unreplaced } from './replacement.ts';
import { type ReplicaOwner, replicaSetOwner } from './replica-owner.ts';
import { remainingConditions, replicaSetStatus, statusWrites, withFailure } from './replica-set-status.ts';

/** Creations or deletions in one plan; the rest follows in the next. */
const burst = 500;

/** Maintains `spec.replicas` active pods of a template. */
export function replicaSetController(settings: NodeLossSettings, owner: ReplicaOwner = replicaSetOwner): Controller {
  const countsOf = (
    view: View,
    replicaSet: Stored<ReplicaSet>,
    pods: readonly Stored<Pod>[],
    now: Parameters<Controller['reconcile']>[2],
  ): PodCounts => countPods(replicaSet, pods, view, now, settings);
  return {
    name: owner.name,
    sharesThrottle: true,
    watches: [
      { resource: owner.resource, keys: (object) => [objectKey(object)] },
      { resource: 'pods', whileAny: [owner.resource], keys: (pod, view) => ownersOfPod(owner, pod, view) },
      {
        resource: 'services',
        whileAny: [owner.resource],
        keys: (service, view) => exitedPodsOf(service, view).flatMap((pod) => ownersOfPod(owner, pod, view)),
      },
    ],
    reconcile(view, key, now): Plan {
      const replicaSet = owner.get(view, key);
      if (replicaSet === undefined) return { writes: [] };
      const claims = claimDependents(view, replicaSet, resources.pods, replicaSet.spec.selector);
      const counts = countsOf(view, replicaSet, claims.owned, now);
      const missing = (replicaSet.spec.replicas ?? 1) - counts.counted.length;
      const backoffMs = missing > 0 ? rejectionBackoffMs(claims.owned, missing, now) : 0;
      const scaling =
        isDeleting(replicaSet) || backoffMs > 0
          ? []
          : scalingWrites(replicaSet, counts, scaleDownDomains(replicaSet, view), view);
      const recheckInMs = [counts.changesInMs ?? 0, backoffMs].filter((ms) => ms > 0);
      const status = replicaSetStatus(replicaSet, counts, remainingConditions(replicaSet, scaling.length === 0));
      return {
        writes: [...claims.writes, ...scaling, ...statusWrites(owner, replicaSet, status)],
        ...(recheckInMs.length === 0 ? {} : { requeueAfterMs: Math.min(...recheckInMs) }),
      };
    },
    rejected(view, key, now, rejection): Plan {
      const replicaSet = owner.get(view, key);
      const { write } = rejection;
      if (replicaSet === undefined || (write.kind !== 'create' && write.kind !== 'delete')) return { writes: [] };
      const counts = countsOf(view, replicaSet, view.of(resources.pods).ownedBy(replicaSet.metadata.uid), now);
      const status = replicaSetStatus(replicaSet, counts, withFailure(replicaSet, rejection, now));
      const verb = write.kind === 'create' ? 'creating' : 'deleting';
      return {
        writes: [
          ...statusWrites(owner, replicaSet, status),
          {
            kind: 'event',
            about: replicaSet,
            type: 'Warning',
            reason: write.kind === 'create' ? 'FailedCreate' : 'FailedDelete',
            message: `Error ${verb}: ${rejection.message}`,
          },
        ],
      };
    },
  };
}

/** The owner that controls a pod, or all owners that could adopt it. */
function ownersOfPod(owner: ReplicaOwner, pod: AnyObject, view: View): readonly ObjectKey[] {
  const { namespace } = pod.metadata;
  const controller = controllerOf(pod);
  if (controller !== undefined) return controller.kind === owner.kind ? [keyOf(namespace, controller.name)] : [];
  return owner
    .list(view, namespace)
    .filter(({ spec }) => matchesLabels(labelSelectorTerms(spec.selector), pod.metadata.labels))
    .map(objectKey);
}

/** The upgrade domains, if this ReplicaSet is being replaced in a Deployment that is updated one domain at a time. */
function scaleDownDomains(replicaSet: Stored<ReplicaSet>, view: View): DomainOf | undefined {
  const owner = controllerOf(replicaSet);
  const isReplaced = (replicaSet.spec.replicas ?? 1) < (desiredReplicas(replicaSet) ?? 0);
  if (!isReplaced || owner?.kind !== 'Deployment') return undefined;
  const deployment = view.of(resources.deployments).get(keyOf(replicaSet.metadata.namespace, owner.name));
  if (deployment === undefined) return undefined;
  const steps = view.of(resources.replicaSets).ownedBy(owner.uid).map(domainStepOf);
  return upgradeDomains(deployment, view, steps.flatMap(begunDomains));
}

function podTemplate(replicaSet: Stored<ReplicaSet>): PodTemplateSpec {
  // Without its Deployment, nothing would end the step.
  return inDomain(replicaSet.spec.template ?? {}, controllerOf(replicaSet) && domainStepOf(replicaSet));
}

function scalingWrites(
  replicaSet: Stored<ReplicaSet>,
  counts: PodCounts,
  domainOf: DomainOf | undefined,
  view: View,
): readonly Write[] {
  const wanted = replicaSet.spec.replicas ?? 1;
  const missing = wanted - counts.counted.length;
  if (missing > 0) {
    const active = counts.counted.map(({ pod }) => pod);
    const originals = unreplaced(counts.lost, active);
    return Array.from({ length: Math.min(missing, burst) }, (_, at) => creation(replicaSet, originals[at], view));
  }
  const lost = counts.lost.map((pod) => ({ pod, ready: isReady(pod), available: false, disconnected: true }));
  const surplus = firstToDelete(counts.counted, -missing, domainOf);
  const surplusLost = firstToDelete(lost, lost.length - wanted);
  const template = podTemplate(replicaSet);
  const misplaced = missing < 0 ? [] : counts.counted.filter(({ pod }) => waitsForEarlierDomain(pod, template));
  return [...surplus, ...surplusLost, ...misplaced].slice(0, burst).map(({ pod }) => deletion(replicaSet, pod));
}

/** The first `count` pods in deletion order. */
function firstToDelete(pods: readonly CountedPod[], count: number, domainOf?: DomainOf): readonly CountedPod[] {
  return count <= 0 ? [] : rankForDeletion(pods, domainOf).slice(0, count);
}

function creation(replicaSet: Stored<ReplicaSet>, original: string | undefined, view: View): Write {
  const template = podTemplate(replicaSet);
  const owner = view
    .of(resources.deployments)
    .get(keyOf(replicaSet.metadata.namespace, controllerOf(replicaSet)?.name ?? ''));
  const { labels, annotations, finalizers } = template.metadata ?? {};
  const pod: NewObject & { readonly spec: unknown } = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: markReplacement(
      {
        generateName: `${replicaSet.metadata.name}-`,
        namespace: replicaSet.metadata.namespace ?? '',
        ...(labels === undefined ? {} : { labels }),
        ...(annotations === undefined ? {} : { annotations }),
        ...(finalizers === undefined ? {} : { finalizers }),
        ownerReferences: [controllerReference(replicaSet)],
      },
      original,
    ),
    spec: template.spec,
  };
  return {
    kind: 'create',
    resource: 'pods',
    object: withCompletions(pod, owner),
    event: { about: replicaSet, type: 'Normal', reason: 'SuccessfulCreate', message: 'Created pod: {name}' },
  };
}

/**
 * The deletion is conditional on the version that was ranked, so a pod that has just become ready is not deleted by
 * mistake.
 */
function deletion(replicaSet: Stored<ReplicaSet>, { metadata }: Stored<Pod>): Write {
  return {
    kind: 'delete',
    resource: 'pods',
    key: keyOf(metadata.namespace, metadata.name),
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    event: {
      about: replicaSet,
      type: 'Normal',
      reason: 'SuccessfulDelete',
      message: `Deleted pod: ${metadata.name}`,
    },
  };
}
