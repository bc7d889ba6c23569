import { type ConfigMap, resources, type Stored } from '@berth/api';
import type { Controller, NewObject, Plan, View, Write } from '@berth/controllers';
import type { Registry } from '@berth/registry';
import type { LoopRegistry } from '../../src/loops/loop-ports.ts';
import { admin, LoopCluster } from './loop-cluster.ts';

export const namespace = 'default';

export function configMap(name: string, value: string): NewObject & { readonly data: object } {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace }, data: { value } };
}

export function creation(metadata: object): Write {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, ...metadata } };
  return { kind: 'create', resource: 'configmaps', object };
}

/** Keeps a copy of every config map that asks for one: `a` and `copy-of-a`. */
export const copier: Controller = {
  name: 'copier',
  watches: [{ resource: 'configmaps', keys: ({ metadata }) => [metadata.name.replace('copy-of-', '')] }],
  reconcile(view, key): Plan {
    const source = view.of(resources.configMaps).get(`${namespace}/${key}`);
    const copy = view.of(resources.configMaps).get(`${namespace}/copy-of-${key}`);
    if (source === undefined) return { writes: [] };
    if (copy === undefined) {
      const object = configMap(`copy-of-${key}`, source.data?.['value'] ?? '');
      return { writes: [{ kind: 'create', resource: 'configmaps', object }] };
    }
    if (copy.data?.['value'] === source.data?.['value']) return { writes: [] };
    const object: Stored<ConfigMap> = { ...copy, data: source.data ?? {} };
    return { writes: [{ kind: 'update', resource: 'configmaps', object }] };
  },
};

/** A controller with one key, which is reconciled at startup. */
export function standing(reconcile: (view: View) => Plan, rejected?: NonNullable<Controller['rejected']>): Controller {
  return {
    name: 'standing',
    watches: [{ resource: 'configmaps', keys: () => ['*'] }],
    initialKeys: ['*'],
    reconcile,
    ...(rejected === undefined ? {} : { rejected }),
  };
}

export async function open(options: ConstructorParameters<typeof LoopCluster>[0]): Promise<LoopCluster> {
  const cluster = new LoopCluster(options);
  await cluster.create('namespaces', undefined, { metadata: { name: namespace } });
  return cluster;
}

export async function setValue(cluster: LoopCluster, name: string, value: string): Promise<void> {
  const ref = { resource: 'configmaps', namespace, name };
  await cluster.registry.modify(ref, 'object', (object) => ({ ...object, data: { value } }), admin);
}

export function valueIn(cluster: LoopCluster, name: string): string | undefined {
  return cluster.cache.of(resources.configMaps).get(`${namespace}/${name}`)?.data?.['value'];
}

/** Lets each write of the loops wait until the test opens the gate. */
export function gated(): {
  readonly around: (registry: Registry) => LoopRegistry;
  open(): void;
  readonly arrived: number;
} {
  let arrived = 0;
  const gate = Promise.withResolvers<void>();
  const wait = async (): Promise<void> => {
    arrived += 1;
    await gate.promise;
  };
  return {
    around: (registry) => ({
      ...registry,
      create: async (...given) => await wait().then(() => registry.create(...given)),
      replace: async (...given) => await wait().then(() => registry.replace(...given)),
    }),
    open: () => gate.resolve(),
    get arrived() {
      return arrived;
    },
  };
}
