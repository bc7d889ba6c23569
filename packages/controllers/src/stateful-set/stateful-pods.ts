import { type Pod, type PodTemplateSpec, resources, type StatefulSet, type Stored, type Volume } from '@berth/api';
import type { NewObject, View, Write } from '../controller.ts';
import { objectKey } from '../object-key.ts';
import { controllerReference } from '../ownership.ts';
import { revisionLabel } from '../revision-history.ts';
import { claimName, missingClaims, ordinalAfter } from './stateful-claims.ts';

const { pods } = resources;

function podName({ metadata }: Stored<StatefulSet>, ordinal: number): string {
  return `${metadata.name}-${ordinal}`;
}

/** The ordinal in the pod's name. Undefined if the name does not follow the StatefulSet's pattern. */
export function ordinalOf({ metadata: { name } }: Stored<StatefulSet>, pod: Stored<Pod>): number | undefined {
  return ordinalAfter(name, pod.metadata.name);
}

export function podVolumes(
  statefulSet: Stored<StatefulSet>,
  ordinal: number,
  template: PodTemplateSpec,
): readonly Volume[] {
  const claimed = (statefulSet.spec.volumeClaimTemplates ?? []).map((claim) => ({
    name: claim.metadata.name ?? '',
    persistentVolumeClaim: { claimName: claimName(claim, podName(statefulSet, ordinal)) },
  }));
  // A claim takes the place of a volume of the same name.
  const own = (template.spec?.volumes ?? []).filter((volume) => !claimed.some((claim) => claim.name === volume.name));
  return [...own, ...claimed];
}

/** Creates the pod's missing claims, then the pod. */
export function podCreation(
  statefulSet: Stored<StatefulSet>,
  ordinal: number,
  revision: string,
  template: PodTemplateSpec,
  view: View,
): readonly Write[] {
  const name = podName(statefulSet, ordinal);
  const namespace = statefulSet.metadata.namespace ?? '';
  const { annotations, finalizers, labels } = template.metadata ?? {};
  const volumes = podVolumes(statefulSet, ordinal, template);
  const pod: NewObject & { readonly spec: unknown } = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      generateName: `${statefulSet.metadata.name}-`,
      namespace,
      labels: {
        ...labels,
        [revisionLabel]: revision,
        'statefulset.kubernetes.io/pod-name': name,
        'apps.kubernetes.io/pod-index': String(ordinal),
      },
      ...(annotations === undefined ? {} : { annotations }),
      ...(finalizers === undefined ? {} : { finalizers }),
      ownerReferences: [controllerReference(statefulSet)],
    },
    spec: {
      ...template.spec,
      hostname: name,
      ...(statefulSet.spec.serviceName === undefined ? {} : { subdomain: statefulSet.spec.serviceName }),
      ...(volumes.length === 0 ? {} : { volumes }),
    },
  };
  const message = `create Pod ${name} in StatefulSet ${statefulSet.metadata.name} successful`;
  return [
    ...missingClaims(statefulSet, name, template, view),
    {
      kind: 'create',
      resource: pods.resource,
      object: pod,
      event: { about: statefulSet, type: 'Normal', reason: 'SuccessfulCreate', message },
    },
  ];
}

export function podDeletion(statefulSet: Stored<StatefulSet>, pod: Stored<Pod>): Write {
  const { name, uid } = pod.metadata;
  const message = `delete Pod ${name} in StatefulSet ${statefulSet.metadata.name} successful`;
  const event = { about: statefulSet, type: 'Normal', reason: 'SuccessfulDelete', message } as const;
  return { kind: 'delete', resource: pods.resource, key: objectKey(pod), uid, event };
}
