import type { Pod, PodTemplateSpec, StatefulSet, Stored, Volume } from '@berth/api';
import type { NewObject, View, Write } from '../controller.ts';
import { revisionLabel } from '../revision-history.ts';
import { creationOf, deletionOf, newPod } from '../rollout/pod-writes.ts';
import { claimName, missingClaims, ordinalAfter } from './stateful-claims.ts';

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

/** The pod with this ordinal, without its name. */
export function statefulPod(
  statefulSet: Stored<StatefulSet>,
  ordinal: number,
  revision: string,
  template: PodTemplateSpec,
): NewObject {
  const name = podName(statefulSet, ordinal);
  const volumes = podVolumes(statefulSet, ordinal, template);
  const { serviceName: subdomain } = statefulSet.spec;
  const added = {
    hostname: name,
    ...(subdomain !== undefined && { subdomain }),
    ...(volumes.length > 0 && { volumes }),
  };
  return newPod(
    statefulSet,
    { ...template, spec: { containers: [], ...template.spec, ...added } },
    {
      [revisionLabel]: revision,
      'statefulset.kubernetes.io/pod-name': name,
      'apps.kubernetes.io/pod-index': String(ordinal),
    },
  );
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
  const pod = statefulPod(statefulSet, ordinal, revision, template);
  const message = `create Pod ${name} in StatefulSet ${statefulSet.metadata.name} successful`;
  const creation = creationOf({ ...pod, metadata: { name, ...pod.metadata } }, statefulSet, message);
  return [...missingClaims(statefulSet, name, template, view), creation];
}

export function podDeletion(set: Stored<StatefulSet>, pod: Stored<Pod>): Write {
  return deletionOf(pod, set, `delete Pod ${pod.metadata.name} in StatefulSet ${set.metadata.name} successful`);
}
