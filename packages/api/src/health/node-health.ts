import { isNodeReady, type Node, readyCondition, zoneOfNode } from '../core/v1/node.ts';
import { type HealthProblem, healthProblem } from './health-problem.ts';

/** The reasons of the conditions in which an agent reports its own work. */
export const agentWorkReasons = { healthy: 'NoAgentWorkFailing', failing: 'AgentWorkFailing' } as const;

export function nodeProblems(nodes: readonly Node[]): readonly HealthProblem[] {
  const zones = [...Map.groupBy(nodes, zoneOfNode)].filter(([zone]) => zone !== '');
  return [...zones.flatMap(([zone, members]) => zoneProblems(zone, members)), ...nodes.flatMap(ownProblems)];
}

function zoneProblems(zone: string, nodes: readonly Node[]): readonly HealthProblem[] {
  if (nodes.some(isNodeReady)) return [];
  const since = nodes.flatMap((node) => readyCondition(node)?.lastTransitionTime ?? []).toSorted();
  return [
    healthProblem('ZoneDown', { kind: 'Zone', name: zone }, `0 of ${nodes.length} nodes are ready`, since.at(-1)),
  ];
}

const diskAction =
  'Free or add disk space on the node, because its services fail when they cannot write. "berth volume list" shows the size of each volume.';

function ownProblems(node: Node): readonly HealthProblem[] {
  const subject = { kind: 'Node', name: node.metadata.name ?? '' };
  const ready = readyCondition(node);
  // As with the node problem detector, every other condition is a problem while it is True.
  const conditions = (node.status?.conditions ?? [])
    .filter(({ status, type }) => type !== 'Ready' && status === 'True')
    .map(({ lastTransitionTime, message, reason, type }) => ({
      ...healthProblem(
        type === 'NetworkUnavailable' ? 'NodeNetworkUnavailable' : 'NodeCondition',
        subject,
        `${type}: ${message ?? reason ?? 'no details'}`,
        lastTransitionTime,
      ),
      ...(type !== 'NetworkUnavailable' && { source: type }),
      ...(type === 'DiskPressure' && { action: diskAction }),
    }));
  if (ready === undefined) {
    const message = 'the node is not ready: its agent has never reported';
    return [healthProblem('NodeNotReady', subject, message, node.metadata.creationTimestamp), ...conditions];
  }
  if (ready.status === 'True') return conditions;
  const message = `the node is not ready: ${ready.message ?? ready.reason ?? ready.status}`;
  return [healthProblem('NodeNotReady', subject, message, ready.lastTransitionTime), ...conditions];
}
