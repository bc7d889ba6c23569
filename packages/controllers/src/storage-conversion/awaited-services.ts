import { localVolumeLocation, type Pod, podClaims, resources, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { readySinceMs, worksAgain } from '@berth/api/stack';
import type { Now, View } from '../controller.ts';
import { belongsToCopy } from '../copy-objects.ts';
import { keyOf } from '../object-key.ts';
import { workloadOf } from '../order/pod-workload.ts';
import { isActive, isReady } from '../pod-state.ts';

/** A container without a health check is ready as soon as it runs, also if it exits after a few seconds. */
export const healthyForMs = 30_000;

/** The node's workloads that have a ready pod with a local volume. */
export function healthyServices(nodeName: string, view: View): readonly string[] {
  return readyVolumeUsers(nodeName, view).map((pod) => serviceOf(pod, view));
}

/** The workloads with a pod that became ready after the switch, and has stayed ready. */
export function recoveredServices(nodeName: string, switchedAt: string, view: View, now: Now): readonly string[] {
  const switchedMs = parseTime(switchedAt) ?? Number.NaN;
  return readyVolumeUsers(nodeName, view)
    .filter((pod) => {
      const sinceMs = readySinceMs(pod) ?? Number.NaN;
      return sinceMs >= switchedMs && worksAgain([pod], { sinceMs, steadyMs: healthyForMs, nowMs: now.wallMs });
    })
    .map((pod) => serviceOf(pod, view));
}

function readyVolumeUsers(nodeName: string, view: View): readonly Stored<Pod>[] {
  const isLocal = (pod: Stored<Pod>, claimName: string): boolean => {
    const claim = view.of(resources.persistentVolumeClaims).get(keyOf(pod.metadata.namespace, claimName));
    const volume = view.of(resources.persistentVolumes).get(claim?.spec?.volumeName ?? '');
    return volume !== undefined && localVolumeLocation(volume) !== undefined;
  };
  // The other pods end by themselves, so nobody can wait for their return.
  const isService = ({ spec }: Stored<Pod>): boolean => (spec.restartPolicy ?? 'Always') === 'Always';
  return view
    .of(resources.pods)
    .by('node', nodeName)
    .filter((pod) => isActive(pod) && isReady(pod) && isService(pod) && !belongsToCopy(pod, view))
    .filter((pod) => podClaims(pod).some(({ name }) => isLocal(pod, name)));
}

/** A release may replace the pods meanwhile. Each pod of a StatefulSet has its own data, and keeps its name. */
function serviceOf(pod: Stored<Pod>, view: View): string {
  const workload = workloadOf(pod, view);
  const { name } = workload === undefined || workload.kind === 'StatefulSet' ? pod.metadata : workload;
  return keyOf(pod.metadata.namespace, name);
}
