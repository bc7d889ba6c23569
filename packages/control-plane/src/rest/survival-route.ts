import { ApiError, resources, splitAddress } from '@berth/api';
import { type StackSurvivalList, survivalPath } from '@berth/api/health';
import { affectingNodes, stackSurvival, stacksIn } from '@berth/controllers';
import { type Query, queryText } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import type { ControlPlaneMonitor } from '../health/control-plane-monitor.ts';
import { downServers } from '../health/down-servers.ts';
import { stateOf } from '../http/request-state.ts';
import type { PlacementQuestions } from '../scheduling/placement-questions.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import { shareHolderOf } from './request-shares.ts';
import { Visibility } from './visibility.ts';

/** Further nodes and stacks of one request are not judged, which a note says. */
const survivalNodesMax = 20;
const survivalStacksMax = 20;
/** With more pods and nodes, the scheduler is not asked, and an outcome that depends on it is `Unknown`. */
const survivalObjectsMax = 5_000;

interface SurvivalPorts {
  readonly questions: Pick<PlacementQuestions, 'replacements'>;
  readonly monitor: Pick<ControlPlaneMonitor, 'check'>;
  readonly isSimulated: boolean;
}

/** What happens to the stacks of a namespace if one machine is lost. */
export function survivalRoute(app: FastifyInstance, server: HandlerDependencies, ports: SurvivalPorts): void {
  app.get<{ Params: { namespace: string } }>(survivalPath(':namespace'), async (request) => {
    const { namespace } = request.params;
    const { requester } = stateOf(request);
    const claims = resources.persistentVolumeClaims.resource;
    if (!requester || !(await new Visibility(server, requester, 'list').scopeOf(claims, { namespace })))
      throw new ApiError(
        'Forbidden',
        `the survival of stacks needs the permission to list ${claims} in the namespace ${namespace}`,
      );
    using _share = server.shares.takeExplanation(shareHolderOf(request));
    return await survivalIn(server, ports, namespace, queryText(request.query as Query, 'stack'));
  });
}

async function survivalIn(
  { cache, store, world }: HandlerDependencies,
  { isSimulated, monitor, questions }: SurvivalPorts,
  namespace: string,
  name: string | undefined,
): Promise<StackSurvivalList> {
  const down = await downServers(store, monitor);
  const servers = store
    .status()
    .members.filter(({ role }) => role === 'voter')
    .map((member) => ({
      name: member.name,
      host: splitAddress(member.apiAddress).host,
      isDown: down.includes(member.name),
    }));
  const facts = { view: cache, servers, nowMs: world.clock.wallMs() };
  const stacks = stacksIn(cache, namespace)
    .filter(({ stack }) => name === undefined || stack === name)
    .map((parts, index) => ({ parts, nodes: index < survivalStacksMax ? affectingNodes(parts, facts) : undefined }));
  const judged = [...new Set(stacks.flatMap(({ nodes = [] }) => nodes))].slice(0, survivalNodesMax).sort();
  const size = cache.of(resources.pods).list().length + cache.of(resources.nodes).list().length;
  const isAsked = judged.length > 0 && size <= survivalObjectsMax;
  const placed = isAsked ? await questions.replacements(judged.map((node) => [node])) : [];
  const items = stacks.map(({ nodes, parts }) => {
    const losses = judged.flatMap((node, at) =>
      nodes?.includes(node) ? { nodes: [node], replacements: placed[at] } : [],
    );
    const survival = stackSurvival(parts, losses, facts);
    const notes = [
      ...survival.notes,
      ...(losses.length === nodes?.length ? [] : ['the loss of other servers is not judged; use "berth plan --lose"']),
      ...(isSimulated ? ['this cluster is simulated, and makes no standby copies or backups'] : []),
    ];
    return { ...survival, notes };
  });
  return { items };
}
