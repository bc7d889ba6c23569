import { Readable } from 'node:stream';
import { type Access, badRequest, notImplemented, tooManyRequests, unauthorized } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import { type Query, queryText, toApiError } from '@berth/registry';
import {
  type PlanRequest,
  type PlanResult,
  parsePlanRequest,
  ScenarioError,
  secretNamespacesOf,
} from '@berth/scenario';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { SharedCapacity } from '../../fairness/shared-capacity.ts';
import { stateOf } from '../../http/request-state.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { shareHolderOf } from '../request-shares.ts';
import { type ExportSettings, exportCluster } from './cluster-export.ts';
import { encodeExport } from './export-format.ts';
import { type NamespacePlanLimits, NamespacePlanQueue, namespacePlanLimits } from './namespace-plan-queue.ts';

/**
 * Runs a plan in another process. Rejects with a `ScenarioError` if the request cannot run. It is a port because the
 * package that implements it imports this one.
 */
export type Planner = (
  exported: Uint8Array,
  request: PlanRequest,
  caller: {
    readonly signal: AbortSignal;
    readonly limits?: NamespacePlanLimits;
    mayWrite(access: Access): Promise<boolean>;
  },
) => Promise<PlanResult>;

/** One user gets at most half of the exports. A plan uses a whole core and much memory, so a server runs one at a time. */
const concurrentExportsMax = 4;
const concurrentPlansMax = 1;
/** A client that reads nothing of an export for this long is disconnected. */
const stalledMs = 60_000;

/** `GET /berth/v1/export`, `POST /berth/v1/plan` and the plans of a namespace. All see only what the user may list. */
export function exportRoutes(
  app: FastifyInstance,
  server: HandlerDependencies,
  settings: ExportSettings,
  planner: Planner | undefined,
): void {
  const exports = new SharedCapacity(concurrentExportsMax);
  const plans = new SharedCapacity(concurrentPlansMax);
  const namespacePlans = new NamespacePlanQueue(server.world.timers);
  const exportFor = async (request: FastifyRequest, withSecrets: readonly string[]): Promise<Iterable<Uint8Array>> => {
    const { requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    const at = queryText(request.query as Query, 'at');
    try {
      return encodeExport(await exportCluster(server, settings, { requester, at, withSecrets }));
    } catch (error) {
      throw toApiError(error, 'read');
    }
  };

  app.get('/berth/v1/export', async (request, reply) => {
    const { holds } = stateOf(request);
    using _work = holds.retain();
    holds.add(take(exports, request, 'exports'));
    const withSecrets = queryText(request.query as Query, 'withSecrets')?.split(',') ?? [];
    const lines = await exportFor(request, withSecrets);
    reply.raw.setTimeout(stalledMs, () => reply.raw.destroy());
    return reply.type('application/x-ndjson').send(Readable.from(lines, { objectMode: false }));
  });

  const runPlan = async (request: FastifyRequest, namespace: string | undefined): Promise<PlanResult> => {
    const { holds, requester } = stateOf(request);
    if (requester === undefined) throw unauthorized();
    if (planner === undefined)
      throw notImplemented('this server was not started by the berth command, so it runs no plans');
    try {
      const plan = { ...parsePlanRequest(request.body), ...(namespace !== undefined && { namespace }) };
      using _plan =
        namespace === undefined
          ? take(plans, request, 'plans')
          : await namespacePlans.enter({ holder: shareHolderOf(request).name, namespace }, holds.signal);
      const limits = namespace === undefined ? {} : { limits: namespacePlanLimits };
      const exported = Buffer.concat([...(await exportFor(request, secretNamespacesOf(plan)))]);
      const mayWrite = async (access: Access): Promise<boolean> =>
        (await server.authorize(requester, access, 'cached')).allowed;
      return await planner(exported, plan, { signal: holds.signal, mayWrite, ...limits });
    } catch (error) {
      throw error instanceof ScenarioError ? badRequest(error.message) : error;
    }
  };
  void app.register((scope, _options, registered) => {
    keepLargeIntegers(scope);
    scope.post('/berth/v1/plan', (request) => runPlan(request, undefined));
    scope.post<{ Params: { namespace: string } }>('/apis/berth.dev/v1/namespaces/:namespace/plans', (request) =>
      runPlan(request, request.params.namespace),
    );
    registered();
  });
}

/** The objects of a plan may have 64-bit integers, which the default parser rounds. It still checks the text. */
function keepLargeIntegers(scope: FastifyInstance): void {
  const check = scope.getDefaultJsonParser('error', 'error');
  scope.removeContentTypeParser('application/json');
  scope.addContentTypeParser<string>('application/json', { parseAs: 'string' }, (request, text, done) =>
    check(request, text, (error) =>
      error === null ? done(null, parseExactJson(text.replace(/^\ufeff/, ''))) : done(error),
    ),
  );
}

function take(capacity: SharedCapacity, request: FastifyRequest, what: string): Disposable {
  const taken = capacity.take(shareHolderOf(request).name);
  if (taken === undefined) throw tooManyRequests(`this server is already busy with other ${what}: try again later`, 2);
  return taken;
}
