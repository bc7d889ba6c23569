import { type APIService, ApiError, deepEqual, resources, type Stored } from '@berth/api';
import type { KindDirectory, ObjectChange, Requester } from '@berth/registry';
import { messageOf } from '@berth/world';
import type { ProxiedRequest, ProxiedResponse } from '../streams/proxy/proxy-exchange.ts';
import { NoEndpoints } from '../streams/proxy/proxy-target.ts';
import { documentOf, type ExtensionDependencies, extensionTarget, requestExtension } from './extension-server.ts';
import { withRequesterHeaders } from './front-proxy.ts';

/** An entry of an APIResourceList. */
export interface ExtensionResource {
  readonly name: string;
  readonly singularName?: string;
  readonly namespaced: boolean;
  readonly group?: string;
  readonly version?: string;
  readonly kind: string;
  readonly verbs: readonly string[];
  readonly shortNames?: readonly string[];
  readonly categories?: readonly string[];
}

/** The condition `Available` of an APIService. */
export interface Availability {
  readonly status: 'True' | 'False';
  readonly reason: string;
  readonly message: string;
}

/** An API group version that an extension API server serves. */
export interface ExtensionApi {
  readonly group: string;
  readonly version: string;
  readonly apiService: Stored<APIService>;
  /** Undefined before the first probe. */
  readonly availability: Availability | undefined;
  /** The resources from the last successful discovery request. */
  readonly resources: readonly ExtensionResource[];
  /** The URL of the OpenAPI document for this version, if there is one. */
  readonly openApiUrl: string | undefined;
}

export interface ExtensionApisOptions extends ExtensionDependencies {
  readonly kinds: Pick<KindDirectory, 'all'>;
  /** Ignores all APIServices, so that nothing is probed and their status stays as it is. For forks. */
  readonly isDisabled?: boolean;
  /** Called after each probe. */
  onProbe(api: ExtensionApi): void;
}

const { apiServices, endpointSlices, services } = resources;
const probeIntervalMs = 30_000;
/** Short, so that a starting server is detected quickly. */
const retryMs = 2_000;
const timeoutMs = 5_000;

/** The identity for discovery, namespace deletion and garbage collection on extension API servers. */
export const aggregator: Requester = { user: 'system:aggregator', groups: ['system:masters', 'system:authenticated'] };

/** Metrics adapters store no objects, so deletions do not wait for one that is down. */
export function storesObjects({ group }: ExtensionApi): boolean {
  return !group.endsWith('.metrics.k8s.io');
}

/**
 * Tracks the aggregated APIs that APIServices register. Each server polls their discovery documents and merges them
 * into its own. Versions that Berth serves itself are never delegated.
 */
export class ExtensionApis implements AsyncDisposable {
  readonly #options: ExtensionApisOptions;
  readonly #followed = new Map<string, TrackedApi>();
  readonly #listeners = new Set<() => void>();
  readonly #listening: Disposable;

  constructor(options: ExtensionApisOptions) {
    this.#options = options;
    const { cache } = options;
    this.#listening = cache.onChange(
      (change) => {
        const { key, resource } = change;
        if (resource === apiServices.resource) this.#follow(key, cache.of(apiServices).get(key));
        else this.#outdate(change);
      },
      { resources: [apiServices.resource, services.resource, endpointSlices.resource] },
    );
    for (const apiService of cache.of(apiServices).list()) this.#follow(apiService.metadata.name, apiService);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listening[Symbol.dispose]();
    for (const { cancellation } of this.#followed.values()) cancellation.abort();
    await Promise.all([...this.#followed.values()].map(({ running }) => running));
  }

  /** Sorted by priority, highest first. */
  get all(): readonly ExtensionApi[] {
    return [...this.#followed.values()]
      .map(({ api }) => api)
      .filter((api) => !this.#isLocal(api))
      .toSorted(byPriority);
  }

  at(group: string, version: string): ExtensionApi | undefined {
    const api = this.#followed.get(`${version}.${group}`)?.api;
    return api === undefined || this.#isLocal(api) ? undefined : api;
  }

  /** Called when `all` may have changed. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Sends a request on behalf of `requester`. Rejects with an `ApiError` if the server is unreachable. */
  async ask(
    { apiService }: ExtensionApi,
    requester: Requester,
    asked: ProxiedRequest,
    signal: AbortSignal,
  ): Promise<ProxiedResponse> {
    const headers = withRequesterHeaders(asked.headers, requester) as ProxiedRequest['headers'];
    return await requestExtension(this.#options, apiService, { ...asked, headers }, signal);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }

  /** Built-in APIs, such as pod and node metrics, take precedence over an APIService. */
  #isLocal({ group, version }: ExtensionApi): boolean {
    return this.#options.kinds.all.some((kind) => kind.group === group && kind.version === version);
  }

  /** Triggers an immediate probe of the APIs behind a changed Service. */
  #outdate({ after, before, resource }: ObjectChange): void {
    const { labels, name, namespace } = (after ?? before)?.metadata ?? {};
    const changed = resource === services.resource ? name : labels?.['kubernetes.io/service-name'];
    for (const { api, outdated } of this.#followed.values()) {
      const { service } = api.apiService.spec;
      if (service !== undefined && service.namespace === namespace && service.name === changed) outdated.abort();
    }
  }

  #follow(name: string, apiService: Stored<APIService> | undefined): void {
    if (this.#options.isDisabled === true) return;
    const known = this.#followed.get(name);
    if (apiService !== undefined && deepEqual(known?.api.apiService.spec, apiService.spec)) return;
    if (known === undefined && apiService?.spec.service === undefined) return;
    known?.cancellation.abort();
    this.#followed.delete(name);
    this.#notify();
    if (apiService?.spec.service === undefined) return;
    const { group = '', version = '' } = apiService.spec;
    const api: ExtensionApi = {
      group,
      version,
      apiService,
      availability: undefined,
      resources: [],
      openApiUrl: undefined,
    };
    const followed: TrackedApi = {
      api,
      cancellation: new AbortController(),
      outdated: new AbortController(),
      running: Promise.resolve(),
    };
    this.#followed.set(name, followed);
    followed.running = this.#run(followed);
  }

  async #run(followed: TrackedApi): Promise<void> {
    const { onProbe, world } = this.#options;
    const { signal } = followed.cancellation;
    while (!signal.aborted) {
      followed.outdated = new AbortController();
      const api = this.#isLocal(followed.api)
        ? { ...followed.api, availability: served }
        : await this.#probe(followed.api, signal);
      if (signal.aborted) return;
      followed.api = api;
      onProbe(api);
      this.#notify();
      const pauseMs = api.availability?.status === 'True' ? probeIntervalMs : retryMs;
      await world.timers.sleep(pauseMs, AbortSignal.any([signal, followed.outdated.signal])).catch(() => undefined);
    }
  }

  async #probe(api: ExtensionApi, ended: AbortSignal): Promise<ExtensionApi> {
    const path = `/apis/${api.group}/${api.version}`;
    const cancellation = new AbortController();
    using _deadline = this.#options.world.timers.after(timeoutMs, () =>
      cancellation.abort(new Error(`no response within ${timeoutMs / 1000} s`)),
    );
    const signal = AbortSignal.any([cancellation.signal, ended]);
    const read = async (at: string): Promise<unknown> => {
      const asked = { method: 'GET', path: at, headers: { accept: 'application/json' }, body: undefined };
      return await documentOf(await this.ask(api, aggregator, asked, signal));
    };
    try {
      extensionTarget(this.#options, api.apiService);
      const found = resourcesOf(await read(path));
      const index = (await read('/openapi/v3').catch(() => undefined)) as OpenApiIndex | undefined;
      const openApiUrl = index?.paths?.[path.slice(1)]?.serverRelativeURL;
      return { ...api, resources: found, openApiUrl, availability: passed };
    } catch (error) {
      return { ...api, availability: failureOf(api, cancellation.signal.aborted ? cancellation.signal.reason : error) };
    } finally {
      cancellation.abort();
    }
  }
}

interface TrackedApi {
  api: ExtensionApi;
  readonly cancellation: AbortController;
  /** Aborted when the Service or its endpoints have changed since the last probe began. */
  outdated: AbortController;
  running: Promise<void>;
}

interface OpenApiIndex {
  readonly paths?: Readonly<Record<string, { readonly serverRelativeURL?: string }>>;
}

const passed: Availability = { status: 'True', reason: 'Passed', message: 'all checks passed' };
const served: Availability = { status: 'True', reason: 'Local', message: 'Berth serves this version itself' };

/** Parses an APIResourceList. Go servers encode an empty list as `null`. Entries without a name are dropped. */
function resourcesOf(document: unknown): readonly ExtensionResource[] {
  const { resources: listed } = document as { readonly resources?: readonly (ExtensionResource | null)[] | null };
  return (listed ?? []).flatMap((entry) =>
    typeof entry?.name === 'string' ? [{ ...entry, verbs: Array.isArray(entry.verbs) ? entry.verbs : [] }] : [],
  );
}

function failureOf({ apiService: { spec }, group, version }: ExtensionApi, error: unknown): Availability {
  const { name = '', namespace = '', port = 443 } = spec.service ?? {};
  const message = messageOf(error);
  if (error instanceof ApiError && error.reason === 'NotFound')
    return { status: 'False', reason: 'ServiceNotFound', message: `service/${name} in "${namespace}" is not present` };
  if (error instanceof NoEndpoints) return { status: 'False', reason: 'MissingEndpoints', message };
  const url = `https://${name}.${namespace}.svc:${port}/apis/${group}/${version}`;
  return {
    status: 'False',
    reason: 'FailedDiscoveryCheck',
    message: `failing or missing response from ${url}: ${message}`,
  };
}

function byPriority(
  { apiService: { spec: left } }: ExtensionApi,
  { apiService: { spec: right } }: ExtensionApi,
): number {
  return right.groupPriorityMinimum - left.groupPriorityMinimum || right.versionPriority - left.versionPriority;
}
