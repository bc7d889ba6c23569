import type { Diagnosis } from '../ranking/diagnosis.ts';

/** The message of Kubernetes' FailedScheduling event: how many nodes were rejected for each reason. */
export function failureMessage({ nodes, reasons }: Diagnosis): string {
  if (nodes === 0) return 'no nodes available to schedule pods';
  return `0/${nodes} nodes are available: ${listed(reasons)}.`;
}

/** The part about preemption. */
export function preemptionMessage(nodes: number, reasons: ReadonlyMap<string, number>): string {
  return `preemption: 0/${nodes} nodes are available: ${listed(reasons)}.`;
}

function listed(reasons: ReadonlyMap<string, number>): string {
  return [...reasons]
    .map(([reason, count]) => `${count} ${reason}`)
    .sort()
    .join(', ');
}
