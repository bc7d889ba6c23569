import {
  addressPoolsKey,
  type ConfigMap,
  checkDnsZone,
  checkPodClients,
  checkPoolChanges,
  type FieldErrorList,
  networkSettingsKey,
  networkSettingValues,
} from '@berth/api';
import { acmeObjectNames, acmeSettingRules, checkSettings, type ValueRule } from '@berth/api/ingress';
import type { AdmissionStep } from '@berth/registry';
import { drillCeilingKey, parseCeiling, ScenarioFieldError } from '@berth/scenario';
import { clusterDnsKey, dnsSettings } from '../gateway/dns-settings.ts';

interface SettingsConfigMap {
  readonly key: string;
  /** Without it, the ConfigMap cannot be made immutable either. */
  readonly mayDelete: boolean;
  /** A rule for each allowed key of `data`, or the parser of another format, which may throw a `ScenarioError`. */
  readonly schema:
    | Readonly<Record<string, ValueRule>>
    | ((configMap: ConfigMap, before: ConfigMap | undefined, errors: FieldErrorList, clusterDomain: string) => void);
  /** Other ConfigMaps whose key matches get a warning. */
  readonly misspelled?: RegExp;
}

function oneOf(values: readonly string[], absent = ''): ValueRule {
  return (value = absent) => (values.includes(value) ? undefined : `must be one of ${values.join(', ')}`);
}

/** The ConfigMaps with the cluster's settings. Admission and the manual read this table. */
export const settingsConfigMaps: readonly SettingsConfigMap[] = [
  {
    key: networkSettingsKey,
    // Without it, policies would not be enforced.
    mayDelete: false,
    schema: {
      overlay: oneOf(networkSettingValues.overlay),
      policies: oneOf(networkSettingValues.policies),
      ingress: oneOf(networkSettingValues.ingress),
      publicAddresses: oneOf(networkSettingValues.publicAddresses, 'off'),
      podClients: (value = 'all') => checkPodClients(value),
      dnsZone: (value) => (value === undefined ? undefined : checkDnsZone(value)),
    },
  },
  {
    key: `kube-system/${acmeObjectNames.settings}`,
    mayDelete: true,
    schema: acmeSettingRules,
  },
  { key: addressPoolsKey, mayDelete: true, schema: checkPoolChanges, misspelled: /\/berth-ad+res+-?pools?$/ },
  { key: drillCeilingKey, mayDelete: true, schema: ({ data }) => parseCeiling(data) },
  {
    key: clusterDnsKey,
    mayDelete: true,
    schema(configMap, before, errors, domain) {
      if (JSON.stringify(configMap.data) !== JSON.stringify(before?.data)) dnsSettings(configMap, errors, domain);
    },
  },
];

export function settingsAdmission(clusterDomain: string): AdmissionStep {
  return {
    name: 'settings',
    appliesTo: ({ resource }) => resource === 'configmaps',
    admit(draft, { before, context, operation }, errors) {
      const [configMap, key] = [draft as ConfigMap, `${draft.metadata.namespace}/${draft.metadata.name}`];
      const row = settingsConfigMaps.find((each) => each.key === key || each.misspelled?.test(key));
      if (row === undefined || (operation === 'delete' && row.mayDelete)) return;
      if (row.key !== key) return context.warn?.(`the ConfigMap ${key} has no effect: Berth reads only ${row.key}`);
      if (operation === 'delete')
        return errors.forbidden('metadata.name', 'these settings cannot be deleted; edit them');
      if (configMap.immutable && !row.mayDelete) errors.forbidden('immutable', 'these settings must stay editable');
      if (typeof row.schema !== 'function') return checkSettings(row.schema, configMap, errors);
      try {
        row.schema(configMap, before as ConfigMap | undefined, errors, clusterDomain);
      } catch (error) {
        if (!(error instanceof ScenarioFieldError)) throw error;
        errors.unfit(error.field, error.detail);
      }
    },
  };
}
