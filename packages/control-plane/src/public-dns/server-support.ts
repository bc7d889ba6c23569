import { type ConfigMap, dnsZoneOf, networkSettings, networkSettingsKey, resources } from '@berth/api';
import type { AdmissionStep } from '@berth/registry';
import type { Store } from '@berth/store';
import { earlierServers } from '../cluster/server-records.ts';

/**
 * The network settings in use that need all servers. One of an earlier release sends its nodes no zone, and with a
 * public address in a status, they would stop serving their private ones.
 */
export function publicSettings(settings: ConfigMap | undefined): readonly string[] {
  return [
    ...(networkSettings(settings).publicAddresses === 'on' ? ['publicAddresses'] : []),
    ...(dnsZoneOf(settings) === undefined ? [] : ['dnsZone']),
  ];
}

/** Rejects a new value for one of those settings while a server has an earlier release. */
export function publicSettingsAdmission(store: Pick<Store, 'range' | 'status'>, ownName: string): AdmissionStep {
  return {
    name: 'public-settings-support',
    appliesTo: ({ resource }, operation) => resource === resources.configMaps.resource && operation === 'update',
    async admit(draft, { before }, errors) {
      if (`${draft.metadata.namespace}/${draft.metadata.name}` !== networkSettingsKey) return;
      const [settings, stored] = [draft as ConfigMap, before as ConfigMap | undefined];
      const changed = publicSettings(settings).find((name) => settings.data?.[name] !== stored?.data?.[name]);
      if (changed === undefined) return;
      const names = (await earlierServers(store, ownName)).join(', ');
      if (names !== '')
        errors.forbidden(
          `data[${changed}]`,
          `a server of an earlier release (${names}) does not support this setting; upgrade all servers first`,
        );
    },
  };
}
