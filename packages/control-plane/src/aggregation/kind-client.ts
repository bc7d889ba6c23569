import type { IncomingMessage } from 'node:http';
import { addAbortSignal, Readable } from 'node:stream';
import { ApiError, type Status } from '@berth/api';
import type { AnyObject, OwnerKind } from '@berth/controllers';
import type { DeleteRequest, ObjectName, StoredObject } from '@berth/registry';
import { messageOf, type World } from '@berth/world';
import { responseText } from '../http/response-text.ts';
import { aggregator, type ExtensionApi, type ExtensionApis } from './extension-apis.ts';
import { documentBytesMax, statusMessageOf } from './extension-server.ts';
import { metadataOf, watchEvents } from './sent-metadata.ts';

/** One version of a kind that an extension API server stores. */
export interface ExtensionKind extends OwnerKind {
  readonly group: string;
  readonly version: string;
  readonly plural: string;
}

export interface KindClientOptions {
  readonly apis: Pick<ExtensionApis, 'at' | 'ask'>;
  readonly world: World;
}

export interface MetadataPage {
  readonly objects: readonly StoredObject[];
  readonly resourceVersion: string;
}

/** A bookmark has no object. */
export interface MetadataEvent {
  readonly type: string;
  readonly object: StoredObject | undefined;
  readonly resourceVersion: string;
}

interface KindRequest {
  readonly method: string;
  readonly path: string;
  readonly accept: string;
  readonly body?: { readonly type: string; readonly value: object };
}

interface SentList {
  readonly metadata?: { readonly resourceVersion?: string; readonly continue?: string };
  readonly items?: readonly unknown[] | null;
}

const responseTimeoutMs = 10_000;
const pageObjects = 250;
const watchSeconds = 300;
const oneObject = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json';
const manyObjects = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json';

/** Returns why an extension API is unavailable, or undefined if it is available. */
export function outageOf({ availability, group, version }: ExtensionApi): string | undefined {
  if (availability?.status === 'True') return undefined;
  return `${group}/${version} is not available: ${availability?.message ?? 'the server has not responded yet'}`;
}

/**
 * Reads and writes object metadata of one kind on its extension API server. Reads carry no resourceVersion, so they
 * never return stale data.
 */
export class KindClient {
  readonly kind: ExtensionKind;
  readonly #options: KindClientOptions;
  readonly #ended: AbortSignal;

  constructor(kind: ExtensionKind, options: KindClientOptions, ended: AbortSignal) {
    this.kind = kind;
    this.#options = options;
    this.#ended = ended;
  }

  /** Resolves to undefined only if the 404 names this object: a 404 can also mean that the route is missing. */
  async read(place: ObjectName): Promise<StoredObject | undefined> {
    const { code, text } = await this.#exchange({ method: 'GET', path: this.#pathOf(place), accept: oneObject });
    if (code === 404 && text.startsWith('{') && (JSON.parse(text) as Status).details?.name === place.name)
      return undefined;
    if (code !== 200) throw this.#responseError(code, text);
    const object = metadataOf(this.kind, JSON.parse(text));
    if (object?.metadata.name !== place.name)
      throw new Error(`${this.kind.resource}: the response is not the requested object`);
    return object;
  }

  /** Lists all namespaces if none is given. */
  async *list(namespace?: string): AsyncGenerator<MetadataPage> {
    let token = '';
    do {
      const from = token === '' ? '' : `&continue=${encodeURIComponent(token)}`;
      const path = `${this.#collection(namespace)}?limit=${pageObjects}${from}`;
      const { items, metadata } = JSON.parse(
        await this.#succeed({ method: 'GET', path, accept: manyObjects }),
      ) as SentList;
      const objects = (items ?? []).flatMap((item) => metadataOf(this.kind, item) ?? []);
      yield { objects, resourceVersion: metadata?.resourceVersion ?? '' };
      token = metadata?.continue ?? '';
    } while (token !== '');
  }

  /** Ends when the server closes the watch. Rejects if the watch cannot continue from that resourceVersion. */
  async *watch(from: string, givenUp: AbortSignal): AsyncGenerator<MetadataEvent> {
    const query = `watch=true&allowWatchBookmarks=true&timeoutSeconds=${watchSeconds}&resourceVersion=${encodeURIComponent(from)}`;
    using deadline = this.#deadline(watchSeconds * 1000 + responseTimeoutMs);
    const asked = { method: 'GET', path: `${this.#collection()}?${query}`, accept: oneObject };
    const message = await this.#open(asked, AbortSignal.any([deadline.signal, givenUp]));
    if (message.statusCode !== 200)
      throw this.#responseError(message.statusCode ?? 0, await responseText(message, documentBytesMax));
    for await (const { object, type } of watchEvents(message)) {
      if (type === 'ERROR') throw new Error(`the watch failed: ${object?.message}`);
      const resourceVersion = object?.metadata?.resourceVersion ?? from;
      yield { type, object: metadataOf(this.kind, object), resourceVersion };
    }
  }

  /** Updates owners and finalizers unless the object has changed. Resolves to the new resourceVersion. */
  async update({ metadata }: AnyObject): Promise<string> {
    const { finalizers = null, ownerReferences = null, resourceVersion, uid } = metadata;
    const value = { metadata: { uid, resourceVersion, ownerReferences, finalizers } };
    const body = { type: 'application/merge-patch+json', value };
    const text = await this.#succeed({ method: 'PATCH', path: this.#pathOf(metadata), accept: oneObject, body });
    return metadataOf(this.kind, JSON.parse(text))?.metadata.resourceVersion ?? resourceVersion;
  }

  async delete(place: ObjectName, { preconditions, propagation = 'Background' }: DeleteRequest): Promise<void> {
    const value = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions, propagationPolicy: propagation };
    const body = { type: 'application/json', value };
    const { code, text } = await this.#exchange({
      method: 'DELETE',
      path: this.#pathOf(place),
      accept: body.type,
      body,
    });
    if (code >= 300 && code !== 404) throw this.#responseError(code, text);
  }

  #collection(namespace?: string): string {
    const { apiVersion, plural } = this.kind;
    const within = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
    return `/apis/${apiVersion}${within}/${encodeURIComponent(plural)}`;
  }

  #pathOf({ name, namespace }: ObjectName): string {
    return `${this.#collection(namespace)}/${encodeURIComponent(name)}`;
  }

  async #succeed(asked: KindRequest): Promise<string> {
    const { code, text } = await this.#exchange(asked);
    if (code !== 200) throw this.#responseError(code, text);
    return text;
  }

  async #exchange(asked: KindRequest): Promise<{ readonly code: number; readonly text: string }> {
    using deadline = this.#deadline(responseTimeoutMs);
    try {
      const message = await this.#open(asked, deadline.signal);
      return { code: message.statusCode ?? 0, text: await responseText(message, documentBytesMax) };
    } catch (error) {
      const cause: unknown = deadline.signal.aborted ? deadline.signal.reason : error;
      const why = messageOf(cause);
      throw new ApiError('ServiceUnavailable', `${this.kind.resource}: ${why}`, undefined, { cause });
    }
  }

  async #open({ accept, body, method, path }: KindRequest, signal: AbortSignal): Promise<IncomingMessage> {
    signal.throwIfAborted();
    const { apis } = this.#options;
    const api = apis.at(this.kind.group, this.kind.version);
    if (api === undefined) throw new Error(`${this.kind.apiVersion} is no longer served`);
    const outage = outageOf(api);
    if (outage !== undefined) throw new Error(outage);
    const bytes = body && Buffer.from(JSON.stringify(body.value));
    // Without a content length, Node sends the body of a DELETE in a form that servers do not read.
    const headers = { accept, ...(body && { 'content-type': body.type, 'content-length': String(bytes?.length) }) };
    const asked = { method, path, headers, body: bytes && Readable.from([bytes]) };
    return addAbortSignal(signal, (await apis.ask(api, aggregator, asked, signal)).message);
  }

  /** Disposing closes the connection. */
  #deadline(withinMs: number): Disposable & { readonly signal: AbortSignal } {
    const cancellation = new AbortController();
    const late = (): void => cancellation.abort(new Error(`no response within ${withinMs / 1000} s`));
    const timer = this.#options.world.timers.after(withinMs, late);
    return {
      signal: AbortSignal.any([cancellation.signal, this.#ended]),
      [Symbol.dispose]() {
        timer[Symbol.dispose]();
        cancellation.abort();
      },
    };
  }

  /** Maps a status code to the error that makes a controller re-read, retry soon, or wait for a change. */
  #responseError(code: number, text: string): ApiError {
    const message = `${this.kind.resource}: the server responded with status ${code}: ${statusMessageOf(text).slice(0, 300)}`;
    if (code === 404 || code === 409) return new ApiError('Conflict', message);
    return new ApiError(code === 429 || code >= 500 ? 'ServiceUnavailable' : 'Forbidden', message);
  }
}
