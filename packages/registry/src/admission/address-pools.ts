import { type ApiObject, addressPoolsKey, type ConfigMap, loadBalancerPools, resources } from '@berth/api';
import type { AdmissionStep } from './admission-step.ts';

/** Validates the pools of load balancer addresses. */
export const addressPoolsAdmission: AdmissionStep = {
  name: 'address-pools',
  appliesTo: ({ resource }, operation) => resource === resources.configMaps.resource && operation !== 'delete',
  admit(draft, _request, errors) {
    if (`${draft.metadata.namespace}/${draft.metadata.name}` === addressPoolsKey)
      loadBalancerPools(draft as ApiObject as ConfigMap, errors);
  },
};
