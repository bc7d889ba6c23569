import { ApiError } from '@berth/api';
import { type Consistency, type MemoryStore, memoryStore } from '@berth/store';
import { realWorld, type World } from '@berth/world';
import {
  type AdmissionStep,
  createRegistry,
  type ObjectCache,
  openObjectCache,
  type RegistryOptions,
  type StoredObject,
  type WriteContext,
} from '../../../packages/registry/src/index.ts';
import { PlainObjects } from './plain-objects.ts';

/** The timestamp of everything in these tests, until `advanceClock` is called. */
const startMs: number = Date.UTC(2026, 4, 2, 10, 0, 0);

export interface Fixture extends AsyncDisposable {
  readonly store: MemoryStore;
  readonly cache: ObjectCache;
  readonly registry: PlainObjects;
  advanceClock(ms: number): void;
}

interface FixtureOptions extends Partial<Omit<RegistryOptions, 'admission'>> {
  readonly admission?: (cache: ObjectCache) => readonly AdmissionStep[];
}

/** A registry over a store that has only the namespace `default`. The clock is frozen; randomness is real. */
export async function openTestRegistry({ admission, ...options }: FixtureOptions = {}): Promise<Fixture> {
  let wallMs = startMs;
  const world: World = { ...realWorld, clock: { monotonicMs: () => wallMs - startMs, wallMs: () => wallMs } };
  const store = memoryStore(realWorld);
  const cache = openObjectCache({ store, world });
  const registry = new PlainObjects(createRegistry({ store, world, ...options, admission: admission?.(cache) ?? [] }));
  await registry.create('namespaces', undefined, { metadata: { name: 'default' } }, admin);
  return {
    store,
    cache,
    registry,
    advanceClock(ms) {
      wallMs += ms;
    },
    async [Symbol.asyncDispose]() {
      await cache[Symbol.asyncDispose]();
      await store[Symbol.asyncDispose]();
    },
  };
}

/** An object as a client would write it. */
export interface SentTest {
  readonly metadata: object;
  readonly [field: string]: unknown;
}

export const admin: WriteContext = {
  requester: { user: 'berth-admin', groups: ['system:masters'] },
  cause: 'user:berth-admin',
};

export const newest: Consistency = { kind: 'linearizable' };

/** Adds a node with capacity for pods. */
export async function addNode(registry: PlainObjects, name = 'n1', allocatable: object = {}): Promise<StoredObject> {
  const node = {
    metadata: { name },
    status: { allocatable: { cpu: '4', memory: '8Gi', pods: '110', ...allocatable } },
  };
  return await registry.create('nodes', undefined, node, admin);
}

/** The code, reason and message of the error that a client would receive. */
export async function rejectionOf(work: Promise<unknown>): Promise<{ code: number; reason: string; message: string }> {
  try {
    await work;
  } catch (error) {
    if (error instanceof ApiError) return { code: error.code, reason: error.reason, message: error.message };
    throw error;
  }
  throw new Error('expected the request to be rejected');
}

export function configMap(name: string, data: Readonly<Record<string, string>> = {}): SentTest {
  return { metadata: { name }, data };
}

export function pod(name: string, spec: object = {}, metadata: object = {}): SentTest {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, ...metadata },
    spec: { containers: [{ name: 'c', image: 'web:1' }], ...spec },
  };
}

export function deployment(name: string, replicas = 3): SentTest {
  const labels = { app: name };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'web:1' }] } },
    },
  };
}

export function service(name: string, spec: object = {}): SentTest {
  return { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { ports: [{ port: 80 }], ...spec } };
}

/** A field of an object whose type the test does not care about. */
export function at(object: StoredObject | undefined, ...path: readonly string[]): unknown {
  return path.reduce<unknown>((value, field) => (value as Record<string, unknown> | undefined)?.[field], object);
}
