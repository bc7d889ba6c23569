import {
  type CustomResourceDefinition,
  customKinds,
  deepEqual,
  type Kind,
  resources,
  type Stored,
  type WebhookConverter,
} from '@berth/api';
import type { KindDirectory, ObjectCache } from '@berth/registry';
import type { Logger } from 'pino';

const { customResourceDefinitions } = resources;

export interface ServedDefinitionsOptions {
  readonly cache: ObjectCache;
  readonly kinds: KindDirectory;
  readonly log: Logger;
  /** Creates the client for a CRD's conversion webhook. Returns undefined if the CRD has none. */
  converter?(definition: CustomResourceDefinition): WebhookConverter | undefined;
}

interface Served {
  readonly definition: Stored<CustomResourceDefinition>;
  readonly kinds: readonly Kind[];
}

/**
 * Serves the kinds of all established CRDs. Each server does this from its own cache. The kinds of a terminating CRD
 * are served until its last object is deleted.
 */
export function serveDefinitions(options: ServedDefinitionsOptions): Disposable {
  const { cache, kinds, log } = options;
  const served = new Map<string, Served>();
  const follow = (name: string, definition: Stored<CustomResourceDefinition> | undefined): void => {
    const before = served.get(name);
    const wanted = definition !== undefined && isEstablished(definition) ? definition : undefined;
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
  const listening = cache.onChange(({ after, key, resource }) => {
    if (resource === customResourceDefinitions.resource) follow(key, after === undefined ? undefined : current(key));
  });
  const current = (key: string): Stored<CustomResourceDefinition> | undefined =>
    cache.of(customResourceDefinitions).get(key);
  for (const definition of cache.of(customResourceDefinitions).list()) follow(definition.metadata.name, definition);
  return listening;
}

function isEstablished({ status }: CustomResourceDefinition): boolean {
  return (
    status?.conditions?.some((condition) => condition.type === 'Established' && condition.status === 'True') === true
  );
}
