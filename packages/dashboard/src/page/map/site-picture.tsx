import type { SitePath } from '@berth/api';
import { type ReactElement, useLayoutEffect, useRef, useState } from 'react';
import { curveBetween, mapLayout, type Place } from '../model/map-layout.ts';
import { isPathFaulty, type MapSite, pathText, siteRoute } from '../model/sites.ts';
import { moveFocus } from '../shell/arrow-keys.ts';
import { Mark } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';

interface SitePictureProps {
  readonly sites: readonly MapSite[];
  /** The worst first. */
  readonly paths: readonly SitePath[];
  readonly chosen: MapSite | undefined;
  /** The site whose paths are drawn if there are too many to draw all. */
  readonly origin: MapSite | undefined;
  readonly routing: Routing;
}

/** Up to this many sites, every path is drawn with its round trip. */
export const allPathsSitesMax = 4;

/** Two columns of sites need this width. */
const widthMin = 280;
/** In a narrower picture, the labels of the paths would cover each other. */
const labelledWidthMin = 640;

/** The sites, and the paths between them. The tables below it have the same facts. */
export function SitePicture({ chosen, origin, paths, routing, sites }: SitePictureProps): ReactElement {
  const frame = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(800);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(Math.max(widthMin, frame.current?.clientWidth ?? 0));
    const observer = new ResizeObserver(measure);
    if (frame.current !== null) observer.observe(frame.current);
    measure();
    return () => observer.disconnect();
  }, []);
  const regionNames = sites.map(({ region }) => region);
  const { height, places, regions } = mapLayout(regionNames, width);
  const placeOf = new Map(sites.map(({ name }, index) => [name, places[index]]));
  const downSites = new Set(sites.filter(({ label }) => label === 'Down').map(({ name }) => name));
  const showsAll = sites.length <= allPathsSitesMax;
  const isOwn = (path: SitePath): boolean => origin !== undefined && path.sites.includes(origin.name);
  const drawn = paths.toReversed().flatMap((path) => {
    const [from, to] = path.sites.map((name) => placeOf.get(name));
    if (from === undefined || to === undefined || !(showsAll || isOwn(path) || isPathFaulty(path))) return [];
    // The many paths of a site that is down must not hide the other faults.
    const isFaint = !showsAll && !isOwn(path) && path.sites.some((name) => downSites.has(name));
    return [{ path, isFaint, key: path.sites.join(' '), curve: curveBetween(from, to, width) }];
  });
  const pathTo = (site: MapSite): SitePath | undefined =>
    showsAll || site === origin ? undefined : paths.find((path) => isOwn(path) && path.sites.includes(site.name));
  return (
    <div className="site-picture" ref={frame} style={{ height }}>
      <svg width={width} height={height} aria-hidden="true">
        {regions.map(({ name, ...box }) => (
          <g className="region" key={`${name} ${box.x} ${box.y}`}>
            <rect {...box} />
            <text x={box.x + 8} y={box.y + 17}>
              {name}
            </text>
          </g>
        ))}
        {drawn.map(({ curve, isFaint, key, path }) => (
          <path key={key} className="path" d={curve.d} data-state={path.state} data-faint={isFaint} />
        ))}
        {(showsAll && width >= labelledWidthMin ? drawn : []).map(({ curve, key, path }) => (
          // With four sites, two paths cross in the middle.
          <text key={key} className="path-label" {...curve.at(sites.length === 4 ? 0.36 : 0.5)}>
            {pathText(path)}
          </text>
        ))}
      </svg>
      <ul aria-label="Sites" onKeyDown={(event) => moveFocus(event, 'a.map-site')}>
        {sites.map((site, index) => (
          <SiteCard
            key={site.name}
            site={site}
            place={places[index] as Place}
            path={pathTo(site)}
            isChosen={site === chosen}
            href={routing.href({ chosen: site === chosen ? [] : siteRoute(site) })}
          />
        ))}
      </ul>
    </div>
  );
}

interface SiteCardProps {
  readonly site: MapSite;
  readonly place: Place;
  /** The path from the site whose paths are drawn. */
  readonly path: SitePath | undefined;
  readonly isChosen: boolean;
  readonly href: string;
}

function SiteCard({ href, isChosen, path, place, site }: SiteCardProps): ReactElement {
  const { health, kind, label, nodes, readyNodes, servers, title } = site;
  const count = `${readyNodes === nodes.length ? '' : `${readyNodes}/`}${nodes.length} node${nodes.length === 1 ? '' : 's'}`;
  const state = kind === 'node' ? label : health === 'good' ? count : `${label}, ${readyNodes}/${nodes.length}`;
  return (
    <li style={{ left: place.x, top: place.y, width: place.width, height: place.height }}>
      <a className="map-site" href={href} aria-current={isChosen} data-health={health} title={title}>
        <span className="site-name">
          <Mark health={health} />
          <span className="name">{title}</span>
        </span>{' '}
        <small>{state}</small>{' '}
        <span className="site-notes">
          {servers.length === 0 ? null : <ServerBadge servers={servers} />}{' '}
          {path === undefined ? null : <small data-state={path.state}>{pathText(path)}</small>}
        </span>
      </a>
    </li>
  );
}

function ServerBadge({ servers }: Pick<MapSite, 'servers'>): ReactElement {
  const hasLeader = servers.some(({ role }) => role === 'leader');
  const isUp = servers.some(({ ready }) => ready);
  const several = `${servers.length} servers`;
  const text = hasLeader
    ? servers.length === 1
      ? 'Leader'
      : `Leader +${servers.length - 1}`
    : servers.length === 1
      ? 'Server'
      : several;
  return (
    <span className="server-badge" data-leader={hasLeader} data-up={isUp}>
      {text}
      {isUp ? null : <span className="unseen"> down</span>}
    </span>
  );
}
