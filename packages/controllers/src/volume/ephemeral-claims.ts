import { type PersistentVolumeClaim, type Pod, podClaims, resources, type Stored } from '@berth/api';
import type { Controller, NewObject, Plan } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, controllerReference, isDeleting } from '../ownership.ts';
import { isFinished } from '../pod-state.ts';

const { persistentVolumeClaims, pods } = resources;

/** Creates the claims of generic ephemeral volumes. Each claim is owned by its pod and deleted with it. */
export const ephemeralClaimController: Controller = {
  name: 'ephemeral-volume',
  watches: [
    { resource: pods.resource, keys: (pod) => (hasEphemeralVolumes(pod as Stored<Pod>) ? [objectKey(pod)] : []) },
    {
      resource: persistentVolumeClaims.resource,
      keys(claim) {
        const owner = controllerOf(claim);
        return owner?.kind === 'Pod' ? [keyOf(claim.metadata.namespace, owner.name)] : [];
      },
    },
  ],
  reconcile(view, key): Plan {
    const pod = view.of(pods).get(key);
    if (pod === undefined || isDeleting(pod) || isFinished(pod)) return { writes: [] };
    const { namespace } = pod.metadata;
    const missing = podClaims(pod).filter(
      ({ isEphemeral, name }) =>
        isEphemeral && view.of(persistentVolumeClaims).get(keyOf(namespace, name)) === undefined,
    );
    const { resource } = persistentVolumeClaims;
    return {
      writes: missing.map(({ name, volume }) => ({ kind: 'create', resource, object: claimFor(pod, name, volume) })),
    };
  },
  rejected(view, key, _now, { message }): Plan {
    const pod = view.of(pods).get(key);
    if (pod === undefined) return { writes: [] };
    const text = `ephemeral volume controller could not create a claim: ${message}`;
    return { writes: [{ kind: 'event', about: pod, type: 'Warning', reason: 'FailedBinding', message: text }] };
  },
};

function hasEphemeralVolumes({ spec }: Stored<Pod>): boolean {
  return spec.volumes?.some(({ ephemeral }) => ephemeral !== undefined) === true;
}

function claimFor(pod: Stored<Pod>, name: string, volume: string): NewObject & PersistentVolumeClaim {
  const template = pod.spec.volumes?.find((each) => each.name === volume)?.ephemeral?.volumeClaimTemplate;
  const { annotations, labels } = template?.metadata ?? {};
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name,
      ...(pod.metadata.namespace === undefined ? {} : { namespace: pod.metadata.namespace }),
      ...(annotations === undefined ? {} : { annotations }),
      ...(labels === undefined ? {} : { labels }),
      ownerReferences: [controllerReference(pod)],
    },
    spec: template?.spec ?? {},
  };
}
