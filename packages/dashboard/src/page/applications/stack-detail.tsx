import type { CronJob, Job } from '@berth/api';
import type { StackCopy } from '@berth/api/stack';
import { scheduleState } from '@berth/stack';
import type { ReactElement } from 'react';
import { useListable } from '../cluster/listable.ts';
import { useClock, useObjectsIn, useViewing } from '../cluster/viewing.ts';
import { type Application, claimNamesOf } from '../model/applications.ts';
import { mapKnown } from '../model/known.ts';
import { type Stack, serviceLabelOf } from '../model/stacks.ts';
import { DataTable, Part } from '../shell/data-table.tsx';
import { ConditionText } from '../shell/mark.tsx';
import { onDemand } from '../shell/on-demand.tsx';
import type { Routing } from '../shell/routing.ts';
import { WhenKnown } from '../shell/when-known.tsx';
import '../style/stack.css';
import { UrlList } from './address-section.tsx';
import { ApplicationList } from './application-list.tsx';
import { DataReach } from './data-reach.tsx';
import { ReleaseSection } from './release-section.tsx';
import { ServingRelease } from './serving-release.tsx';
import { StackStatus } from './stack-status.tsx';
import { StackTimeline } from './stack-timeline.tsx';
import { SurvivalSection } from './survival-section.tsx';
import { useAddresses } from './use-addresses.ts';
import { useHealth } from './use-health.ts';
import { useReleaseHistory } from './use-stack.ts';
import { VolumeSection } from './volume-section.tsx';

const RequestPanel = onDemand('the requests', async () => (await import('../graphs/request-panel.tsx')).RequestPanel);

/** A Compose stack, beginning with what its owner needs first. A past time has only its state and its parts. */
export function StackDetail({ routing, stack }: { readonly stack: Stack; readonly routing: Routing }): ReactElement {
  const { label, name, namespace } = stack;
  const isNow = useViewing().moment.kind === 'now';
  const { reach, urls } = useAddresses(namespace, stack.services);
  const history = useReleaseHistory(stack);
  const report = useHealth(stack);
  const copies = mapKnown(useListable<StackCopy>('stackcopies.berth.dev', namespace), (all) =>
    all.filter(({ spec }) => spec.stack === name),
  );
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
          {name} <small>{label}</small>
        </h1>
        <div>
          <UrlList urls={urls} />
        </div>
      </header>
      <StackStatus {...{ report, stack }} />
      {isNow && (
        <div className="application-parts">
          <ServingRelease {...{ copies, history }} />
          <DataReach {...{ claimNames, copies, history, report, stack }} />
          <SurvivalSection stack={stack} />
        </div>
      )}
      {isNow && <StackTimeline stack={stack} />}
      <Part title="Services">
        <ApplicationList
          applications={others.map((each) => ({ ...each, label: serviceLabelOf(each) }))}
          routing={routing}
        />
      </Part>
      {isNow && reach.state === 'known' && reach.value.routes.length > 0 && (
        <Part title="Requests">
          <RequestPanel key={`${namespace}/${name}`} namespace={namespace} stack={name} />
        </Part>
      )}
      {schedules !== undefined && (
        <Part title="Schedules">
          <Schedules {...{ namespace, routing, schedules }} />
        </Part>
      )}
      {claimNames.length > 0 && <VolumeSection {...{ claimNames, namespace, routing }} />}
      {isNow && <ReleaseSection {...{ history, stack }} />}
    </article>
  );
}

interface SchedulesProps {
  readonly namespace: string;
  readonly schedules: readonly Application[];
  readonly routing: Routing;
}

const runHealths = { running: 'waiting', succeeded: 'good', failed: 'bad' } as const;

function Schedules(props: SchedulesProps): ReactElement {
  return (
    <WhenKnown data={useObjectsIn('jobs', props.namespace)} what="their runs">
      {(jobs) => <ScheduleTable {...props} jobs={jobs} />}
    </WhenKnown>
  );
}

function ScheduleTable({
  jobs,
  namespace,
  routing,
  schedules,
}: SchedulesProps & { readonly jobs: readonly Job[] }): ReactElement {
  const nowMs = useClock();
  return (
    <DataTable label="Schedules" columns={['Service', 'Schedule', 'Last run', 'Next run']} items={schedules}>
      {({ kind, name, object }) => {
        const { cron, lastRun, nextRunTime, timeZone } = scheduleState(object as typeof object & CronJob, jobs, nowMs);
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
  );
}
