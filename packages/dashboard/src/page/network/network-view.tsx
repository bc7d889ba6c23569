import {
  addressPoolAnnotation,
  addressPoolsKey,
  type ConfigMap,
  formatIpv4,
  loadBalancerPools,
  networkSettings,
  networkSettingsKey,
  type Service,
} from '@berth/api';
import { acmeObjectNames, acmeSettingsOf } from '@berth/api/ingress';
import { counted } from '@berth/scenario';
import type { ReactElement } from 'react';
import { emptyText, useListable } from '../cluster/listable.ts';
import type { Objects } from '../cluster/object-source.ts';
import { useViewing } from '../cluster/viewing.ts';
import { loadBalancerState, type NetworkRoute } from '../model/routes.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import '../style/network.css';
import { useRoutes } from '../cluster/use-routes.ts';
import { PolicyList } from './policy-list.tsx';
import { ReachForm } from './reach-form.tsx';
import { Lines, RouteList } from './route-list.tsx';

/** How traffic enters the cluster, and which connections the policies allow within it. */
export function NetworkView({ routing }: { readonly routing: Routing }): ReactElement {
  const routes = useRoutes();
  return (
    <div className="parts">
      <header className="opening">
        <h1>{headingOf(routes)}</h1>
      </header>
      <RouteList routes={routes} routing={routing} />
      <LoadBalancers routing={routing} />
      <PolicyList routing={routing} />
      <ReachForm routing={routing} />
      <Settings />
    </div>
  );
}

function headingOf({ items }: Objects<NetworkRoute>): string {
  if (items.length === 0) return 'Network';
  const faulty = items.filter(({ health }) => health === 'bad' || health === 'waiting').length;
  return `${counted(items.length, 'route')}${faulty === 0 ? '' : `, ${faulty} not fully served`}`;
}

function LoadBalancers({ routing }: { readonly routing: Routing }): ReactElement {
  const services = useListable<Service>('services', useViewing().namespace);
  const items = services.items.filter(({ spec }) => spec.type === 'LoadBalancer');
  return (
    <Part title="Load balancers">
      {items.length === 0 ? (
        <p>{emptyText(services, 'No Service has the type LoadBalancer.')}</p>
      ) : (
        <DataTable
          label="Load balancers"
          columns={['Service', 'Addresses', 'Ports', 'Requested pool', 'State']}
          items={items}
        >
          {(service) => {
            const { metadata, spec } = service;
            const { addresses, health, label, message } = loadBalancerState(service);
            return (
              <tr key={metadata.uid} data-health={health}>
                <td>
                  <ObjectLink kindId="services" metadata={metadata} routing={routing} />
                </td>
                <td className="name">
                  <Lines texts={addresses} />
                </td>
                <td>{spec.ports?.map(({ port, protocol = 'TCP' }) => `${port}/${protocol}`).join(', ')}</td>
                <td>{metadata.annotations?.[addressPoolAnnotation]}</td>
                <td className="prose">
                  <ConditionText health={health} label={label} />
                  <small>{message}</small>
                </td>
              </tr>
            );
          }}
        </DataTable>
      )}
    </Part>
  );
}

const meanings = {
  overlay: { on: 'Pod traffic between sites uses encrypted tunnels.', off: 'Pod traffic uses plain routes.' },
  policies: {
    enforce: 'Nodes drop the traffic that policies deny.',
    audit: 'Nodes count the traffic that policies deny, and deliver it.',
  },
  ingress: {
    on: 'The built-in proxy also serves Ingresses without a class, unless another class is the default.',
    explicit: 'The built-in proxy serves only routes that name its class.',
    off: 'The built-in proxy serves no route.',
  },
  publicAddresses: {
    on: 'Load balancers and Ingresses use the public addresses of the nodes.',
    off: 'Only tunnels use the public addresses of the nodes.',
  },
} as const;

function useSystemConfigMap(key: string): Objects<ConfigMap> {
  const [namespace, name] = key.split('/');
  return useListable<ConfigMap>('configmaps', namespace, `metadata.name=${name}`);
}

/** Hidden from users who may not read the ConfigMaps of `kube-system`. */
function Settings(): ReactElement | null {
  const stored = useSystemConfigMap(networkSettingsKey);
  const acme = acmeSettingsOf(useSystemConfigMap(`kube-system/${acmeObjectNames.settings}`).items[0]);
  const pools = loadBalancerPools(useSystemConfigMap(addressPoolsKey).items[0]);
  if (stored.state === 'loading' || stored.state === 'denied') return null;
  const { ingress, overlay, policies, publicAddresses } = networkSettings(stored.items[0]);
  const rows: readonly (readonly [name: string, value: string, meaning: string])[] = [
    ['overlay', overlay, meanings.overlay[overlay]],
    ['policies', policies, meanings.policies[policies]],
    ['ingress', ingress, meanings.ingress[ingress]],
    ['publicAddresses', publicAddresses, meanings.publicAddresses[publicAddresses]],
    [
      'Automatic HTTPS',
      acme ? 'on' : 'off',
      acme ? `Certificates come from ${acme.directory}.` : 'No certificate is ordered.',
    ],
    ...pools.map(({ isDefault, name, namespaces, ranges }) => {
      const addresses = ranges.map(({ first, last }) => [...new Set([first, last])].map(formatIpv4).join('-'));
      const users = namespaces === undefined ? 'all namespaces' : namespaces.join(', ');
      return [
        `Address pool ${name}`,
        addresses.join(', '),
        `${isDefault ? 'The default pool, for' : 'For'} ${users}.`,
      ] as const;
    }),
  ];
  return (
    <Part title="Cluster settings">
      <DataTable label="Cluster settings" columns={['Setting', 'Value', 'Effect']} items={rows}>
        {([name, value, meaning]) => (
          <tr key={name}>
            <td>{name}</td>
            <td className="name">{value}</td>
            <td className="prose">{meaning}</td>
          </tr>
        )}
      </DataTable>
      <p>
        Change them with <code>berth network set</code> and <code>berth network acme</code>.
      </p>
    </Part>
  );
}
