import { networkSettingsKey, newClusterNetworkSettings, resources, upgradedClusterNetworkSettings } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Controller, Plan } from './controller.ts';
import { objectKey } from './object-key.ts';

const [namespace = '', name = ''] = networkSettingsKey.split('/');
/** A new cluster gets its settings in its first second, so an older node means that the cluster was upgraded. */
const newNodeAgeMsMax = 60_000;

/** Creates the ConfigMap with the network settings. A cluster that already runs pods keeps its traffic as it is. */
export const networkSettingsController: Controller = {
  name: 'network-settings',
  watches: [
    { resource: 'namespaces', keys: ({ metadata }) => (metadata.name === namespace ? [networkSettingsKey] : []) },
    {
      resource: 'configmaps',
      keys: (object) => (objectKey(object) === networkSettingsKey ? [networkSettingsKey] : []),
    },
  ],
  reconcile(view, key, now): Plan {
    const { configMaps, namespaces, nodes, pods } = resources;
    if (view.of(namespaces).get(namespace) === undefined || view.of(configMaps).get(key) !== undefined)
      return { writes: [] };
    const isUpgraded =
      view
        .of(pods)
        .list()
        .some(({ status }) => status?.podIP !== undefined) ||
      view
        .of(nodes)
        .list()
        .some(({ metadata }) => now.wallMs - (parseTime(metadata.creationTimestamp) ?? 0) > newNodeAgeMsMax);
    const { publicAddresses: _, ...knownToEarlierServers } = upgradedClusterNetworkSettings;
    const data = isUpgraded ? knownToEarlierServers : { ...newClusterNetworkSettings, podClients: 'none' };
    const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace }, data };
    return { writes: [{ kind: 'create', resource: configMaps.resource, object }] };
  },
};
