import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { lines } from '../../support/stream-lines.ts';
import type { Kubectl } from './kubectl.ts';
import { seconds } from './waiting.ts';

/** The fields common to all API objects. */
export interface ApiObject {
  readonly metadata: {
    readonly name?: string;
    readonly namespace?: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly deletionTimestamp?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

export interface WatchEvent<T extends ApiObject> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  readonly object: T;
}

export interface Collection {
  /** e.g. `pods` or `deployments.apps`. */
  readonly resource: string;
  /** Absent: cluster-scoped, or all namespaces. */
  readonly namespace?: string;
  readonly labelSelector?: string;
}

export interface AwaitedObjects<T extends ApiObject> extends Collection {
  /** Describes the condition, for the timeout error. */
  readonly what: string;
  readonly withinMs: number;
  /** Receives all objects of the collection, oldest first. It is called again after every change. */
  condition(objects: readonly T[]): boolean;
}

const groups: Readonly<Record<string, string>> = { '': 'api/v1', apps: 'apis/apps/v1' };

/** URL path of a collection in the API. */
function collectionPath({ resource, namespace, labelSelector }: Collection, query = ''): string {
  const [plural = '', group = ''] = resource.split(/\.(.*)/);
  const scope = namespace === undefined ? '' : `/namespaces/${namespace}`;
  const selection = labelSelector === undefined ? '' : `labelSelector=${encodeURIComponent(labelSelector)}&`;
  return `/${groups[group] ?? `apis/${group}`}${scope}/${plural}?${selection}${query}`;
}

/**
 * Waits for a condition on a watch, so that polling does not distort measured times. It uses `kubectl get --raw` with
 * initial events. The timeout error includes the last observed state.
 */
export async function untilObjects<T extends ApiObject>(kubectl: Kubectl, awaited: AwaitedObjects<T>): Promise<T[]> {
  const { what, withinMs, condition } = awaited;
  const deadline = performance.now() + withinMs;
  const state = new Map<string, T>();
  let output = '';
  for (let remainingMs = withinMs; remainingMs > 0; remainingMs = deadline - performance.now()) {
    const outcome = await followWatch<T>(kubectl, awaited, remainingMs, state, condition);
    if (outcome === 'met') return [...state.values()];
    output = outcome;
    await pause(tryAgainAfterMs);
  }
  const seen = [...state.values()].map((object) => summary(object));
  throw new Error(`${what}: not within ${seconds(withinMs)}; ${output}last seen:\n${seen.join('\n')}`);
}

/** Requests the current state, a bookmark, and then every change. */
const stateQuery = 'watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
const tryAgainAfterMs = 100;

/** Follows one watch until the condition holds, the watch closes, or the timeout expires. */
async function followWatch<T extends ApiObject>(
  kubectl: Kubectl,
  collection: Collection,
  limitMs: number,
  state: Map<string, T>,
  condition: (objects: readonly T[]) => boolean,
): Promise<string> {
  await using watching = kubectl.start('get', '--raw', collectionPath(collection, stateQuery));
  state.clear();
  let complete = false;
  const isNow = new Promise<'met'>((resolve, reject) => {
    const take = lines((line) => {
      const event = JSON.parse(line) as WatchEvent<T>;
      if (event.type === 'BOOKMARK') complete = true;
      else if (event.type !== 'ERROR') keep(state, event);
      if (complete && condition([...state.values()])) resolve('met');
    });
    watching.onOutput((chunk) => {
      try {
        take(chunk);
      } catch (error) {
        reject(error);
      }
    });
  });
  const timeUp = AbortSignal.timeout(Math.ceil(limitMs));
  const ended = watching.ended().then(() => `kubectl printed ${watching.stderr.trim()}; `);
  const late = new Promise<string>((resolve) => timeUp.addEventListener('abort', () => resolve('')));
  // Awaited here: the watch is disposed of when this function returns.
  return await Promise.race([isNow, ended, late]);
}

function keep<T extends ApiObject>(state: Map<string, T>, { type, object }: WatchEvent<T>): void {
  const key = `${object.metadata.namespace ?? ''}/${object.metadata.name ?? ''}`;
  if (type === 'DELETED') state.delete(key);
  else state.set(key, object);
}

function summary(
  object: ApiObject & { readonly status?: unknown; readonly spec?: { readonly nodeName?: string } },
): string {
  const { name, deletionTimestamp } = object.metadata;
  const going = deletionTimestamp === undefined ? '' : ' (being deleted)';
  const place = object.spec?.nodeName === undefined ? '' : ` on ${object.spec.nodeName}`;
  return `  ${name}${place}${going}: ${inspect(object.status, { depth: 5, breakLength: 160, compact: 6 })}`;
}
