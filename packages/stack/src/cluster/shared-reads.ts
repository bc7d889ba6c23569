import { type ApiObject, type JsonClient, type JsonRequest, kindOfObject, nodeImages } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import type { DeployContext } from './deploy-context.ts';
import { objectsOf, type StackObject } from './stack-objects.ts';
import { selectorOf } from './stack-scope.ts';

/** Older responses are requested again, so that no decision uses the state from before a long build or a question. */
const ageMsMax = 3_000;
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
  readonly list: Promise<List>;
}

/** A client that gives the same response to the same read, until the next write or wait. */
export interface SharingClient extends JsonClient {
  forgetReads(): void;
}

const isSharing = (client: JsonClient): client is SharingClient => 'forgetReads' in client;

/**
 * Lets the steps of a deploy ask for what they need, while the server gets one request for each kind. A list also
 * answers the requests for its objects, until the next write or wait.
 */
export function withSharedReads(context: DeployContext): DeployContext {
  if (isSharing(context.client)) return context;
  const { clock, random, timers } = context.world;
  const client = new SharedReads(context.client, clock);
  const sleep = (ms: number) => timers.sleep(ms).finally(() => client.forgetReads());
  return { ...context, client, world: { clock, random, timers: { sleep } } };
}

/** For a step that needs the present state, and after a write or a wait that has not used this context. */
export function forgetReads({ client }: DeployContext): void {
  if (isSharing(client)) client.forgetReads();
}

/** Lists the kinds of these objects concurrently, which saves a round trip for each object that is then read. */
export async function readAhead(context: DeployContext, objects: readonly ApiObject[]): Promise<void> {
  if (!isSharing(context.client)) return;
  const kinds = new Set(objects.flatMap(({ apiVersion, kind }) => kindOfObject(apiVersion, kind) ?? []));
  await Promise.allSettled([...kinds].map((kind) => objectsOf(context, kind, selectorOf(context.stack))));
}

export class SharedReads implements SharingClient {
  readonly #client: JsonClient;
  readonly #clock: DeployContext['world']['clock'];
  /** These are kept, because the server authorizes each write anyway. */
  readonly #reviews = new Map<string, Promise<unknown>>();
  /** The responses that are not lists of a namespace. */
  readonly #others = new Map<string, Promise<unknown>>();
  #reads: readonly Read[] = [];
  /** All responses expire together, so the releases of a stack are never newer than the objects of its plan. */
  #firstMs: number | undefined;

  constructor(client: JsonClient, clock: DeployContext['world']['clock']) {
    this.#client = client;
    this.#clock = clock;
  }

  json<T>(request: JsonRequest): Promise<T> {
    const { body, method = 'GET', path, query } = request;
    if (method === 'GET') return this.#read(request) as Promise<T>;
    if (/\/selfsubject(?:access)?reviews$/.test(path))
      return kept(this.#reviews, JSON.stringify(body), () => this.#client.json<T>(request));
    const response = this.#client.json<T>(request);
    return query?.['dryRun'] === undefined ? response.finally(() => this.forgetReads()) : response;
  }

  /** For any other request that changes nothing. `key` has all that decides its response. */
  shared<T>(key: string, read: () => Promise<T>): Promise<T> {
    this.#expire();
    return kept(this.#others, key, read);
  }

  /** Forgets only the responses that are not lists, and whose keys contain this text. */
  forgetMatching(text: string): void {
    for (const key of this.#others.keys()) if (key.includes(text)) this.#others.delete(key);
  }

  forgetReads(): void {
    this.#reads = [];
    this.#others.clear();
    this.#firstMs = undefined;
  }

  #expire(): void {
    const nowMs = this.#clock.wallMs();
    if (Math.abs(nowMs - (this.#firstMs ?? nowMs)) >= ageMsMax) this.forgetReads();
    this.#firstMs ??= nowMs;
  }

  async #read(request: JsonRequest): Promise<unknown> {
    const [, path, name] = namespacedPath.exec(request.path) ?? [];
    const { labelSelector = '', ...others } = request.query ?? {};
    const alone = () =>
      this.shared(JSON.stringify([request.path, request.query, request.accept]), () => this.#client.json(request));
    // The list of `nodeimages` has nodes, and not the responses for their names.
    if (
      path === undefined ||
      path.endsWith(`/${nodeImages.plural}`) ||
      request.accept !== undefined ||
      Object.keys(others).length > 0
    )
      return await alone();
    this.#expire();
    const reads = this.#reads.filter((read) => read.path === path);
    if (name !== undefined) return (await objectIn(reads, name)) ?? (await alone());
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
    this.#reads = [...this.#reads, { path, selector, list }];
    return await list;
  }
}

function kept<T>(responses: Map<string, Promise<unknown>>, key: string, read: () => Promise<T>): Promise<T> {
  if (!responses.has(key)) responses.set(key, read());
  return responses.get(key) as Promise<T>;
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
