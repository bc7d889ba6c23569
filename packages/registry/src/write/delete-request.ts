import { type ApiError, type DeleteOptions, FieldErrorList, invalid } from '@berth/api';
import type { DeleteRequest } from '../contract/registry.ts';

export function deleteRequestOf(options: DeleteOptions): DeleteRequest {
  const { gracePeriodSeconds, preconditions } = options;
  const propagation = propagationOf(options);
  return {
    ...(gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds }),
    ...(propagation === undefined ? {} : { propagation }),
    ...(preconditions === undefined ? {} : { preconditions }),
  };
}

/** `orphanDependents` is the deprecated way to select two of the three policies. */
function propagationOf({ orphanDependents, propagationPolicy }: DeleteOptions): DeleteRequest['propagation'] {
  if (propagationPolicy === undefined) {
    if (orphanDependents === undefined) return undefined;
    return orphanDependents ? 'Orphan' : 'Background';
  }
  if (orphanDependents !== undefined) throw bothPolicies(propagationPolicy);
  return propagationPolicy as DeleteRequest['propagation'];
}

function bothPolicies(policy: string): ApiError {
  const errors = new FieldErrorList();
  errors.invalid('propagationPolicy', policy, 'orphanDependents and deletionPropagation cannot be both set');
  return invalid({ group: '', kind: 'DeleteOptions' }, '', errors.errors);
}
