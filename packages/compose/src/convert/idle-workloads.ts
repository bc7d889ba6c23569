import type { ApiObject } from '@berth/api';

/**
 * On the workload of a service that no enabled profile starts. It has no replicas, and only gives `berth stack run` its
 * pod template. Servers of 0.4.0 would warn of a new annotation.
 */
export const idleLabel = 'berth.dev/idle';

export function isIdle({ metadata }: Pick<ApiObject, 'metadata'>): boolean {
  return metadata.labels?.[idleLabel] !== undefined;
}
