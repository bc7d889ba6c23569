import { createRegistry, type ObjectCache, openObjectCache, type Registry, type WriteContext } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { realWorld } from '@berth/world';
import { Registry as MetricsRegistry } from 'prom-client';
import { LocalNode } from '../../../../test/support/control-plane/local-node.ts';
import { PlainObjects } from '../../../../test/support/registry/plain-objects.ts';
import { admissionMetrics } from '../../src/admission/admission-metrics.ts';
import { dynamicAdmission } from '../../src/admission/dynamic-admission.ts';
import { cachedAuthorizer } from '../../src/authz/authorization.ts';
import { newestState } from '../../src/authz/newest-state.ts';
import { networkOutbound } from '../../src/webhooks/network-outbound.ts';

type Sent = Readonly<Record<string, unknown>> & { readonly metadata: object };

export interface AdmissionCluster extends AsyncDisposable {
  readonly registry: Registry;
  readonly objects: PlainObjects;
  readonly cache: ObjectCache;
  readonly metrics: MetricsRegistry;
  /** The warnings and audit annotations of all requests. */
  readonly warnings: string[];
  readonly notes: Map<string, string>;
  readonly context: WriteContext;
  /** Creates an object, in `default` if it is namespaced, and waits until the cache has it. */
  put(resource: string, object: Sent): Promise<void>;
}

/** A registry with dynamic admission, over an empty store with the namespace `default`. */
export async function openAdmissionCluster(): Promise<AdmissionCluster> {
  const world = realWorld;
  const store = memoryStore(world);
  const cache = openObjectCache({ store, world });
  const metrics = new MetricsRegistry();
  const registry: Registry = createRegistry({
    store,
    world,
    dynamicAdmission: dynamicAdmission({
      cache,
      world,
      webhooks: { cache, world, outbound: networkOutbound(new LocalNode().openStream) },
      metrics: admissionMetrics(metrics),
      kinds: () => registry.kinds,
      newest: newestState({ store, cache, world }),
      authorizerFor: (requester) => cachedAuthorizer(cache, requester),
    }),
  });
  const objects = new PlainObjects(registry);
  const warnings: string[] = [];
  const notes = new Map<string, string>();
  const context: WriteContext = {
    requester: { user: 'ann', groups: ['system:masters'] },
    cause: 'user:ann',
    warn: (message) => void warnings.push(message),
    annotate: (key, value) => void notes.set(key, value),
  };
  const put = async (resource: string, object: Sent): Promise<void> => {
    const { namespaced } = registry.kinds.of(resource);
    const { metadata } = await objects.create(resource, namespaced ? 'default' : undefined, object, context);
    await cache.waitFor(Number(metadata.resourceVersion) as Parameters<ObjectCache['waitFor']>[0]);
  };
  await put('namespaces', { metadata: { name: 'default', labels: { env: 'prod' } } });
  return {
    registry,
    objects,
    cache,
    metrics,
    warnings,
    notes,
    context,
    put,
    async [Symbol.asyncDispose]() {
      await cache[Symbol.asyncDispose]();
      await store[Symbol.asyncDispose]();
    },
  };
}
