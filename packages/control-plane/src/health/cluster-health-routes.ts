import { type ApiObject, fileSystemSection, type Kind, resources, type Stored, volumeFileSystemOf } from '@berth/api';
import {
  type ControlPlaneHealth,
  clusterHealth,
  type HealthResponse,
  healthKinds,
  type ListObjects,
} from '@berth/api/health';
import type { RouteTraffic } from '@berth/api/ingress';
import type { RouteFailures } from '@berth/api/requests';
import { type ObjectCache, type Query, queryText, type Requester } from '@berth/registry';
import type { Clock } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { Authorize } from '../authz/access.ts';
import { stateOf } from '../http/request-state.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { ControlPlaneMonitor } from './control-plane-monitor.ts';

export interface ClusterHealthRoutesOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'revision'>;
  readonly monitor: Pick<ControlPlaneMonitor, 'check'>;
  readonly traffic: () => readonly RouteTraffic[];
  readonly failures?: () => readonly RouteFailures[];
  /** Forks have no agents that report. */
  readonly reports?: Pick<NodeReports, 'get'> | undefined;
  readonly authorize: Authorize;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly clusterId: string;
  readonly serverName: string;
}

/** `GET /berth/v1/health[?namespace=NAME]`: the health model, evaluated over the objects that the user may list. It works without a leader. */
export function clusterHealthRoutes(app: FastifyInstance, options: ClusterHealthRoutesOptions): void {
  const { authorize, cache, clock, clusterId, monitor, serverName } = options;
  app.get('/berth/v1/health', async (request): Promise<HealthResponse> => {
    const { requester } = stateOf(request);
    if (requester === undefined) throw new Error('the health route was reached without authentication');
    const namespace = queryText(request.query as Query, 'namespace');
    const [{ hidden, list }, controlPlane, { allowed: seesServers }] = await Promise.all([
      authorizedObjects(options, requester, namespace),
      monitor.check(),
      authorize(requester, { verb: 'get', path: '/berth/v1/servers' }),
    ]);
    const visible = seesServers ? controlPlane : withoutDetails(controlPlane);
    const failures = await visibleFailures(options, requester, namespace);
    const health = clusterHealth(list, visible, clock.wallMs(), options.traffic(), failures, (kind) =>
      cache.of(kind).list(),
    );
    const nodes = health.nodes.map((node) => {
      const volumeFileSystem = volumeFileSystemOf(options.reports?.get(fileSystemSection, node.name)?.report);
      return volumeFileSystem === undefined ? node : { ...node, volumeFileSystem };
    });
    return { clusterId, servedBy: serverName, revision: cache.revision, hidden, ...health, nodes };
  });
}

async function authorizedObjects(
  { authorize, cache }: ClusterHealthRoutesOptions,
  requester: Requester,
  namespace: string | undefined,
): Promise<{ readonly list: ListObjects; readonly hidden: readonly string[] }> {
  const scopeOf = ({ namespaced }: Pick<Kind, 'namespaced'>): string | undefined =>
    namespaced ? namespace : undefined;
  const decisions = await Promise.all(
    healthKinds.map(async (kind) => {
      const { group, plural, version } = kind;
      const scope = scopeOf(kind);
      const resource = { group, version, plural, ...(scope === undefined ? {} : { namespace: scope }) };
      return [kind.resource, (await authorize(requester, { verb: 'list', path: '', resource })).allowed] as const;
    }),
  );
  // The model reads namespaces only to leave out the copies of stacks.
  const allowed = new Map([...decisions, [resources.namespaces.resource, true] as const]);
  const listed: ListObjects = (kind) => (allowed.get(kind.resource) ? cache.of(kind).list(scopeOf(kind)) : []);
  // The last line of a migration is part of its log, and the failing paths are part of the request log.
  const releases = await Promise.all(
    listed(resources.stackReleases).map(async (release) => {
      const { lastLine, traffic, ...status } = release.status ?? {};
      const isShown =
        (lastLine ?? traffic?.paths) === undefined ||
        (await mayReadLogs(authorize, requester, release.metadata.namespace));
      return isShown
        ? release
        : { ...release, status: { ...status, ...(traffic && { traffic: { ...traffic, paths: [] } }) } };
    }),
  );
  return {
    list: <T extends ApiObject>(kind: Kind<T>) =>
      kind.resource === resources.stackReleases.resource ? (releases as ApiObject[] as Stored<T>[]) : listed(kind),
    hidden: decisions.filter(([, isAllowed]) => !isAllowed).map(([resource]) => resource),
  };
}

/** The failing paths are part of the request log, so a user who may not read that sees only their numbers. */
async function visibleFailures(
  { authorize, failures }: ClusterHealthRoutesOptions,
  requester: Requester,
  only: string | undefined,
): Promise<readonly RouteFailures[]> {
  const selected = (failures?.() ?? []).filter(({ source }) => (only ?? source.namespace) === source.namespace);
  const visible: RouteFailures[] = [];
  for (const [namespace, rows] of Map.groupBy(selected, ({ source }) => source.namespace)) {
    const allowed = await mayReadLogs(authorize, requester, namespace);
    visible.push(...rows.map((row) => (allowed ? row : { ...row, hidesPaths: true as const })));
  }
  return visible;
}

async function mayReadLogs(authorize: Authorize, requester: Requester, namespace = ''): Promise<boolean> {
  const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'log', namespace };
  return (await authorize(requester, { verb: 'get', path: '', resource })).allowed;
}

/** Every user learns that writes fail, but names and addresses of servers and webhooks need the permission to list servers. */
function withoutDetails({ problems }: ControlPlaneHealth): ControlPlaneHealth {
  const affecting = problems.filter(({ code }) => code === 'NoLeader' || code === 'WritesFailing');
  const action = "Contact the cluster's administrator.";
  return {
    servers: [],
    problems: affecting.map((problem) => ({ ...problem, message: 'the cluster does not accept writes', action })),
  };
}
