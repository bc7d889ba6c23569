import { type PodTemplateSpec, podTemplateHash, type ReplicaSet, resources, type Stored, sameValue } from '@berth/api';
import { type RevisionMarks, withMarks } from '@berth/api/rollout';
import type { EventDraft, NewObject, Write } from '../controller.ts';
import { highestRevision, templateHashLabel } from '../deployment-revision.ts';
import { keyOf } from '../object-key.ts';
import { controllerReference } from '../ownership.ts';
import { replicaLimits } from '../replica-health.ts';
import { currentAnnotations, desiredReplicas, withSizes } from './deployment-annotations.ts';
import {
  type ClaimedDeploymentState,
  currentRevision,
  type DeploymentRollout,
  type DeploymentState,
  specReplicasOf,
  specSize,
} from './deployment-state.ts';
import { statusWrites } from './deployment-status.ts';
import type { Sizing } from './rolling-update.ts';

const { replicaSets } = resources;

/** Creates the ReplicaSet of a template at its first size. If another one has its name, the collision is counted instead. */
export function creationWrites(
  state: DeploymentRollout,
  template: PodTemplateSpec,
  replicas: number,
  marks: Partial<RevisionMarks>,
): readonly Write[] {
  const { deployment, revisions, view } = state;
  const { status } = deployment;
  const hash = podTemplateHash(template, status?.collisionCount);
  const name = `${deployment.metadata.name}-${hash}`;
  if (view.of(replicaSets).get(keyOf(deployment.metadata.namespace, name)) !== undefined)
    return statusWrites(state, { ...status, collisionCount: (status?.collisionCount ?? 0) + 1 });
  const { spec, metadata } = template;
  const labels = { ...metadata?.labels, [templateHashLabel]: hash };
  const { selector } = deployment.spec;
  const { minReadySeconds } = replicaLimits(deployment);
  const number = highestRevision(revisions) + 1n;
  const annotations = withSizes(deployment, currentAnnotations({}, deployment.metadata, number));
  const object: NewObject & Pick<ReplicaSet, 'spec'> = {
    apiVersion: 'apps/v1',
    kind: 'ReplicaSet',
    metadata: {
      name,
      namespace: deployment.metadata.namespace ?? '',
      labels,
      annotations,
      ownerReferences: [controllerReference(deployment)],
    },
    spec: {
      replicas,
      ...(minReadySeconds === 0 && deployment.spec.minReadySeconds === undefined ? {} : { minReadySeconds }),
      selector: { ...selector, matchLabels: { ...selector.matchLabels, [templateHashLabel]: hash } },
      template: { metadata: { ...metadata, labels }, ...(spec === undefined ? {} : { spec }) },
    },
  };
  const scaled = replicas > 0 ? { event: scalingEvent(state, name, 0, replicas) } : {};
  return [{ kind: 'create', resource: replicaSets.resource, object: withMarks(object, marks), ...scaled }];
}

/** Brings the ReplicaSets to the sizes that were calculated for the target, and the current one to its revision. */
export function updateWrites(state: ClaimedDeploymentState, sizing: Sizing): readonly Write[] {
  const sizes = new Map([[state.target.current?.metadata.name ?? '', sizing.current], ...sizing.old]);
  const writes = state.old.flatMap((replicaSet) => {
    const size = sizes.get(replicaSet.metadata.name);
    return size === undefined ? [] : update(state, replicaSet, resized(state, replicaSet, size));
  });
  const { current, deployment } = state;
  if (current === undefined) return writes;
  const annotations = currentAnnotations(current.metadata.annotations, deployment.metadata, currentRevision(state));
  // With automatic rollback this includes the monitoring period, during which the old replicas are kept.
  const { minReadySeconds } = replicaLimits(deployment);
  const spec =
    (current.spec.minReadySeconds ?? 0) === minReadySeconds ? current.spec : { ...current.spec, minReadySeconds };
  const revised = { ...current, metadata: { ...current.metadata, annotations }, spec };
  const size = sizes.get(current.metadata.name) ?? specSize(current);
  return [...update(state, current, resized(state, revised, size)), ...writes];
}

function resized(state: DeploymentState, replicaSet: Stored<ReplicaSet>, replicas: number): Stored<ReplicaSet> {
  // As in Kubernetes, the annotations record the last scaling, not the present bounds.
  const isSame = specSize(replicaSet) === replicas && desiredReplicas(replicaSet) === specReplicasOf(state.deployment);
  if (isSame) return replicaSet;
  return {
    ...replicaSet,
    metadata: { ...replicaSet.metadata, annotations: withSizes(state.deployment, replicaSet.metadata.annotations) },
    spec: { ...replicaSet.spec, replicas },
  };
}

export function update(
  state: DeploymentState,
  before: Stored<ReplicaSet>,
  object: Stored<ReplicaSet>,
): readonly Write[] {
  if (sameValue(before, object)) return [];
  const from = specSize(before);
  const to = specSize(object);
  const scaled = from === to ? {} : { event: scalingEvent(state, before.metadata.name, from, to) };
  return [{ kind: 'update', resource: replicaSets.resource, object, ...scaled }];
}

function scalingEvent({ deployment }: DeploymentState, name: string, from: number, to: number): EventDraft {
  return {
    about: deployment,
    type: 'Normal',
    reason: 'ScalingReplicaSet',
    message: `Scaled ${to > from ? 'up' : 'down'} replica set ${name} from ${from} to ${to}`,
  };
}
