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
import { useListable } from '../cluster/listable.ts';
import { useViewing } from '../cluster/viewing.ts';
import { allKnown, isForbidden, type Known, mapKnown } from '../model/known.ts';
import { loadBalancerState, type NetworkRoute } from '../model/routes.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { WhenKnown } from '../shell/when-known.tsx';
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

function headingOf(routes: Known<readonly NetworkRoute[]>): string {
  if (routes.state !== 'known' || routes.value.length === 0) return 'Network';
  const items = routes.value;
  const faulty = items.filter(({ health }) => health === 'bad' || health === 'waiting').length;
  return `${counted(items.length, 'route')}${faulty === 0 ? '' : `, ${faulty} not fully served`}`;
}

function LoadBalancers({ routing }: { readonly routing: Routing }): ReactElement {
  const services = useListable<Service>('services', useViewing().namespace);
  const balancers = mapKnown(services, (all) => all.filter(({ spec }) => spec.type === 'LoadBalancer'));
  return (
    <Part title="Load balancers">
      <WhenKnown data={balancers} what="the Services">
        {(items) =>
          items.length === 0 ? (
            <p>No Service has the type LoadBalancer.</p>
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
          )
        }
      </WhenKnown>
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

/** The value is undefined if the ConfigMap does not exist. */
function useSystemConfigMap(key: string): Known<ConfigMap | undefined> {
  const [namespace, name] = key.split('/');
  return mapKnown(useListable<ConfigMap>('configmaps', namespace, `metadata.name=${name}`), ([first]) => first);
}

/** Hidden from users who may not read the ConfigMaps of `kube-system`. */
function Settings(): ReactElement | null {
  const stored = allKnown({
    network: useSystemConfigMap(networkSettingsKey),
    acme: useSystemConfigMap(`kube-system/${acmeObjectNames.settings}`),
    pools: useSystemConfigMap(addressPoolsKey),
  });
  if (stored.state === 'loading' || isForbidden(stored)) return null;
  return (
    <Part title="Cluster settings">
      <WhenKnown data={stored} what="the settings">
        {(maps) => <SettingsTable maps={maps} />}
      </WhenKnown>
    </Part>
  );
}

function SettingsTable({
  maps,
}: {
  readonly maps: Readonly<Record<'network' | 'acme' | 'pools', ConfigMap | undefined>>;
}): ReactElement {
  const acme = acmeSettingsOf(maps.acme);
  const pools = loadBalancerPools(maps.pools);
  const { ingress, overlay, policies, publicAddresses } = networkSettings(maps.network);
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
    <>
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
    </>
  );
}
