import { createReadStream, existsSync } from 'node:fs';
import type { TLSSocket } from 'node:tls';
import { ApiError, badRequest, notFound, unauthorized } from '@berth/api';
import {
  type Build,
  type BuildDirectory,
  buildOf,
  cancelled,
  finalVersion,
  isBlocked,
  isDigest,
  type Machine,
  packagesPath,
  planUpgrade,
  savePackage,
  type UpgradePlan,
  type UpgradeState,
  type UpgradeStatus,
} from '@berth/upgrade';
import { messageOf, type World } from '@berth/world';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Authenticate } from '../authz/access.ts';
import { stateOf } from '../http/request-state.ts';
import { identityOf } from '../pki/identity.ts';
import type { UpgradeRecord } from './upgrade-record.ts';

type PlanFacts = Omit<Parameters<typeof planUpgrade>[0], keyof UpgradeState | 'target'>;

export interface UpgradeContext {
  readonly record: UpgradeRecord;
  readonly directory: BuildDirectory;
  readonly world: World;
  machines(): Promise<readonly Machine[]>;
  planFacts(target: Build | undefined): Promise<PlanFacts>;
  /** Resolves to the server and the path of the snapshot; to undefined with etcd. */
  saveSnapshot(): Promise<string | undefined>;
}

type Fields = Readonly<Record<string, unknown>>;
type DigestRoute = { Params: { readonly digest: string } };

const root = '/berth/v1/upgrade';

/** The route from which servers and nodes download a package. */
export function packageRoute(app: FastifyInstance, { directory }: UpgradeContext, authenticate: Authenticate): void {
  app.get<DigestRoute>(`${packagesPath}:digest`, async (request, reply) => {
    const { authorization } = request.headers;
    const requester = await authenticate({ socket: request.raw.socket as TLSSocket, authorization, path: request.url });
    if (requester === undefined) throw unauthorized();
    const kind = identityOf(requester)?.kind;
    if (kind !== 'node' && kind !== 'server')
      throw new ApiError('Forbidden', 'only servers and nodes may download packages');
    const path = directory.packagePath(digestOf(request.params.digest));
    if (!existsSync(path)) throw notFound({ group: '', resource: 'packages' }, request.params.digest);
    return reply.type('application/octet-stream').send(createReadStream(path));
  });
}

/** The routes for `berth upgrade` and `berth node reboot`. They must be registered behind authorization. */
export function upgradeRoutes(app: FastifyInstance, context: UpgradeContext): void {
  const { directory, record, world } = context;
  const change = (request: FastifyRequest, apply: Parameters<UpgradeRecord['change']>[1]) =>
    record.change(`user:${stateOf(request).requester?.user}`.slice(0, 60), apply);

  app.get(
    root,
    async (): Promise<UpgradeStatus> => ({ ...(await record.state('local')), machines: await context.machines() }),
  );

  app.post(`${root}/plan`, async ({ body }) => {
    const fields = (body ?? {}) as Fields;
    const target = fields['build'] === undefined ? undefined : targetOf(fields);
    return plan(context, withSlots(await record.state('linearizable'), fields), target);
  });

  void app.register((uploads, _options, registered) => {
    uploads.addContentTypeParser('application/octet-stream', (_request, body, done) => done(null, body));
    uploads.put<DigestRoute>(`${packagesPath}:digest`, async ({ params, raw }) => {
      const digest = digestOf(params.digest);
      await savePackage(raw, digest, directory.packagePath(digest)).catch((error: unknown) => {
        throw badRequest(`the package was not stored: ${messageOf(error)}`);
      });
      return { digest };
    });
    registered();
  });

  app.post(`${root}/apply`, async (request) => {
    const fields = (request.body ?? {}) as Fields;
    const [build, digest] = [targetOf(fields), digestOf(fields['digest'])];
    const healthSeconds = integerOf(fields, 'healthSeconds', 10, 3_600) ?? 120;
    let snapshot: Promise<string | undefined> | undefined;
    return change(request, async (before) => {
      const state = withSlots(before, fields);
      // The command was repeated after an interruption.
      if (state.upgrade?.phase === 'running' && state.upgrade.digest === digest) return state;
      const checked = await plan(context, state, build);
      if (isBlocked(checked, fields['force'] === true)) {
        const reasons = checked.findings.filter(({ level }) => level !== 'warning').map(({ message }) => message);
        throw new ApiError('Conflict', `the upgrade was not started: ${reasons.join('; ')}`);
      }
      snapshot ??= context.saveSnapshot();
      const progress = { waiting: checked.waves.flat(), active: [], activeSinceMs: 0, done: [], failures: {} };
      const servers = (await context.machines()).filter(({ role }) => role === 'server');
      const from = servers.flatMap(({ version }) => version ?? []);
      const id = world.random.uuid();
      return {
        ...state,
        upgrade: { id, build, from, digest, healthSeconds, snapshot: await snapshot, phase: 'running', ...progress },
      };
    });
  });

  app.post(`${root}/cancel`, (request) => change(request, cancelled));

  app.post(`${root}/finalize`, (request) =>
    change(request, async (state) => {
      const result = finalVersion({ ...state, machines: await context.machines() });
      if (typeof result !== 'number') throw new ApiError('Conflict', `nothing was changed: ${result.join('; ')}`);
      return { ...state, clusterVersion: Math.max(result, state.clusterVersion) };
    }),
  );

  app.post(`${root}/reboot`, async (request) => {
    const fields = (request.body ?? {}) as Fields;
    const nodes = rebootableNodes(fields['nodes'], await context.machines());
    return change(request, (state) => {
      // A new request also ends the stop after a failed reboot.
      const kept = state.reboots.filter(
        ({ node, phase }) => phase !== 'failed' && !(phase === 'done' && nodes.includes(node)),
      );
      const added = nodes
        .filter((name) => !kept.some(({ node }) => node === name))
        .map((node) => ({ id: world.random.uuid(), node, phase: 'waiting' as const, sinceMs: world.clock.wallMs() }));
      return { ...withSlots(state, fields), reboots: [...kept, ...added] };
    });
  });
}

async function plan(context: UpgradeContext, state: UpgradeState, target: Build | undefined): Promise<UpgradePlan> {
  return planUpgrade({ ...state, ...(await context.planFacts(target)), target });
}

function rebootableNodes(names: unknown, machines: readonly Machine[]): readonly string[] {
  if (!Array.isArray(names) || !names.every((name) => typeof name === 'string'))
    throw badRequest(`nodes: must be a list of node names, got ${JSON.stringify(names)}`);
  for (const name of names) {
    const node = machines.find(({ key }) => key === `node/${name}`);
    if (node === undefined) throw notFound({ group: '', resource: 'nodes' }, name);
    const obstacle = node.report === undefined ? 'is not connected' : node.report.cannotReboot;
    if (obstacle !== undefined)
      throw new ApiError('Conflict', `no node is rebooted, because the agent of ${name} ${obstacle}`);
  }
  return [...new Set(names)];
}

function withSlots(state: UpgradeState, fields: Fields): UpgradeState {
  return { ...state, slots: integerOf(fields, 'slots', 1, 1_000) ?? state.slots };
}

function integerOf(fields: Fields, name: string, min: number, max: number): number | undefined {
  const value = fields[name];
  if (value === undefined || (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max))
    return value;
  throw badRequest(`${name}: must be an integer from ${min} to ${max}, got ${JSON.stringify(value)}`);
}

function targetOf({ build }: Fields): Build {
  const target = buildOf(build);
  if (target !== undefined) return target;
  throw badRequest(`build: must be the content of a package's build.json, got ${JSON.stringify(build)}`);
}

function digestOf(value: unknown): string {
  if (isDigest(value)) return value;
  throw badRequest(`digest: must be 64 hexadecimal digits, got ${JSON.stringify(value)}`);
}
