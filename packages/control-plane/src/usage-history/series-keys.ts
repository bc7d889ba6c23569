import { type UsageColumn, usageColumns } from '@berth/api/health';

/**
 * Series are grouped by the UID of their namespace, so a new namespace does not inherit the history of an earlier one
 * with its name. This group has the cluster and the nodes.
 */
export const clusterGroup = '';

/** The key of a series within its group. No name contains a slash. */
export const seriesKeys = {
  total: 'total',
  node: (name: string): string => `node/${name}`,
  pod: (name: string): string => `pod/${name}`,
  claim: (name: string): string => `claim/${name}`,
  /** `resource` includes the API group. */
  workload: (resource: string, name: string): string => `workload/${resource}/${name}`,
  route: (kind: string, name: string, service: string): string => `route/${kind}/${name}/${service}`,
  revision: (replicaSet: string): string => `revision/${replicaSet}`,
} as const;

/** The position of each usage column. */
export const columnOf = Object.fromEntries(usageColumns.map((name, index) => [name, index])) as Readonly<
  Record<UsageColumn, number>
>;
