import { healthCheckCondition, podCondition } from '@berth/api/stack';
import {
  appliedTemplate,
  routedPortsOf,
  templateOf,
  type Workload,
  withContainers,
  withoutPortProbes,
  withRoutedPorts,
} from '@berth/compose';
import type { LiveService } from '../cluster/stack-view.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';

/**
 * Adding or removing a host name alone replaces no pod, and does not release an aborted revision. The probe of its port
 * follows with the next update, unless it keeps a pod from becoming ready.
 */
export function withDeployedPortProbes(wanted: Workload, service: LiveService): Workload {
  if (isUnready(service)) return wanted;
  const { workload: live } = service;
  const deployed = appliedTemplate(live)?.spec?.containers ?? [];
  const probed = withContainers(wanted, (container) => {
    const before = deployed.find(({ name }) => name === container.name)?.startupProbe;
    if (before?.tcpSocket === undefined) return container;
    return { ...container, startupProbe: { ...(container.startupProbe ?? before), tcpSocket: before.tcpSocket } };
  });
  return [probed, withoutPortProbes(wanted)].find((each) => hasSameTemplate(each, live)) ?? wanted;
}

/**
 * The same rule for the ports of containers with a health check. `adapted` has the deployed ports, so that the other
 * comparisons of its template ignore them.
 */
export function withUpdatedPorts(adapted: Workload, wanted: Workload, live: LiveService | undefined): Workload {
  const mayBeHeld = live !== undefined && routedPortsOf(templateOf(adapted)) !== undefined && isUnready(live);
  const isKept = hasSameTemplate(adapted, live?.workload) && !mayBeHeld;
  return isKept ? adapted : withRoutedPorts(adapted, routedPortsOf(templateOf(wanted)));
}

function isUnready({ allPods, workload }: LiveService): boolean {
  if (allPods.some((pod) => podCondition(pod, healthCheckCondition)?.message !== undefined)) return true;
  return (
    workload.kind !== 'CronJob' && (workload.status?.conditions ?? []).some(({ reason }) => reason === 'NeverReady')
  );
}
