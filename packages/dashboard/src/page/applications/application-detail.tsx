import type { ApiObject, Pod, Stored } from '@berth/api';
import { type ReactElement, useMemo, useState } from 'react';
import { ObjectActions } from '../actions/object-actions.tsx';
import { useApiKinds } from '../cluster/discovery.ts';
import { pathOfKind } from '../cluster/kinds.ts';
import { useCan } from '../cluster/permissions.ts';
import { useObjectsAt, useObjectsIn, useViewing } from '../cluster/viewing.ts';
import { RouteGraphs, UsageGraphs } from '../graphs/usage-graphs.tsx';
import { objectRoute } from '../model/api-kind.ts';
import type { ApplicationUrl } from '../model/application-urls.ts';
import { type Application, claimNamesOf, podSelectionOf, readyText, withWholePods } from '../model/applications.ts';
import { type Known, mapKnown } from '../model/known.ts';
import { serviceLabelOf, stackNameOf } from '../model/stacks.ts';
import { EventList } from '../resources/event-list.tsx';
import { Part } from '../shell/data-table.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { UnknownNote, WhenKnown } from '../shell/when-known.tsx';
import { AddressSection, UrlList } from './address-section.tsx';
import { AutoscalerSection } from './autoscaler-section.tsx';
import { HealthSection } from './health-section.tsx';
import { LogPanel } from './log-panel.tsx';
import { ReplicaTable } from './replica-table.tsx';
import { useAddresses } from './use-addresses.ts';
import { VolumeSection } from './volume-section.tsx';

const ShellPanel = onDemand('the shell', async () => (await import('./shell-panel.tsx')).ShellPanel);

interface ApplicationDetailProps {
  /** With summaries of its pods. */
  readonly summary: Application;
  /** The selected pod; undefined for all pods. */
  readonly podName: string | undefined;
  readonly routing: Routing;
}

/** Everything that answers whether an application is healthy, and why not. */
export function ApplicationDetail({ podName, routing, summary }: ApplicationDetailProps): ReactElement {
  const { kind, label, name, namespace } = summary;
  const { moment } = useViewing();
  const wholePods = useObjectsAt<Stored<Pod>>({ path: pathOfKind('pods', namespace), ...podSelectionOf(summary) });
  const application = useMemo(
    () => withWholePods(summary, wholePods.state === 'known' ? wholePods.value : []),
    [summary, wholePods],
  );
  const { reach, urls } = useAddresses(namespace, [application]);
  const claimNames = useMemo(() => claimNamesOf(application), [application]);
  const claims = mapKnown(useObjectsIn('persistentvolumeclaims', namespace), (all) =>
    all.filter(({ metadata }) => claimNames.includes(metadata.name)),
  );
  const autoscalers = mapKnown(useObjectsIn('horizontalpodautoscalers', namespace), (all) =>
    all.filter(({ spec: { scaleTargetRef } }) => scaleTargetRef.kind === label && scaleTargetRef.name === name),
  );
  const mayReadLogs = useCan({ verb: 'get', group: '', resource: 'pods', subresource: 'log', namespace });
  // Each press of a button opens a new shell, also in the same pod.
  const [shell, setShell] = useState<{ readonly pod: string; readonly count: number }>();
  const shown = application.replicas.find((replica) => replica.name === podName);
  const pods = useMemo(
    () => (shown === undefined ? application.replicas : [shown]).map(({ pod }) => pod),
    [application, shown],
  );
  const parts = [claims, autoscalers].flatMap<Stored<ApiObject>>((each) => (each.state === 'known' ? each.value : []));
  const related = shown === undefined ? [application.object, ...parts] : [];
  const owners = shown === undefined ? pods.flatMap(({ metadata }) => metadata.ownerReferences ?? []) : [];
  const uids = [
    ...new Set([...[...related, ...pods].map(({ metadata }) => metadata), ...owners].map(({ uid }) => uid)),
  ];
  const isNow = moment.kind === 'now';
  return (
    <article className="application-detail">
      <Header application={application} urls={urls} routing={routing} />
      <HealthSection application={application} claimNames={claimNames} routing={routing} />
      <Part title="Replicas">
        <ReplicaTable
          application={application}
          shown={shown}
          routing={routing}
          onShell={(pod) => setShell({ pod, count: (shell?.count ?? 0) + 1 })}
        />
      </Part>
      {isNow && shell !== undefined ? (
        <ShellPanel key={shell.count} pod={shell.pod} namespace={namespace} onClose={() => setShell(undefined)} />
      ) : null}
      {wholePods.state === 'unknown' && <UnknownNote data={wholePods} what="the details and logs of the replicas" />}
      {isNow && mayReadLogs && wholePods.state === 'known' ? (
        <LogPanel
          key={`logs ${shown?.name}`}
          name={shown?.name ?? name}
          namespace={namespace}
          owner={shown === undefined ? `${label}/${name}` : undefined}
          pods={pods}
        />
      ) : null}
      <div className="application-parts">
        <WhenKnown data={reach} what="the Services and routes">
          {(value) => value.services.length > 0 && <AddressSection {...value} routing={routing} />}
        </WhenKnown>
        {claimNames.length === 0 ? null : (
          <VolumeSection namespace={namespace} claimNames={claimNames} routing={routing} />
        )}
        <WhenKnown data={autoscalers} what="the autoscalers">
          {(all) =>
            all.map((each) => <AutoscalerSection key={each.metadata.uid} autoscaler={each} routing={routing} />)
          }
        </WhenKnown>
      </div>
      <Part title={shown === undefined ? 'Resource usage' : `Resource usage of ${shown.name}`}>
        <UsageGraphs
          subject={
            shown !== undefined || kind === 'pods'
              ? { kind: 'pod', namespace, name: shown?.name ?? name }
              : { kind: 'workload', resource: kind, namespace, name }
          }
        />
      </Part>
      {reach.state !== 'known' || reach.value.routes.length === 0 ? null : (
        <Part title="Traffic">
          <RouteGraphs namespace={namespace} services={reach.value.services.map(({ metadata }) => metadata.name)} />
        </Part>
      )}
      <Part title={shown === undefined ? 'Events' : `Events of ${shown.name}`}>
        <EventList namespace={namespace} uids={uids} />
      </Part>
    </article>
  );
}

interface HeaderProps {
  readonly application: Application;
  readonly urls: Known<readonly ApplicationUrl[]>;
  readonly routing: Routing;
}

const urlsMax = 6;

function Header({ application, routing, urls }: HeaderProps): ReactElement {
  const { images, kind, label, name, namespace, object } = application;
  const apiKind = useApiKinds()?.find(
    ({ group, resource }) => resource === kind && ['', 'apps', 'batch'].includes(group),
  );
  const stack = stackNameOf(application);
  const hasRollouts = kind === 'deployments' || kind === 'statefulsets' || kind === 'daemonsets';
  return (
    <header className="opening">
      <a className="back" href={routing.href({ chosen: stack === undefined ? [] : ['stacks', namespace, stack] })}>
        {stack === undefined ? 'All applications' : `Stack ${stack}`}
      </a>
      <h1>
        {name}{' '}
        <small>{`${stack === undefined ? label : serviceLabelOf(application)} in ${namespace}, ${readyText(application)}`}</small>
      </h1>
      <div>
        <p className="images">{images.join(', ')}</p>
        <UrlList urls={mapKnown(urls, (all) => all.slice(0, urlsMax))} />
      </div>
      {apiKind === undefined ? null : (
        <div className="tools">
          <ObjectActions kind={apiKind} object={object} routing={routing} />
          <div className="together">
            {hasRollouts ? (
              <a className="button" href={routing.href({ view: 'rollouts', chosen: [kind, namespace, name] })}>
                Rollout
              </a>
            ) : null}
            <a
              className="button"
              href={routing.href({ view: 'resources', chosen: objectRoute(apiKind.id, namespace, name) })}
            >
              YAML and history
            </a>
          </div>
        </div>
      )}
    </header>
  );
}
