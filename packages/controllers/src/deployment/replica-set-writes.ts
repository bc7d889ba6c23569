import {
  podTemplateHash,
  type ReplicaSet,
  type RevisionMarks,
  resources,
  type Stored,
  sameValue,
  withMarks,
} from '@berth/api';
import type { EventDraft, NewObject, View, Write } from '../controller.ts';
import { highestRevision, templateHashLabel } from '../deployment-revision.ts';
import { keyOf } from '../object-key.ts';
import { controllerReference } from '../ownership.ts';
import { currentAnnotations, desiredReplicas, withSizes } from './deployment-annotations.ts';
import {
  type ClaimedDeploymentState,
  type DeploymentState,
  readySeconds,
  specReplicasOf,
  specSize,
  targetOf,
} from './deployment-state.ts';
import { statusWrites } from './deployment-status.ts';
import type { Sizing } from './rolling-update.ts';
import { rolloutBounds } from './rollout-bounds.ts';

const { replicaSets } = resources;

/** One above all old ReplicaSets, so that a rollback makes an old one the newest again. */
export function nextRevision({ old }: DeploymentState): bigint {
  return highestRevision(old) + 1n;
}

/** The name of the current ReplicaSet, and the label that keeps its pods apart from those of its siblings. */
export function currentHash({ deployment }: DeploymentState): string {
  return podTemplateHash(deployment.spec.template, deployment.status?.collisionCount);
}

/** The name derived from the hash is used by a ReplicaSet with a different owner or a different template. */
export function nameIsTaken(state: DeploymentState, view: View): boolean {
  const { namespace, name } = state.deployment.metadata;
  return view.of(replicaSets).get(keyOf(namespace, `${name}-${currentHash(state)}`)) !== undefined;
}

/** Creates the current ReplicaSet of `state` at its first size, or counts a collision in the Deployment of `own`. */
export function creationWrites(
  own: DeploymentState,
  state: DeploymentState,
  replicas: number,
  marks: Partial<RevisionMarks>,
  view: View,
): readonly Write[] {
  const { deployment } = state;
  const { status } = deployment;
  if (nameIsTaken(state, view))
    return statusWrites(own, { ...status, collisionCount: (status?.collisionCount ?? 0) + 1 });
  const hash = currentHash(state);
  const { spec, metadata } = deployment.spec.template;
  const labels = { ...metadata?.labels, [templateHashLabel]: hash };
  const { selector } = deployment.spec;
  const minReadySeconds = readySeconds(deployment);
  const name = `${deployment.metadata.name}-${hash}`;
  const annotations = sizeAnnotations(state, currentAnnotations({}, deployment.metadata, nextRevision(state)));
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

/** Brings the ReplicaSets to the sizes that were calculated for `targetOf(state)`, and the current one to its revision. */
export function updateWrites(state: ClaimedDeploymentState, sizing: Sizing): readonly Write[] {
  const sizes = new Map(sizing.old).set(targetOf(state).current?.metadata.name ?? '', sizing.current);
  const writes = state.old.flatMap((replicaSet) => {
    const size = sizes.get(replicaSet.metadata.name);
    return size === undefined ? [] : update(state, replicaSet, resized(state, replicaSet, size));
  });
  const { current, deployment } = state;
  if (current === undefined) return writes;
  const revised: Stored<ReplicaSet> = {
    ...current,
    metadata: {
      ...current.metadata,
      annotations: currentAnnotations(current.metadata.annotations, deployment.metadata, nextRevision(state)),
    },
    spec: withMinReady(current.spec, readySeconds(deployment)),
  };
  return [
    ...update(state, current, resized(state, revised, sizes.get(current.metadata.name) ?? specSize(current))),
    ...writes,
  ];
}

function withMinReady(spec: ReplicaSet['spec'], minReadySeconds: number): ReplicaSet['spec'] {
  return (spec.minReadySeconds ?? 0) === minReadySeconds ? spec : { ...spec, minReadySeconds };
}

function resized(state: DeploymentState, replicaSet: Stored<ReplicaSet>, replicas: number): Stored<ReplicaSet> {
  // As in Kubernetes, the annotations record the last scaling, not the present bounds.
  const isSame = specSize(replicaSet) === replicas && desiredReplicas(replicaSet) === specReplicasOf(state.deployment);
  if (isSame) return replicaSet;
  return {
    ...replicaSet,
    metadata: { ...replicaSet.metadata, annotations: sizeAnnotations(state, replicaSet.metadata.annotations) },
    spec: { ...replicaSet.spec, replicas },
  };
}

function sizeAnnotations(
  { deployment }: DeploymentState,
  annotations: ReplicaSet['metadata']['annotations'],
): Readonly<Record<string, string>> {
  const wanted = specReplicasOf(deployment);
  return withSizes(annotations, wanted, wanted + rolloutBounds(deployment).maxSurge);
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
