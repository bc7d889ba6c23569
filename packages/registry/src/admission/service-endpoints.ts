import { resources } from '@berth/api';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

/**
 * The Endpoints of a Service are deleted with it, or a new Service of that name would get the old addresses. No controller could do this for a Service
 * without a selector: Endpoints may also be created before their Service.
 */
export const serviceEndpoints: AdmissionStep = {
  name: 'service-endpoints',
  appliesTo: ({ resource }, operation) => resource === resources.services.resource && operation === 'delete',
  release({ metadata: { name, namespace = '' } }, additionalOps) {
    additionalOps.addOperations({ kind: 'delete', from: storageKey(resources.endpoints, { namespace, name }) });
  },
};
