import {
  type ConfigMap,
  dnsZoneOf,
  networkSettingsKey,
  publicAddressesKey,
  publicAddressOf,
  resources,
} from '@berth/api';
import type { AdmissionStep, ObjectCache, Registry } from '@berth/registry';
import type { Fence, Store } from '@berth/store';
import type { World } from '@berth/world';
import type { Logger } from 'pino';
import { earlierServers } from '../cluster/server-records.ts';

const { configMaps, nodes } = resources;
/** How often the releases of the servers are compared while a node has a public address. */
const checkIntervalMs = 1_000;

/** Rejects a new zone while a server would not send it to its nodes. */
export function dnsZoneAdmission(store: Pick<Store, 'range' | 'status'>, ownName: string): AdmissionStep {
  return {
    name: 'dns-zone-support',
    appliesTo: ({ resource }, operation) => resource === configMaps.resource && operation === 'update',
    async admit(draft, { before }, errors) {
      if (`${draft.metadata.namespace}/${draft.metadata.name}` !== networkSettingsKey) return;
      const zone = dnsZoneOf(draft as ConfigMap);
      if (zone === undefined || zone === dnsZoneOf(before as ConfigMap | undefined)) return;
      const names = (await earlierServers(store, ownName)).join(', ');
      if (names !== '')
        errors.forbidden(
          'data[dnsZone]',
          `a server of an earlier release (${names}) has no public DNS; upgrade all servers first`,
        );
    },
  };
}

export interface PublicAddressLoopOptions {
  readonly cache: Pick<ObjectCache, 'of' | 'onChange'>;
  readonly registry: Pick<Registry, 'create' | 'delete'>;
  readonly store: Pick<Store, 'range' | 'status'>;
  readonly ownName: string;
  readonly fence: Fence;
  readonly world: Pick<World, 'timers'>;
  readonly log: Logger;
}

/** Keeps the ConfigMap `publicAddressesKey` while a node has a public address and all servers support that. */
export function startPublicAddressLoop(options: PublicAddressLoopOptions): AsyncDisposable {
  const { cache, fence, log, ownName, registry, store, world } = options;
  const [namespace = '', name = ''] = publicAddressesKey.split('/');
  const requester = { user: 'system:controller:public-addresses', groups: ['system:servers'] };
  const context = { requester, cause: 'controller:public-addresses', fence };
  const stopping = new AbortController();
  const isUsed = () => cache.of(nodes).list().some(publicAddressOf);
  const isStored = () => cache.of(configMaps).get(publicAddressesKey) !== undefined;
  const reconcile = async (): Promise<void> => {
    const isWanted = isUsed() && (await earlierServers(store, ownName)).length === 0;
    if (isWanted === isStored()) return;
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name } };
    if (isWanted) await registry.create(configMaps, namespace, object, context);
    else await registry.delete(configMaps, { namespace, name }, {}, context);
  };
  let running: Promise<void> | undefined;
  const run = async (): Promise<void> => {
    do {
      await reconcile().catch((error: unknown) =>
        log.warn({ err: error }, `cannot write ${publicAddressesKey}; retrying`),
      );
      await world.timers.sleep(checkIntervalMs, stopping.signal).catch(() => undefined);
    } while (!stopping.signal.aborted && (isUsed() || isStored()));
    running = undefined;
  };
  const listening = cache.onChange(({ after, resource }) => {
    if (resource === nodes.resource && after !== undefined && publicAddressOf(after) !== undefined) running ??= run();
  });
  if (isUsed() || isStored()) running = run();
  return {
    async [Symbol.asyncDispose]() {
      stopping.abort();
      listening[Symbol.dispose]();
      await running;
    },
  };
}
