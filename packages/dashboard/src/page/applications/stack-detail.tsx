import type { CronJob } from '@berth/api';
import { scheduleState } from '@berth/compose';
import type { ReactElement } from 'react';
import { useRoutes } from '../cluster/use-routes.ts';
import { useClock, useObjectsIn, useViewing } from '../cluster/viewing.ts';
import { routesTo, urlsOf } from '../model/application-urls.ts';
import { type Application, claimNamesOf, readyText, servicesOf } from '../model/applications.ts';
import type { Stack } from '../model/stacks.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { UrlList } from './address-section.tsx';
import { ApplicationList } from './application-list.tsx';
import { ProofNote } from './proof-note.tsx';
import { ReleaseSection } from './release-section.tsx';
import { SurvivalSection } from './survival-section.tsx';
import { VolumeSection } from './volume-section.tsx';

const RequestPanel = onDemand('the requests', async () => (await import('../graphs/request-panel.tsx')).RequestPanel);

/** A Compose stack with its URLs, services, requests, schedules, volumes and releases. */
export function StackDetail({ routing, stack }: { readonly stack: Stack; readonly routing: Routing }): ReactElement {
  const { name, namespace } = stack;
  const allServices = useObjectsIn('services', namespace).items;
  const services = [...new Set(stack.services.flatMap((each) => servicesOf(each, allServices)))];
  const routes = routesTo(services, useRoutes().items);
  const isPast = useViewing().moment.kind === 'past';
  const claimNames = [...new Set(stack.services.flatMap(claimNamesOf))];
  const { others = [], schedules } = Object.groupBy(stack.services, ({ kind }) =>
    kind === 'cronjobs' ? 'schedules' : 'others',
  );
  return (
    <article className="application-detail">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [] })}>
          All applications
        </a>
        <h1>
          {name} <small>{`Stack in ${namespace}, ${readyText(stack)}`}</small>
        </h1>
        <div>
          <UrlList urls={urlsOf(services, routes)} />
        </div>
      </header>
      <Part title="Services">
        <ApplicationList applications={others} routing={routing} />
      </Part>
      {routes.length === 0 || isPast ? null : (
        <Part title="Requests">
          <RequestPanel key={`${namespace}/${name}`} namespace={namespace} stack={name} />
        </Part>
      )}
      {schedules === undefined ? null : <Schedules {...{ namespace, routing, schedules }} />}
      {claimNames.length === 0 ? null : <VolumeSection {...{ claimNames, namespace, routing }} />}
      {claimNames.length === 0 ? null : <ProofNote stack={stack} />}
      <SurvivalSection stack={stack} />
      <ReleaseSection stack={stack} />
    </article>
  );
}

interface SchedulesProps {
  readonly namespace: string;
  readonly schedules: readonly Application[];
  readonly routing: Routing;
}

const runHealths = { running: 'waiting', succeeded: 'good', failed: 'bad' } as const;

function Schedules({ namespace, routing, schedules }: SchedulesProps): ReactElement {
  const jobs = useObjectsIn('jobs', namespace).items;
  const nowMs = useClock();
  return (
    <Part title="Schedules">
      <DataTable label="Schedules" columns={['Service', 'Schedule', 'Last run', 'Next run']} items={schedules}>
        {({ kind, name, object }) => {
          const { cron, lastRun, nextRunTime, timeZone } = scheduleState(
            object as typeof object & CronJob,
            jobs,
            nowMs,
          );
          return (
            <tr key={name}>
              <td className="name">
                <a href={routing.href({ chosen: [kind, namespace, name] })}>{name}</a>
              </td>
              <td className="name">{`${cron} (${timeZone})`}</td>
              <td>
                {lastRun === undefined ? (
                  'None yet'
                ) : (
                  <ConditionText
                    health={runHealths[lastRun.result]}
                    label={`${lastRun.result}, ${new Date(lastRun.startTime).toLocaleString()}`}
                  />
                )}
              </td>
              <td>{nextRunTime === undefined ? 'Stopped' : new Date(nextRunTime).toLocaleString()}</td>
            </tr>
          );
        }}
      </DataTable>
    </Part>
  );
}
