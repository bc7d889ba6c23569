import { PassThrough, Readable } from 'node:stream';
import type { ObjectMeta } from '@berth/api';
import type { ExtensionApi } from '../../src/aggregation/extension-apis.ts';
import type { ExtensionObjectsOptions } from '../../src/aggregation/extension-objects.ts';

type Apis = ExtensionObjectsOptions['apis'];
type Answer = readonly [code: number, body: object];

interface Sent {
  readonly metadata?: ObjectMeta;
  readonly preconditions?: ObjectMeta;
  readonly propagationPolicy?: Propagation;
}

export type Propagation = 'Background' | 'Foreground' | 'Orphan';

const finalizersOf = { Background: [], Foreground: ['foregroundDeletion'], Orphan: ['orphan'] };

/**
 * A fake server of flunders, all in the namespace `default`, that deletes like Kubernetes' library. Its watches can be
 * paused.
 */
export class FakeExtension implements Apis {
  readonly objects: Map<string, ObjectMeta> = new Map();
  readonly asked: string[] = [];
  /** Overrides the server's response. */
  instead: (method: string, url: URL) => Answer | undefined = () => undefined;
  all: readonly ExtensionApi[] = [];
  readonly #listeners = new Set<() => void>();
  readonly #watches = new Set<PassThrough>();
  readonly #events: string[] = [];
  #delivered = Number.POSITIVE_INFINITY;

  /** An undefined status means that it has not been probed yet. */
  serve(status: 'True' | 'False' | undefined, group = 'example.com'): void {
    const flunders = { name: 'flunders', kind: 'Flunder', namespaced: true, verbs: ['get', 'list', 'watch', 'delete'] };
    const resources = status === 'True' ? [flunders] : (this.all[0]?.resources ?? []);
    const availability = status && { status, message: 'no endpoints' };
    this.all = [{ group, version: 'v1', availability, resources } as ExtensionApi];
    // Its watches stay open but receive no more events.
    if (status !== 'True') this.#watches.clear();
    for (const listener of this.#listeners) listener();
  }

  /** Simulates the deletion of its APIService. */
  leave(): void {
    this.all = [];
    for (const listener of this.#listeners) listener();
  }

  at(): ExtensionApi | undefined {
    return this.all[0];
  }

  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  hold(): void {
    this.#delivered = this.#events.length;
  }

  deliver(): void {
    for (const watch of this.#watches) watch.write(this.#events.slice(this.#delivered).join(''));
    this.#delivered = Number.POSITIVE_INFINITY;
  }

  endWatches(last?: object): void {
    for (const watch of this.#watches) watch.end(last && `${JSON.stringify(last)}\n`);
    this.#watches.clear();
  }

  put(given: ObjectMeta): ObjectMeta {
    const version = String(this.#events.length + 1);
    const metadata = { namespace: 'default', uid: `uid-${version}`, ...given, resourceVersion: version };
    const isGone = metadata.deletionTimestamp !== undefined && (metadata.finalizers ?? []).length === 0;
    if (isGone) this.objects.delete(metadata.name ?? '');
    else this.objects.set(metadata.name ?? '', metadata);
    const line = `${JSON.stringify({ type: isGone ? 'DELETED' : 'MODIFIED', object: { metadata } })}\n`;
    if (this.#events.push(line) <= this.#delivered)
      for (const watch of this.#watches) for (const part of [line.slice(0, 9), line.slice(9)]) watch.write(part);
    return metadata;
  }

  delete(name: string, propagation: Propagation = 'Background'): ObjectMeta {
    const found = this.objects.get(name);
    const finalizers = [...(found?.finalizers ?? []), ...finalizersOf[propagation]];
    return this.put({ ...found, finalizers, deletionTimestamp: '2026-05-02T10:00:00Z' });
  }

  readonly ask: Apis['ask'] = async (_api, _requester, { body, method, path }) => {
    const url = new URL(path, 'https://extension');
    const isWatch = url.searchParams.has('watch');
    this.asked.push(`${isWatch ? 'WATCH' : method} ${url.pathname.split('/').at(-1)}`);
    if (isWatch) {
      const watch = new PassThrough();
      watch.write(this.#events.slice(Number(url.searchParams.get('resourceVersion')), this.#delivered).join(''));
      this.#watches.add(watch.once('close', () => this.#watches.delete(watch)));
      return { kind: 'answer', message: Object.assign(watch, { statusCode: 200 }) } as never;
    }
    const sent: Sent = body === undefined ? {} : JSON.parse((await body.toArray()).join(''));
    const [statusCode, response] = this.instead(method, url) ?? this.#response(method, url, sent);
    const message = Object.assign(Readable.from([Buffer.from(JSON.stringify(response))]), { statusCode });
    return { kind: 'answer', message } as never;
  };

  #response(method: string, { pathname, searchParams }: URL, sent: Sent): Answer {
    const name = pathname.split('/').at(-1) ?? '';
    if (name === 'flunders') {
      const from = Number(searchParams.get('continue'));
      const to = from + Number(searchParams.get('limit'));
      const items = [...this.objects.values()].slice(from, to).map((metadata) => ({ metadata }));
      const token = to < this.objects.size ? String(to) : '';
      return [200, { items, metadata: { resourceVersion: String(this.#events.length), continue: token } }];
    }
    const found = this.objects.get(name);
    if (found === undefined) return [404, { reason: 'NotFound', details: { name } }];
    if (method === 'GET') return [200, { metadata: found }];
    const { resourceVersion = found.resourceVersion } = sent.preconditions ?? sent.metadata ?? {};
    if (resourceVersion !== found.resourceVersion) return [409, { reason: 'Conflict' }];
    if (method === 'DELETE') return [200, { metadata: this.delete(name, sent.propagationPolicy) }];
    const merged = Object.entries({ ...found, ...sent.metadata }).filter(([, value]) => value !== null);
    return [200, { metadata: this.put(Object.fromEntries(merged)) }];
  }
}
