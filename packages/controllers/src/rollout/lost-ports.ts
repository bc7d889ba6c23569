import { type Pod, resources, type Stored } from '@berth/api';
import { targetPort } from '@berth/api/rollout';
import type { View } from '../controller.ts';
import { servicesOfPod } from '../endpoints/service-pods.ts';

/**
 * Names a port of a Service that reaches old pods but not the new one, which seems to have renamed it. A port that is
 * only removed does not count, because its Service may be pruned after the rollout. A canary needs less evidence,
 * since its steps show nothing without requests.
 */
export function lostPort(
  fresh: Stored<Pod>,
  old: readonly Stored<Pod>[],
  view: View,
  { isCanary }: { readonly isCanary: boolean },
): string | undefined {
  const targets = servicesOfPod(fresh, view).flatMap((key) => {
    const service = view.of(resources.services).get(key);
    return (service?.spec.ports ?? []).map((port) => ({ key, port, on: (pod: Pod) => targetPort(pod, port, service) }));
  });
  const reached = new Set(targets.flatMap(({ on }) => on(fresh) ?? []));
  const unreached = portsOf(fresh).filter(({ containerPort }) => !reached.has(containerPort));
  const lost = targets.find(({ key, on }) => {
    if (on(fresh) !== undefined) return false;
    const served = old.find((pod) => on(pod) !== undefined && servicesOfPod(pod, view).includes(key));
    if (served === undefined) return false;
    if (unreached.some(({ containerPort }) => containerPort === on(served))) return true;
    const hasNewPort = unreached.some(({ name }) => !portsOf(served).some((each) => each.name === name));
    return isCanary ? hasNewPort || reached.size === 0 : hasNewPort && reached.size === 0;
  });
  return lost && `the Service ${lost.key} leads to the port ${lost.port.targetPort}, which the new pods lack`;
}

function portsOf({ spec }: Pod) {
  return [...spec.containers, ...(spec.initContainers ?? [])].flatMap(({ ports = [] }) => ports);
}
