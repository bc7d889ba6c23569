import { type HealthProblem, listedProblems, subjectText } from '@berth/api/health';
import { counted } from '@berth/scenario';
import type { ReactElement } from 'react';
import { problemTarget } from '../model/problems.ts';
import { type MapSite, siteRoute, stateCondition } from '../model/sites.ts';
import { ConditionText } from '../shell/mark.tsx';
import type { Routing } from '../shell/routing.ts';
import { LossPlan } from './loss-plan.tsx';
import { serversText } from './site-tables.tsx';

/** The selected zone or node, and the plan of its loss. */
export function SitePanel({ routing, site }: { readonly site: MapSite; readonly routing: Routing }): ReactElement {
  const [kind, name] = routing.route.chosen;
  const node = kind === 'node' ? site.nodes.find((each) => each.name === name) : undefined;
  const target =
    node === undefined ? ({ kind: 'zone', name: site.name } as const) : ({ kind: 'node', name: node.name } as const);
  const { health, label } = node ?? site;
  const problems = site.problems.filter(({ subject }) => node === undefined || subject.name === node.name);
  return (
    <section className="map-panel" aria-label={`Selected ${target.kind}`}>
      <header>
        <h2 className="name">{node?.name ?? site.title}</h2>
        <a className="close" href={routing.href({ chosen: [] })} aria-label="Close">
          ×
        </a>
      </header>
      <p>
        <ConditionText health={health} label={label} />
        {node === undefined ? (
          `, ${site.readyNodes} of ${site.nodes.length} nodes ready`
        ) : (
          <>
            . <a href={routing.href({ view: 'fleet', chosen: ['node', node.name] })}>Show its pods</a>
          </>
        )}
      </p>
      {site.servers.length === 0 || (node !== undefined && site.kind === 'zone') ? null : (
        <p>Servers: {serversText(site)}</p>
      )}
      {site.kind === 'node' || site.nodes.length === 0 ? null : (
        <label className="together">
          Select
          <select
            value={node?.name ?? ''}
            onChange={({ currentTarget: { value } }) =>
              routing.go({ chosen: value === '' ? siteRoute(site) : ['node', value] }, { replace: true })
            }
          >
            <option value="">{site.name === '' ? 'All nodes without a zone' : `The whole zone ${site.name}`}</option>
            {site.nodes.map((each) => (
              <option key={each.name} value={each.name}>
                {each.isReady ? each.name : `${each.name} (${each.label})`}
              </option>
            ))}
          </select>
        </label>
      )}
      <ProblemList problems={problems} routing={routing} />
      {target.name === '' ? null : <LossPlan key={`${target.kind} ${target.name}`} target={target} />}
    </section>
  );
}

const problemsMax = 4;

interface ProblemListProps {
  readonly problems: readonly HealthProblem[];
  readonly routing: Routing;
}

export function ProblemList({ problems, routing }: ProblemListProps): ReactElement | null {
  if (problems.length === 0) return null;
  const listed = listedProblems(problems, problemsMax);
  const more = problems.length - listed.length;
  return (
    <ul className="map-problems" aria-label="Problems">
      {listed.map((problem) => (
        <li key={`${problem.code} ${subjectText(problem.subject)} ${problem.pod ?? problem.message}`}>
          <a href={routing.href(problemTarget(problem))}>
            <ConditionText health={stateCondition(problem.severity).health} label={subjectText(problem.subject)} />
            <small>{problem.message}</small>
          </a>
        </li>
      ))}
      {more <= 0 ? null : (
        <li>
          <p>
            <a href={routing.href({ view: 'why', chosen: [] })}>{counted(more, 'more problem')}</a>
          </p>
        </li>
      )}
    </ul>
  );
}
