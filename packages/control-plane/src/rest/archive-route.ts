import { ApiError, resources } from '@berth/api';
import { archivePath, type StackArchive } from '@berth/api/archive';
import { type Query, queryText } from '@berth/registry';
import type { FastifyInstance } from 'fastify';
import { reportedParts } from '../archive/archive-facts.ts';
import { stateOf } from '../http/request-state.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import { Visibility } from './visibility.ts';

/** How far back the data of a stack can go. Forks have no agents that report. */
export function archiveRoute(
  app: FastifyInstance,
  server: HandlerDependencies,
  reports: Pick<NodeReports, 'get'> | undefined,
): void {
  app.get<{ Params: { namespace: string } }>(archivePath(':namespace'), async (request): Promise<StackArchive> => {
    const { namespace } = request.params;
    const { requester } = stateOf(request);
    const claims = resources.persistentVolumeClaims.resource;
    if (!requester || !(await new Visibility(server, requester, 'list').scopeOf(claims, { namespace })))
      throw new ApiError(
        'Forbidden',
        `the earlier data of stacks needs the permission to list ${claims} in the namespace ${namespace}`,
      );
    return { parts: reportedParts(server.cache, reports, namespace, queryText(request.query as Query, 'stack')) };
  });
}
