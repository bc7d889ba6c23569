import type { SitePath } from '@berth/api';
import type { ReactElement } from 'react';
import { type MapSite, pathConditions, roundTripText, siteRoute } from '../model/sites.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

interface SiteTableProps {
  readonly sites: readonly MapSite[];
  readonly routing: Routing;
}

export function SiteTable({ routing, sites }: SiteTableProps): ReactElement {
  return (
    <Part title="Sites">
      <DataTable label="Sites" columns={['Site', 'Region', 'Health', 'Nodes ready', 'Servers']} items={sites}>
        {(site) => (
          <tr key={site.name} data-health={site.health}>
            <td className="name">
              <a href={routing.href({ chosen: siteRoute(site) })}>{site.title}</a>
            </td>
            <td>{site.region}</td>
            <td>
              <ConditionText health={site.health} label={site.label} />
            </td>
            <td>
              {site.readyNodes} of {site.nodes.length}
            </td>
            <td>{serversText(site)}</td>
          </tr>
        )}
      </DataTable>
    </Part>
  );
}

export function serversText({ servers }: MapSite): string {
  return servers.map(({ name, ready, role }) => `${name} (${ready ? role || 'follower' : 'not ready'})`).join(', ');
}

interface PathTableProps {
  readonly paths: readonly SitePath[];
  /** Limits the table to the paths of one site. */
  readonly site: MapSite | undefined;
  readonly isSimulated: boolean;
}

export function PathTable({ isSimulated, paths, site }: PathTableProps): ReactElement {
  const shown = site === undefined ? paths : paths.filter(({ sites }) => sites.includes(site.name));
  const roundTrip = isSimulated ? 'Round trip (simulated)' : 'Round trip';
  return (
    <Part title={site === undefined ? 'Paths' : `Paths of ${site.title}`}>
      <DataTable
        label="Paths"
        columns={['Between', 'State', roundTrip, 'Loss', 'Encrypted', 'Details']}
        items={shown}
        firstRows={30}
      >
        {(path) => (
          <tr key={path.sites.join(' ')} data-health={pathConditions[path.state].health}>
            <td className="name">{path.sites.map((name) => name || 'No zone').join(' and ')}</td>
            <td>
              <ConditionText {...pathConditions[path.state]} />
            </td>
            <td>{path.roundTripMs === undefined ? '' : roundTripText(path.roundTripMs)}</td>
            <td>{path.lossRatio === undefined ? '' : `${Math.round(path.lossRatio * 100)}%`}</td>
            <td>{path.encrypted ? 'yes' : 'no'}</td>
            <td className="prose">{detailsOf(path)}</td>
          </tr>
        )}
      </DataTable>
    </Part>
  );
}

function detailsOf({ measured, note, relays, state, unreachable }: SitePath): string {
  return [
    ...(state === 'degraded' ? [`${unreachable} of ${measured} probed node pairs get no reply`] : []),
    ...(relays.length > 0 ? [`through ${relays.join(', ')}`] : []),
    ...(note === undefined ? [] : [note]),
  ].join('; ');
}
