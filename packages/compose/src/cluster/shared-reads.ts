import { type ApiObject, kindOfObject } from '@berth/api';
import { ApiFailure, type JsonClient, type JsonRequest } from '@berth/client';
import type { DeployContext } from './deploy-context.ts';
import { objectsOf, type StackObject } from './stack-objects.ts';
import { selectorOf } from './stack-scope.ts';

/** An older list is read again, so that no decision uses the state from before a build, a pull or a question. */
const ageMsMax = 1_000;
const namespacedPath = /^(\/(?:api|apis\/[^/]+)\/[^/]+\/namespaces\/[^/]+\/[^/?]+)(?:\/([^/?]+))?$/;

interface List {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly items: readonly StackObject[];
}

interface Read {
  readonly path: string;
  /** Empty for all objects of the namespace. */
  readonly selector: string;
  readonly atMs: number;
  readonly list: Promise<List>;
}

/**
 * Lets the steps of a deploy ask for what they need, while the server gets one request for each kind. A list also
 * answers the requests for its objects, until the next write or wait.
 */
export function withSharedReads(context: DeployContext): DeployContext {
  const { clock, random, timers } = context.world;
  const client = new SharedReads(context.client, clock);
  const sleep = (ms: number) => timers.sleep(ms).finally(() => client.forget());
  return { ...context, client, world: { clock, random, timers: { sleep } } };
}

/** For a step that needs the present state, and after a write or a wait that has not used this context. */
export function forgetReads({ client }: DeployContext): void {
  if (client instanceof SharedReads) client.forget();
}

/** Lists the kinds of these objects concurrently, which saves a round trip for each object that is then read. */
export async function readAhead(context: DeployContext, objects: readonly ApiObject[]): Promise<void> {
  if (!(context.client instanceof SharedReads)) return;
  const kinds = new Set(objects.flatMap(({ apiVersion, kind }) => kindOfObject(apiVersion, kind) ?? []));
  await Promise.allSettled([...kinds].map((kind) => objectsOf(context, kind, selectorOf(context.stack))));
}

class SharedReads implements JsonClient {
  readonly #client: JsonClient;
  readonly #clock: DeployContext['world']['clock'];
  /** These are kept, because the server authorizes each write anyway. */
  readonly #accessReviews = new Map<string, Promise<unknown>>();
  #reads: readonly Read[] = [];

  constructor(client: JsonClient, clock: DeployContext['world']['clock']) {
    this.#client = client;
    this.#clock = clock;
  }

  json<T>(request: JsonRequest): Promise<T> {
    const { method = 'GET', path, query } = request;
    if (method === 'GET') return this.#read(request) as Promise<T>;
    if (path.endsWith('/selfsubjectaccessreviews')) return this.#review(request) as Promise<T>;
    const response = this.#client.json<T>(request);
    return query?.['dryRun'] === undefined ? response.finally(() => this.forget()) : response;
  }

  forget(): void {
    this.#reads = [];
  }

  #review(request: JsonRequest): Promise<unknown> {
    const key = JSON.stringify(request.body);
    const review = this.#accessReviews.get(key) ?? this.#client.json(request);
    this.#accessReviews.set(key, review);
    return review;
  }

  async #read(request: JsonRequest): Promise<unknown> {
    const [, path, name] = namespacedPath.exec(request.path) ?? [];
    const { labelSelector = '', ...others } = request.query ?? {};
    if (path === undefined || request.accept !== undefined || Object.keys(others).length > 0)
      return await this.#client.json(request);
    const atMs = this.#clock.wallMs();
    this.#reads = this.#reads.filter((read) => Math.abs(atMs - read.atMs) < ageMsMax);
    const reads = this.#reads.filter((read) => read.path === path);
    if (name !== undefined) return (await objectIn(reads, name)) ?? (await this.#client.json(request));
    const selector = String(labelSelector);
    const same = reads.find((read) => read.selector === selector);
    if (same !== undefined) return await same.list;
    const [, label, value] = /^([\w./-]+)=([\w.-]+)$/.exec(selector) ?? [];
    const whole = reads.find((read) => read.selector === '');
    if (whole !== undefined && label !== undefined) {
      const all = await whole.list;
      return { ...all, items: all.items.filter(({ metadata }) => metadata.labels?.[label] === value) };
    }
    const list = this.#client.json<List>(request);
    this.#reads = [...this.#reads, { path, selector, atMs, list }];
    return await list;
  }
}

/** Undefined if the lists cannot tell. A user may be allowed to get an object, but not to list its kind. */
async function objectIn(reads: readonly Read[], name: string): Promise<object | undefined> {
  for (const read of reads) {
    const list = await read.list.catch(() => undefined);
    if (list === undefined) continue;
    const item: object | undefined = list.items.find(({ metadata }) => encodeURIComponent(metadata.name) === name);
    // List items omit their kind.
    if (item !== undefined) return { apiVersion: list.apiVersion, kind: list.kind?.replace(/List$/, ''), ...item };
    if (read.selector === '')
      throw new ApiFailure(404, 'NotFound', `${read.path.split('/').at(-1)} "${name}" not found`);
  }
  return undefined;
}
