import type { HealthResponse } from '@berth/api/health';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import type { Application } from '../model/applications.ts';
import { type Known, unlessStale } from '../model/known.ts';

const everyMs = 5_000;

/** The health model for the namespace of an application or a stack. Nothing is requested for a past time. */
export function useHealth({ health, namespace }: Pick<Application, 'health' | 'namespace'>): Known<HealthResponse> {
  const isNow = useViewing().moment.kind === 'now';
  const path = `/berth/v1/health?namespace=${encodeURIComponent(namespace)}`;
  return unlessStale(useApiQuery<HealthResponse>(isNow ? path : undefined, { everyMs, of: health }));
}
