import { type SiteNetwork, type SitePathState, siteNetworkPath } from '@berth/api';
import { type HealthResponse, nodeProblems } from '@berth/api/health';
import { counted } from '@berth/scenario';
import { type ReactElement, useMemo } from 'react';
import { usePermissions } from '../cluster/permissions.ts';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useObjects, useViewing } from '../cluster/viewing.ts';
import { type Known, mapKnown, unlessStale } from '../model/known.ts';
import {
  chosenSite,
  isPathFaulty,
  type MapSite,
  orderedPaths,
  pathConditions,
  sitesOf,
  stateCondition,
  uncheckedSitesOf,
} from '../model/sites.ts';
import { ConditionText } from '../shell/mark.tsx';
import { Empty } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, StaleNote, UnknownView } from '../shell/when-known.tsx';
import '../style/map.css';
import { DrillList } from './drill-list.tsx';
import { ZoneChecks } from './loss-plan.tsx';
import { ProblemList, SitePanel } from './site-panel.tsx';
import { allPathsSitesMax, SitePicture } from './site-picture.tsx';
import { PathTable, SiteTable } from './site-tables.tsx';

const everyMs = 4_000;

/** The data centers with their health and servers, the paths between them, and what the loss of one would do. */
export function MapView({ routing }: { readonly routing: Routing }): ReactElement {
  const isNow = useViewing().moment.kind === 'now';
  const nodes = useObjects('nodes', 'summary');
  const seesPaths = usePermissions(undefined)?.({ verb: 'get', path: siteNetworkPath });
  const checked = useApiQuery<HealthResponse>(isNow ? '/berth/v1/health' : undefined, { everyMs });
  const network = unlessStale(
    useApiQuery<SiteNetwork>(isNow && seesPaths === true ? siteNetworkPath : undefined, { everyMs }),
  );
  const health = useMemo(() => unlessStale(checked), [checked]);
  const allSites = useMemo(
    () =>
      mapKnown(nodes, (all) => {
        if (health.state === 'known') return sitesOf(all, health.value.controlPlane.servers, health.value.problems);
        return isNow ? uncheckedSitesOf(all) : sitesOf(all, [], nodeProblems(all));
      }),
    [nodes, health, isNow],
  );
  const measured = network.state === 'known' ? network.value : undefined;
  const paths = useMemo(() => (measured === undefined ? [] : orderedPaths(measured.paths)), [measured]);
  if (allSites.state !== 'known')
    return (
      <UnknownView data={allSites} what="the nodes">
        The workloads of your namespace are under Applications.
      </UnknownView>
    );
  const sites = allSites.value;
  if (sites.length === 0) return <Empty title="No node has joined yet">The map shows the zones of the nodes.</Empty>;
  const chosen = chosenSite(sites, routing.route.chosen);
  const withLeader = sites.find(({ servers }) => servers.some(({ role }) => role === 'leader'));
  const origin = chosen ?? [withLeader, ...sites].find((site) => site !== undefined && site.readyNodes > 0);
  const faulty = paths.filter(isPathFaulty).length;
  return (
    <div className="parts">
      <header className="opening">
        <h1>
          {headingOf(sites)}
          {faulty === 0 ? '' : `, ${counted(faulty, 'path')} down or impaired`}
        </h1>
        <StaleNote data={nodes} what="the nodes" />
        <RollUp health={health} />
      </header>
      <div className="map">
        <figure>
          <SitePicture sites={sites} paths={paths} chosen={chosen} origin={origin} routing={routing} />
          <figcaption>
            {paths.length === 0 ? null : <PathLegend />}
            {paths.length === 0 || sites.length <= allPathsSitesMax || origin === undefined ? null : (
              <p>The map shows all faulty paths, and the paths and round trips from {origin.title}.</p>
            )}
            <PathNotes sites={sites} network={network} isNow={isNow} seesPaths={seesPaths} />
          </figcaption>
        </figure>
        <div className="map-side">
          {chosen === undefined ? (
            <section className="map-panel" aria-label="Cluster">
              <h2>Cluster</h2>
              {health.state === 'known' && <ProblemList problems={health.value.problems} routing={routing} />}
              <p>Select a site for its details and for the effect of its loss.</p>
            </section>
          ) : (
            <SitePanel site={chosen} routing={routing} />
          )}
        </div>
      </div>
      <ZoneChecks sites={sites} />
      {paths.length === 0 ? null : <PathTable paths={paths} site={chosen} isSimulated={measured?.simulated === true} />}
      <SiteTable sites={sites} routing={routing} />
      <DrillList routing={routing} />
    </div>
  );
}

function headingOf(sites: readonly MapSite[]): string {
  if (sites.some(({ health }) => health === 'unknown')) return counted(sites.length, 'site');
  const healthy = sites.filter(({ health }) => health === 'good').length;
  return `${healthy === sites.length ? '' : `${healthy} of `}${counted(sites.length, 'site')} healthy`;
}

function RollUp({ health }: { readonly health: Known<HealthResponse> }): ReactElement {
  if (health.state !== 'known') return <FailureNote data={health} what="the health of the cluster" />;
  const { value } = health;
  const { servers, state } = value.controlPlane;
  const leader = servers.find(({ role }) => role === 'leader');
  const facts = {
    Cluster: <ConditionText {...stateCondition(value.state)} />,
    'Control plane': <ConditionText {...stateCondition(state)} />,
    ...(servers.length > 0 && {
      Servers: `${servers.filter(({ ready }) => ready).length} of ${servers.length} ready`,
      Leader: leader === undefined ? 'none' : `${leader.name}${leader.zone && ` in ${leader.zone}`}`,
    }),
  };
  return (
    <dl className="roll-up">
      {Object.entries(facts).map(([term, fact]) => (
        <div key={term}>
          <dt>{term}</dt>
          <dd>{fact}</dd>
        </div>
      ))}
    </dl>
  );
}

const drawnStates: readonly SitePathState[] = ['direct', 'relayed', 'degraded', 'down'];

function PathLegend(): ReactElement {
  return (
    <ul className="legend" aria-label="Legend of paths">
      {drawnStates.map((state) => (
        <li key={state}>
          <svg width="32" height="8" aria-hidden="true">
            <path className="path" d="M0 4H32" data-state={state} />
          </svg>
          {pathConditions[state].label}
        </li>
      ))}
    </ul>
  );
}

interface PathNotesProps {
  readonly sites: readonly MapSite[];
  readonly network: Known<SiteNetwork>;
  readonly isNow: boolean;
  readonly seesPaths: boolean | undefined;
}

const agentProblemsMax = 3;

/** Says why paths are missing, and how far the ones that are shown can be trusted. */
function PathNotes({ isNow, network, seesPaths, sites }: PathNotesProps): ReactElement {
  const nodeCount = sites.reduce((sum, { readyNodes }) => sum + readyNodes, 0);
  const { askedNodes = 0, overlay, problems = [], simulated } = network.state === 'known' ? network.value : {};
  return (
    <>
      {isNow ? null : <p>Paths and servers have no history, so the map shows only the nodes of that moment.</p>}
      {seesPaths === false ? <p>To see the paths between sites, you need the role berth:network-viewer.</p> : null}
      <FailureNote data={network} what="the paths" />
      {simulated === true && overlay === 'on' ? <p>This cluster is simulated, and so are its round trips.</p> : null}
      {overlay === 'off' ? (
        <p>
          The overlay is off, so no path is measured. <code>berth network set overlay=on</code> switches it on.
        </p>
      ) : null}
      {overlay === 'on' && askedNodes < nodeCount && sites.length > 1 ? (
        <p>The paths are those of {askedNodes} sample nodes to all other nodes.</p>
      ) : null}
      {sites.some(({ kind, name, nodes }) => kind === 'node' || (name === '' && nodes.length > 0)) ? (
        <p>
          To group nodes into data centers, give them the label <code>topology.kubernetes.io/zone</code>.
        </p>
      ) : null}
      {problems.slice(0, agentProblemsMax).map(({ message, node }) => (
        <p key={`${node} ${message}`}>
          <ConditionText health="waiting" label={node} />: {message}
        </p>
      ))}
      {problems.length <= agentProblemsMax ? null : (
        <p>
          <code>berth network status</code> lists {counted(problems.length - agentProblemsMax, 'more problem')} of
          nodes.
        </p>
      )}
    </>
  );
}
