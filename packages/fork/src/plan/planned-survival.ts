import { resources } from '@berth/api';
import type { StackSurvival } from '@berth/api/health';
import { affectingNodes, stackSurvival, stacksIn } from '@berth/controllers';
import type { PlanRequest, Target } from '@berth/scenario';
import { ClusterState } from '../comparison/cluster-state.ts';
import { placementQuestions } from '../comparison/pod-replacement.ts';
import type { Fork } from '../fork/fork.ts';
import { machinesOf, zonesOf } from '../fork/machines.ts';

/** The statement of `berth stack ps`, for the machines that the plan loses together, and the stacks that they affect. */
export async function plannedSurvival(fork: Fork, { eachZone, steps }: PlanRequest): Promise<readonly StackSurvival[]> {
  const { core, state, world } = fork;
  const targets = steps.flatMap((step) =>
    step.kind === 'action' && step.action.kind === 'lose' ? step.action.target : [],
  );
  const stacks = eachZone || targets.length > 0 ? stacksIn(core.cache) : [];
  if (stacks.length === 0) return [];
  if (state.source.placement !== 'exact' || state.withheld.has(resources.persistentVolumes.resource)) {
    const notes = [
      'the outcome is not known, because you may not list all nodes, pods and volumes; see "berth stack ps"',
    ];
    return stacks.map(({ namespace, stack }) => ({ stack, namespace, losses: [], notes }));
  }
  const groups = (
    eachZone ? zonesOf(fork).map((name) => [...targets, { kind: 'zone', name } as const]) : [targets]
  ).map((together) => lostMachines(fork, together));
  const placed = await placementQuestions(fork, new ClusterState(fork)).replacements(groups.map(({ nodes }) => nodes));
  const losses = groups.map((group, at) => ({ ...group, replacements: placed[at] }));
  const servers = state.header.servers.filter(({ role }) => role === 'voter');
  const facts = { view: core.cache, servers, nowMs: world.clock.wallMs() };
  return stacks.flatMap((parts) => {
    const affecting = affectingNodes(parts, facts);
    const own = losses.filter(({ nodes }) => nodes.some((name) => affecting.includes(name)));
    return own.length === 0 ? [] : stackSurvival(parts, own, facts);
  });
}

/** A node that an earlier step adds does not exist yet, and has nothing of a stack. */
function lostMachines(fork: Fork, targets: readonly Target[]): Record<'nodes' | 'servers', readonly string[]> {
  const all = targets
    .filter(({ kind, name }) => kind !== 'node' || fork.model.nodes.has(name))
    .map((target) => machinesOf(fork, target));
  const nodes = new Set(all.flatMap((machines) => machines.nodes.map(({ name }) => name)));
  return { nodes: [...nodes], servers: all.flatMap(({ servers }) => servers) };
}
