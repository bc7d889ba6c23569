import type { EndpointPort, Pod, Service } from '@berth/api';
import { hasFixedTargets, targetPort } from '@berth/api/rollout';

/**
 * Returns the function that gives the ports at which a pod serves the Service. A named port that the pod does not have
 * is left out. Pods with the same ports get the same array.
 */
export function podPorts(service: Service): (pod: Pod) => readonly EndpointPort[] {
  const { ports = [] } = service.spec;
  const isFixed = hasFixedTargets(service);
  const known = new Map<string, readonly EndpointPort[]>();
  return (pod) => {
    const key = isFixed ? '' : ports.map((port) => targetPort(pod, port, service)).join();
    const own =
      known.get(key) ??
      ports.flatMap((port) => {
        const [{ name, protocol = 'TCP', appProtocol }, target] = [port, targetPort(pod, port, service)];
        if (target === undefined) return [];
        const served = name ? { name, port: target, protocol } : { port: target, protocol };
        return appProtocol === undefined ? served : { ...served, appProtocol };
      });
    known.set(key, own);
    return own;
  };
}
