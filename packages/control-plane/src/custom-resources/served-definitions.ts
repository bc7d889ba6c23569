import {
  type CustomResourceDefinition,
  customKinds,
  deepEqual,
  type Kind,
  networkSettings,
  networkSettingsKey,
  resources,
  type WebhookConverter,
} from '@berth/api';
import { gatewayDefinitions } from '@berth/api/ingress';
import { snapshotDefinitions, snapshotGroup } from '@berth/api/volume-copy';
import type { KindDirectory, ObjectCache } from '@berth/registry';
import type { Logger } from 'pino';

const { configMaps, customResourceDefinitions } = resources;
const builtIn = new Map(
  [...gatewayDefinitions, ...snapshotDefinitions].map((definition) => [definition.metadata.name ?? '', definition]),
);

export interface ServedDefinitionsOptions {
  readonly cache: ObjectCache;
  readonly kinds: KindDirectory;
  readonly log: Logger;
  /** Creates the client for a CRD's conversion webhook. Returns undefined if the CRD has none. */
  converter?(definition: CustomResourceDefinition): WebhookConverter | undefined;
}

interface Served {
  readonly definition: CustomResourceDefinition;
  readonly kinds: readonly Kind[];
}

/**
 * Serves the kinds of all established CRDs. Each server does this from its own cache. The kinds of a terminating CRD
 * are served until its last object is deleted.
 *
 * A kind of Gateway API without an established CRD is served from its built-in definition, if the network setting
 * `ingress` is `on` or objects of the kind exist. The kinds of snapshots always are.
 */
export function serveDefinitions(options: ServedDefinitionsOptions): Disposable {
  const { cache, kinds, log } = options;
  const served = new Map<string, Served>();
  const definitionOf = (name: string): CustomResourceDefinition | undefined => {
    const stored = cache.of(customResourceDefinitions).get(name);
    if (stored !== undefined && isEstablished(stored)) return stored;
    if (!builtIn.has(name)) return undefined;
    if (name.endsWith(snapshotGroup)) return builtIn.get(name);
    const { ingress } = networkSettings(cache.of(configMaps).get(networkSettingsKey));
    return ingress === 'on' || cache.of(name).list().length > 0 ? builtIn.get(name) : undefined;
  };
  const follow = (name: string): void => {
    const before = served.get(name);
    const wanted = definitionOf(name);
    if (before === undefined && wanted === undefined) return;
    if (before !== undefined && wanted !== undefined && deepEqual(before.definition.spec, wanted.spec)) return;
    try {
      const next = wanted === undefined ? [] : customKinds(wanted, options.converter?.(wanted));
      kinds.replace(before?.kinds ?? [], next);
      if (wanted === undefined) served.delete(name);
      else served.set(name, { definition: wanted, kinds: next });
    } catch (error) {
      log.error({ err: error, definition: name }, 'cannot serve the kinds of a CustomResourceDefinition');
    }
  };
  const listening = cache.onChange(
    ({ key, resource }) => {
      if (resource === customResourceDefinitions.resource) follow(key);
      else if (builtIn.has(resource) && !served.has(resource)) follow(resource);
      else if (resource === configMaps.resource && key === networkSettingsKey)
        for (const name of builtIn.keys()) follow(name);
    },
    { resources: [customResourceDefinitions.resource, configMaps.resource, ...builtIn.keys()] },
  );
  for (const { metadata } of cache.of(customResourceDefinitions).list()) follow(metadata.name);
  for (const name of builtIn.keys()) follow(name);
  return listening;
}

function isEstablished({ status }: CustomResourceDefinition): boolean {
  return (
    status?.conditions?.some((condition) => condition.type === 'Established' && condition.status === 'True') === true
  );
}
