import { componentStatus, encodeObject, notFound, routeNotFound } from '@berth/api';
import { decodeStored, parseListOptions, selectionOf } from '@berth/registry';
import { type KeyValue, revision } from '@berth/store';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ApiResponse } from '../http/api-response.ts';
import type { HealthCheck, Readiness } from '../http/readiness.ts';
import type { ApiCall } from './api-call.ts';
import { listResponse, objectResponse } from './responses/object-response.ts';

/**
 * Served without authentication, because probes carry no credentials. `?verbose` lists the checks, and `?exclude=NAME`
 * skips one.
 */
export function healthRoutes(app: FastifyInstance, readiness: Readiness): void {
  for (const [path, checksNow] of Object.entries(probes(readiness))) {
    app.get(`/${path}`, (request, reply) => respond(path, checksNow(), request, reply));
    app.get<{ Params: { check: string } }>(`/${path}/:check`, (request, reply) => {
      const { check } = request.params;
      // Probes written for Kubernetes use this name for the store check.
      const found = check === 'etcd' ? [storeCheck(readiness)] : checksNow().filter(({ name }) => name === check);
      if (found.length === 0) throw routeNotFound();
      return respond(path, found, request, reply);
    });
  }
}

function probes(readiness: Readiness): Readonly<Record<string, () => readonly HealthCheck[]>> {
  const ping = { name: 'ping', ok: true };
  const live = (): readonly HealthCheck[] => [ping, ...readiness.live()];
  return { livez: live, readyz: () => [ping, ...readiness.ready()], healthz: live };
}

function storeCheck(readiness: Readiness): HealthCheck {
  return { ok: true, ...readiness.ready().find(({ name }) => name === 'store-has-leader'), name: 'etcd' };
}

/** `/metrics/slis`: the same checks in Prometheus format. It requires authorization. */
export function healthMetricsRoute(app: FastifyInstance, readiness: Readiness): void {
  app.get('/metrics/slis', (_request, reply) => {
    const series = Object.entries(probes(readiness)).flatMap(([type, checksNow]) =>
      checksNow().map(({ name, ok }) => `kubernetes_healthcheck{name="${name}",type="${type}"} ${Number(ok)}\n`),
    );
    const head = '# HELP kubernetes_healthcheck Whether a health check passes.\n# TYPE kubernetes_healthcheck gauge\n';
    return reply.type('text/plain; version=0.0.4; charset=utf-8').send(head + series.join(''));
  });
}

/** `kubectl get componentstatuses`. The scheduler and the controllers run on the leader of the store, so all three share one check. */
export async function componentStatuses(call: ApiCall): Promise<ApiResponse> {
  const { ok } = storeCheck(call.server.readiness);
  const health = ok ? { status: 'True', message: 'ok' } : { status: 'False', error: 'this server has no leader' };
  const { apiVersion, kind, plural } = componentStatus;
  const { name } = call.path;
  const { selects } = selectionOf(call.kind, parseListOptions(call.query));
  const items = ['controller-manager', 'etcd-0', 'scheduler']
    .filter((each) => each === (name ?? each))
    .map((each) => ({ apiVersion, kind, metadata: { name: each }, conditions: [{ type: 'Healthy', ...health }] }))
    .map((status) => ({ value: encodeObject(componentStatus, status), modRevision: revision(0) }) as KeyValue)
    .filter((item) => selects?.(decodeStored(item)) ?? true);
  if (name === undefined) return listResponse(call, { revision: revision(0), items });
  if (items[0] === undefined) throw notFound({ group: '', resource: plural }, name);
  return objectResponse(call, items[0]);
}

function respond(
  path: string,
  checks: readonly HealthCheck[],
  request: FastifyRequest,
  reply: FastifyReply,
): FastifyReply {
  const query = request.query as Readonly<Record<string, string | string[] | undefined>>;
  const excluded = new Set([query['exclude'] ?? []].flat());
  const counted = checks.filter((check) => !excluded.has(check.name));
  const failed = counted.some((check) => !check.ok);
  reply.header('content-type', 'text/plain; charset=utf-8').header('x-content-type-options', 'nosniff');
  if (!failed && query['verbose'] === undefined) return reply.code(200).send('ok');
  const lines = counted.map(({ name, ok, reason = '', disclosed }) =>
    ok ? `[+]${name} ok` : `[-]${name} failed: ${disclosed ? reason : 'reason withheld'}`,
  );
  const verdict = failed ? `${path} check failed` : `${path} check passed`;
  return reply.code(failed ? 500 : 200).send(`${[...lines, verdict].join('\n')}\n`);
}
