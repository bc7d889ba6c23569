import {
  type ApiObject,
  acmeObjectNames,
  type ConfigMap,
  checkAcmeSettings,
  networkSettings,
  networkSettingsKey,
  resources,
} from '@berth/api';
import type { AdmissionStep } from './admission-step.ts';

/** Validates the ACME and network settings. The latter cannot be deleted, because policies would then not be enforced. */
export const networkSettingsAdmission: AdmissionStep = {
  name: 'network-settings',
  appliesTo: ({ resource }) => resource === resources.configMaps.resource,
  admit(draft, { operation }, errors) {
    const key = `${draft.metadata.namespace}/${draft.metadata.name}`;
    const configMap = draft as ApiObject as ConfigMap;
    if (key === `kube-system/${acmeObjectNames.settings}` && operation !== 'delete')
      checkAcmeSettings(configMap, errors);
    if (key !== networkSettingsKey) return;
    if (operation === 'delete')
      errors.forbidden('metadata.name', 'the network settings cannot be deleted; change them with "berth network set"');
    else if (configMap.immutable === true) errors.forbidden('immutable', 'the network settings must stay editable');
    else networkSettings(configMap, errors);
  },
};
