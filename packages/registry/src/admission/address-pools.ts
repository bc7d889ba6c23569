import { type ApiObject, addressPoolsKey, type ConfigMap, checkPoolChanges, resources } from '@berth/api';
import type { AdmissionStep } from './admission-step.ts';

/** Validates the pools of load balancer addresses. */
export const addressPoolsAdmission: AdmissionStep = {
  name: 'address-pools',
  appliesTo: ({ resource }, operation) => resource === resources.configMaps.resource && operation !== 'delete',
  admit(draft, { before, context }, errors) {
    const key = `${draft.metadata.namespace}/${draft.metadata.name}`;
    if (key === addressPoolsKey)
      checkPoolChanges(draft as ApiObject as ConfigMap, before as ApiObject as ConfigMap | undefined, errors);
    else if (/\/berth-ad+res+-?pools?$/.test(key))
      context.warn?.(`the ConfigMap ${key} has no effect: Berth reads address pools only from ${addressPoolsKey}`);
  },
};
