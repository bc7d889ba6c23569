import { ageColumn, type Column, nameColumn, none, orNone, textColumn, wide } from '../../kind/table-column.ts';
import type { Pod } from './pod.ts';
import { podSummary, restartsText } from './pod-summary.ts';

export const podColumns: readonly Column<Pod>[] = [
  nameColumn,
  textColumn('Ready', 'Ready containers out of all containers.', (pod) => {
    const { ready, total } = podSummary(pod);
    return `${ready}/${total}`;
  }),
  textColumn('Status', 'A summary of the state of the pod.', (pod) => podSummary(pod).status),
  textColumn('Restarts', 'The number of container restarts and the time of the last one.', (pod, nowMs) =>
    restartsText(podSummary(pod), nowMs),
  ),
  ageColumn,
  wide(textColumn('IP', 'Address of the pod.', ({ status }) => orNone(status?.podIPs?.[0]?.ip))),
  wide(textColumn('Node', 'Node of the pod.', ({ spec }) => orNone(spec.nodeName))),
  wide(
    textColumn('Nominated Node', 'The node on which pods are being preempted for this pod.', ({ status }) =>
      orNone(status?.nominatedNodeName),
    ),
  ),
  wide(textColumn('Readiness Gates', 'Satisfied readiness gates out of all gates.', gatesText)),
];

function gatesText({ spec, status }: Pod): string {
  const gates = spec.readinessGates ?? [];
  if (gates.length === 0) return none;
  const good = gates.filter(({ conditionType }) =>
    status?.conditions?.some(({ type, status: value }) => type === conditionType && value === 'True'),
  );
  return `${good.length}/${gates.length}`;
}
