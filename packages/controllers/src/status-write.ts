import { type ApiObject, type Kind, type Stored, sameValue } from '@berth/api';
import type { Write } from './controller.ts';

/** Updates the status of an object, unless it is unchanged. */
export function statusWrites<T extends ApiObject & { readonly status?: object }>(
  { resource }: Kind<T>,
  object: Stored<T>,
  status: NonNullable<T['status']>,
): readonly Write[] {
  return sameValue(object.status, status) ? [] : [{ kind: 'updateStatus', resource, object: { ...object, status } }];
}

/** Omits zero counts, as Kubernetes does in a status. */
export function positiveCounts(counts: Readonly<Record<string, number>>): object {
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
}
