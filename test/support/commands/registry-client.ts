import { ApiError, features, type Kind, nodeImages, previousFeatures } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { clusterHealth } from '@berth/api/health';
import type { Core } from '@berth/control-plane';
import {
  decodeStored,
  deleteRequestOf,
  parseListOptions,
  type Requester,
  selectionOf,
  type WriteContext,
} from '@berth/registry';
import { revision } from '@berth/store';
import type { VirtualWorld } from '@berth/world';
import { ApiClient, type ApiRequest } from '../../../packages/cli/src/client/api-client.ts';
import type { ClusterAccess } from '../../../packages/cli/src/client/kubeconfig.ts';
import { parseResourcePath, type ResourcePath } from '../../../packages/control-plane/src/http/resource-path.ts';
import type { ApiCall } from '../../../packages/control-plane/src/rest/api-call.ts';
import { discoveryDocuments } from '../../../packages/control-plane/src/rest/discovery/discovery-documents.ts';
import { restoredObject } from '../../../packages/control-plane/src/rest/objects/restored-object.ts';
import { rowOf, tableOf } from '../../../packages/control-plane/src/rest/responses/object-table.ts';

type Query = Readonly<Record<string, string>>;
type Cluster = { readonly core: Core; readonly world: VirtualWorld };

export interface RegistryClientOptions {
  /** The default namespace of commands. Default: `default`. */
  readonly namespace?: string;
  /** Default: an administrator. Admission sees the user, but no request is authorized. */
  readonly requester?: Requester;
  /** For the leader and the nodes, which act while the time runs. Their writes do not advance it. */
  readonly isInBackground?: boolean;
  /** See `asOf`. */
  readonly at?: string;
  warn?(message: string): void;
}

const admin: Requester = { user: 'admin', groups: ['system:masters'] };
const discovered = new WeakMap<readonly Kind[], Record<string, unknown>>();

/**
 * Connects the `berth` commands to a registry without HTTP. Virtual time passes only during a write, so the real I/O
 * of a command cannot change the order of events.
 */
export class RegistryClient extends ApiClient {
  readonly #cluster: Cluster;
  readonly #options: RegistryClientOptions;
  readonly #requester: Requester;

  constructor(cluster: Cluster, options: RegistryClientOptions = {}) {
    super({ server: 'https://model.invalid', namespace: options.namespace ?? 'default' } as ClusterAccess);
    this.#cluster = cluster;
    this.#options = options;
    this.#requester = options.requester ?? admin;
  }

  override withRetries(): ApiClient {
    return this;
  }

  override asOf(at: string): ApiClient {
    return new RegistryClient(this.#cluster, { ...this.#options, at });
  }

  /** Modelled containers have no logs. */
  override async text(request: ApiRequest): Promise<string> {
    return request.path.endsWith('/log') ? '' : JSON.stringify(await this.json(request));
  }

  override open({ path }: ApiRequest): Promise<never> {
    return Promise.reject(new Error(`the model has no streams, got a request for ${path}`));
  }

  override async json<T>(request: ApiRequest): Promise<T> {
    try {
      return (await this.#respond(request)) as T;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      throw new ApiFailure(error.status.code, error.reason, error.message, error.status.details?.causes);
    }
  }

  async #respond(request: ApiRequest): Promise<unknown> {
    const { core, world } = this.#cluster;
    const { kinds } = core.registry;
    const root = request.path.slice(1);
    if (root === 'api' || root === 'apis') {
      const documents = discovered.get(kinds.all) ?? {};
      discovered.set(kinds.all, documents);
      documents[root] ??= discoveryDocuments(kinds.all).aggregated(root, 'v2');
      return documents[root];
    }
    if (root === 'berth/v1/health') return this.#health();
    if (root === 'apis/berth.dev') return { features: [...previousFeatures, ...Object.keys(features)] };
    const url = new URL(request.path, this.server);
    const path = parseResourcePath(url.pathname);
    if (path?.plural === 'selfsubjectaccessreviews') return { status: { allowed: true } };
    if (path?.plural === 'selfsubjectreviews') return { status: { userInfo: { username: this.#requester.user } } };
    if (path?.plural === nodeImages.plural) return { items: [] };
    const kind = path && kinds.at(path.group, path.version, path.plural);
    if (path === undefined || kind === undefined) throw new ApiFailure(404, 'NotFound', `${root} is not served`);
    const given = [...url.searchParams, ...Object.entries(request.query ?? {})].filter(
      ([, value]) => value !== undefined,
    );
    const query = Object.fromEntries(given.map(([key, value]) => [key, String(value)]));
    if ((request.method ?? 'GET') === 'GET') return await this.#read(kind, path, query, request);
    const write = this.#write(kind, path, query, request);
    return await (this.#options.isInBackground ? write : world.run(write));
  }

  #health(): unknown {
    const { core, world } = this.#cluster;
    const controlPlane = { servers: [], problems: [] };
    const health = clusterHealth((kind) => core.cache.of(kind).list(), controlPlane, world.clock.wallMs(), []);
    return { clusterId: core.store.clusterId, revision: core.cache.revision, hidden: [], ...health };
  }

  async #read(kind: Kind, { name, ...path }: ResourcePath, query: Query, { accept }: ApiRequest): Promise<unknown> {
    const { registry, world } = this.#cluster.core;
    const { at } = this.#options;
    if (name !== undefined) {
      const read = at
        ? registry.history.read(kind, { ...path, name }, revision(Number(at)))
        : registry.read(kind, { ...path, name }, { kind: 'local' });
      return (await read).object();
    }
    const options = parseListOptions({ ...query, ...(at && { resourceVersion: at, resourceVersionMatch: 'Exact' }) });
    const { items } = await registry.list(kind, selectionOf(kind, { ...options, ...path }), options, { kind: 'local' });
    const objects = items.map((item) => decodeStored(item));
    const metadata = { resourceVersion: String(this.#cluster.core.store.status().revision) };
    if (!accept?.includes('as=Table')) return { metadata, items: objects };
    const rows = objects.map((object) => rowOf(kind, 'v1', object, 'Metadata', world.clock.wallMs()));
    return tableOf(kind, 'v1', metadata, rows);
  }

  async #write(kind: Kind, path: ResourcePath, query: Query, request: ApiRequest): Promise<unknown> {
    const { registry } = this.#cluster.core;
    const { contentType = '', method } = request;
    const body = JSON.parse(JSON.stringify(request.body ?? {}));
    const name = { name: path.name ?? '', ...(path.namespace !== undefined && { namespace: path.namespace }) };
    const { dryRun = body.dryRun, fieldManager: manager = 'kubectl', force } = query;
    const fieldManager = { name: manager, subresource: path.subresource ?? '' };
    const { fence, user } = this.#requester;
    const { warn } = this.#options;
    const unmanaged = {
      requester: this.#requester,
      cause: `user:${user}`,
      dryRun: dryRun !== undefined,
      ...(fence && { fence }),
      ...(warn && !request.ignoresWarnings && { warn }),
    };
    const context: WriteContext = { ...unmanaged, fieldManager };
    if (path.subresource === 'eviction') return await registry.evict(name, body, context);
    if (path.subresource === 'scale')
      return await registry.scale(kind, name, (scale) => ({ ...scale, spec: body.spec }), context);
    if (method === 'DELETE')
      return await registry.delete(kind, name, { propagation: 'Background', ...deleteRequestOf(body) }, context);
    const part = path.subresource === 'status' ? 'status' : 'object';
    if (contentType.includes('apply')) {
      const patch = { value: body, manager, force: force === 'true' };
      return (await registry.apply(kind, name, part, patch, unmanaged)).written.object();
    }
    if (method === 'PATCH') {
      const type = contentType.includes('strategic') ? 'strategic' : contentType.includes('merge') ? 'merge' : 'json';
      return (await registry.patch(kind, name, part, { type, value: body }, context)).written.object();
    }
    const { value, ...restored } = await restoredObject({ kind, path, query, server: { registry } } as ApiCall, body);
    return method === 'POST'
      ? (await registry.create(kind, path.namespace, value, { ...context, ...restored })).object()
      : (await registry.replace(kind, name, part, value, { ...context, ...restored })).written.object();
  }
}
