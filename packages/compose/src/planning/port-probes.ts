import { healthCheckCondition, podCondition } from '@berth/api/stack';
import type { LiveService } from '../cluster/stack-view.ts';
import { hasSameTemplate } from '../cluster/stack-view.ts';
import { appliedTemplate } from '../convert/cluster-facts.ts';
import { withoutPortProbes } from '../convert/routed-workloads.ts';
import { type Workload, withContainers } from '../convert/workloads.ts';

/**
 * Adding or removing a host name alone replaces no pod, and does not release an aborted revision. The probe of its port
 * follows with the next update, unless it keeps a pod from becoming ready.
 */
export function withDeployedPortProbes(wanted: Workload, { allPods, workload: live }: LiveService): Workload {
  if (allPods.some((pod) => podCondition(pod, healthCheckCondition)?.message !== undefined)) return wanted;
  if (live.kind !== 'CronJob' && live.status?.conditions?.some(({ reason }) => reason === 'NeverReady')) return wanted;
  const deployed = appliedTemplate(live)?.spec?.containers ?? [];
  const probed = withContainers(wanted, (container) => {
    const before = deployed.find(({ name }) => name === container.name)?.startupProbe;
    if (before?.tcpSocket === undefined) return container;
    return { ...container, startupProbe: { ...(container.startupProbe ?? before), tcpSocket: before.tcpSocket } };
  });
  return [probed, withoutPortProbes(wanted)].find((each) => hasSameTemplate(each, live)) ?? wanted;
}
