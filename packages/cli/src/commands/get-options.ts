import type { ResourceInfo } from '@berth/client';
import type { ApiClient } from '../client/api-client.ts';

export interface GetOptions {
  readonly namespace?: string;
  readonly allNamespaces?: boolean;
  readonly selector?: string;
  readonly fieldSelector?: string;
  readonly output?: 'wide' | 'yaml' | 'json' | 'name';
  readonly showManagedFields?: boolean;
  readonly watch?: boolean;
  /** A revision or an RFC 3339 time; see `namedMoment`. */
  readonly at?: string;
}

/** The namespace to query; undefined for cluster-scoped resources and for all namespaces. */
export function namespaceOf(
  client: Pick<ApiClient, 'namespace'>,
  resource: ResourceInfo,
  options: GetOptions,
): string | undefined {
  return resource.namespaced && options.allNamespaces !== true ? (options.namespace ?? client.namespace) : undefined;
}
