import { type ApiObject, type ConfigMap, networkSettings, networkSettingsKey, resources } from '@berth/api';
import type { AdmissionStep } from './admission-step.ts';

/** Validates the network settings. They cannot be deleted, because policies would then no longer be enforced. */
export const networkSettingsAdmission: AdmissionStep = {
  name: 'network-settings',
  appliesTo: ({ resource }) => resource === resources.configMaps.resource,
  admit(draft, { operation }, errors) {
    if (`${draft.metadata.namespace}/${draft.metadata.name}` !== networkSettingsKey) return;
    const configMap = draft as ApiObject as ConfigMap;
    if (operation === 'delete')
      errors.forbidden('metadata.name', 'the network settings cannot be deleted; change them with "berth network set"');
    else if (configMap.immutable === true) errors.forbidden('immutable', 'the network settings must stay editable');
    else networkSettings(configMap, errors);
  },
};
