import { type RouteCertificateList, routeCertificatesPath } from '@berth/api/ingress';
import type { ReactElement } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { routeKey } from '../cluster/use-routes.ts';
import { useClock, useViewing } from '../cluster/viewing.ts';
import { RouteGraphs } from '../graphs/usage-graphs.tsx';
import { objectRoute } from '../model/api-kind.ts';
import type { Known } from '../model/known.ts';
import { certificateCondition, type NetworkRoute } from '../model/routes.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { Dialog } from '../shell/dialog.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { ObjectLink } from '../shell/object-link.tsx';
import type { Routing } from '../shell/routing.ts';
import { FailureNote, StaleNote, UnknownNote } from '../shell/when-known.tsx';

export function RouteList({
  routes,
  routing,
}: {
  readonly routes: Known<readonly NetworkRoute[]>;
  readonly routing: Routing;
}): ReactElement {
  return (
    <Part title="Routes">
      <StaleNote data={routes} what="the routes" />
      {routes.state === 'known' ? (
        <RouteTable routes={routes.value} routing={routing} />
      ) : (
        <UnknownNote data={routes} what="the routes" />
      )}
    </Part>
  );
}

function RouteTable({
  routes,
  routing,
}: {
  readonly routes: readonly NetworkRoute[];
  readonly routing: Routing;
}): ReactElement {
  const { moment, namespace } = useViewing();
  const query = namespace === undefined ? '' : `?namespace=${encodeURIComponent(namespace)}`;
  const secrets = routes.flatMap((route) => route.secrets ?? []).join();
  const path = moment.kind === 'now' && secrets !== '' ? `${routeCertificatesPath}${query}` : undefined;
  const certificates = useApiQuery<RouteCertificateList>(path, { of: secrets, everyMs: 15_000 });
  const chosen = routes.find((route) => routeKey(route) === routing.route.chosen.join('/'));
  return (
    <>
      <FailureNote data={certificates} what="the certificates" />
      {routes.length === 0 ? (
        <p>There are no routes. An Ingress or an HTTPRoute sends the requests for a host name to a Service.</p>
      ) : (
        <DataTable label="Routes" columns={['Route', 'Hosts', 'Backends', 'Certificate', 'State']} items={routes}>
          {(route) => (
            <tr key={routeKey(route)} data-health={route.health}>
              <td>
                <a
                  className="name"
                  href={routing.href({ chosen: objectRoute(route.kindId, route.namespace, route.name) })}
                >
                  {namespace === undefined ? `${route.namespace}/${route.name}` : route.name}
                </a>
                <small>{route.kind}</small>
              </td>
              <td className="name">
                <Lines texts={route.hosts.length === 0 ? ['all hosts'] : route.hosts} />
              </td>
              <td className="name">
                <Lines texts={route.backends.map(({ text }) => text)} />
              </td>
              <td>
                <Certificates route={route} certificates={certificates} />
              </td>
              <td className="prose">
                <ConditionText health={route.health} label={route.label} />
                <small>{route.problems[0]}</small>
              </td>
            </tr>
          )}
        </DataTable>
      )}
      {chosen === undefined ? null : <RouteDialog route={chosen} certificates={certificates} routing={routing} />}
    </>
  );
}

const linesMax = 3;

export function Lines({ texts }: { readonly texts: readonly string[] }): ReactElement {
  const distinct = [...new Set(texts)];
  return (
    <>
      {distinct.slice(0, linesMax).map((text) => (
        <div key={text}>{text}</div>
      ))}
      {distinct.length > linesMax ? <small>and {distinct.length - linesMax} more</small> : null}
    </>
  );
}

interface RouteProps {
  readonly route: NetworkRoute;
  /** Not known for a past moment. */
  readonly certificates: Known<RouteCertificateList>;
}

function Certificates({
  certificates,
  route: { secrets },
  showsIssuer,
}: RouteProps & { readonly showsIssuer?: boolean }): ReactElement {
  const nowMs = useClock();
  const { namespace } = useViewing();
  if (secrets === undefined) return <small>Set by its Gateway</small>;
  if (secrets.length === 0) return <small>No TLS</small>;
  return (
    <ul>
      {secrets.map((key) => {
        const [own, name] = key.split('/');
        const found =
          certificates.state === 'known'
            ? certificates.value.items.find((each) => each.namespace === own && each.secret === name)
            : undefined;
        const isKnown = certificates.state === 'known' && own === (namespace ?? own);
        return (
          <li key={key}>
            {isKnown ? <ConditionText {...certificateCondition(found, nowMs)} /> : null}
            <div>
              <small>
                Secret {name}
                {showsIssuer && found ? `, valid until ${found.notAfter}, issued by ${found.issuer}` : ''}
              </small>
            </div>
          </li>
        );
      })}
    </ul>
  );
}

function RouteDialog({ certificates, route, routing }: RouteProps & { readonly routing: Routing }): ReactElement {
  const { backends, health, kind, kindId, label, name, problems } = route;
  const rows = backends.map((backend, index) => ({ ...backend, index }));
  return (
    <Dialog title={`${kind} ${name}`} isWide onClose={() => routing.go({ chosen: [] })}>
      <p>
        <ConditionText health={health} label={label} />. Events and YAML:{' '}
        <ObjectLink kindId={kindId} metadata={route} routing={routing} />
      </p>
      {problems.map((problem) => (
        <p key={problem}>{problem}</p>
      ))}
      <Certificates route={route} certificates={certificates} showsIssuer />
      <div>
        <DataTable label="Backends" columns={['Requests', 'Backend']} items={rows}>
          {({ index, match, text }) => (
            <tr key={index}>
              <td className="name">{match}</td>
              <td className="name">{text}</td>
            </tr>
          )}
        </DataTable>
      </div>
      {[...Map.groupBy(backends, (backend) => backend.namespace)].map(([namespace, own]) => (
        <RouteGraphs key={namespace} namespace={namespace} services={[...new Set(own.map(({ service }) => service))]} />
      ))}
    </Dialog>
  );
}
