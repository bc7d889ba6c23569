import './graphs.css';
import type {
  HistoryFrame,
  RevisionHistoryResponse,
  RouteHistoryResponse,
  UsageHistoryResponse,
} from '@berth/api/health';
import type { CanaryStatus } from '@berth/api/rollout';
import { type ReactElement, useId, useMemo, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useViewing } from '../cluster/viewing.ts';
import {
  type Chart,
  clockText,
  incompleteText,
  lastSteps,
  revisionCharts,
  routeCharts,
  routeLinesMax,
  type Subject,
  subjectPath,
  timesOf,
  usageCharts,
} from '../model/charts.ts';
import type { Known } from '../model/known.ts';
import { WhenKnown } from '../shell/when-known.tsx';
import { ChartFigure } from './chart-figure.tsx';

export const refreshMs = 5_000;
const rangeMinutes = [15, 30, 60] as const;
const rolloutsListedMax = 5;

export function UsagePanel({ subject }: { readonly subject: Subject }): ReactElement {
  const query = useApiQuery<UsageHistoryResponse>(subjectPath(subject), { everyMs: refreshMs });
  const empty =
    subject.kind === 'claim'
      ? 'No usage was reported in the last hour. A volume is measured while a running pod mounts it.'
      : 'No usage was reported in the last hour. The first values of a running pod arrive within a minute.';
  const note = query.state === 'known' ? incompleteText(query.value) : undefined;
  return <Panel label="Usage graphs" query={query} chartsOf={usageCharts} empty={empty} note={note} />;
}

export function RoutePanel(props: { readonly namespace: string; readonly services?: readonly string[] }): ReactElement {
  const { namespace, services } = props;
  const search = services === undefined ? '' : `?${new URLSearchParams({ services: services.join(',') })}`;
  const path = `${subjectPath({ kind: 'namespace', namespace })}/routes${search}`;
  const query = useApiQuery<RouteHistoryResponse>(services?.length === 0 ? undefined : path, { everyMs: refreshMs });
  const empty = 'No Ingress or route of the built-in proxy had traffic figures in the last hour.';
  if (services?.length === 0) return <p className="graphs-note">{empty}</p>;
  const hasMore = query.state === 'known' && query.value.routes.length > routeLinesMax;
  const note = hasMore ? `Only the ${routeLinesMax} busiest routes are shown.` : undefined;
  return <Panel label="Route graphs" query={query} chartsOf={routeCharts} empty={empty} note={note} />;
}

/** Both revisions of a canary, in the same charts. */
export function RevisionPanel(props: { readonly namespace: string } & Pick<CanaryStatus, 'revisions'>): ReactElement {
  const { namespace, revisions } = props;
  const search = new URLSearchParams({ replicaSets: revisions.map(({ name }) => name).join(',') });
  const path = `${subjectPath({ kind: 'namespace', namespace })}/revisions?${search}`;
  const query = useApiQuery<RevisionHistoryResponse>(path, { everyMs: refreshMs });
  const labels = revisions.map(({ revision, role }) => `Revision ${revision} (${role})`);
  const chartsOf = (response: RevisionHistoryResponse) => revisionCharts(response, labels);
  const empty = 'The built-in proxy has no traffic figures for these revisions from the last hour.';
  return (
    <Panel label="Revision graphs" query={query} chartsOf={chartsOf} empty={empty} note={undefined} minutes={15} />
  );
}

interface PanelProps<Response extends HistoryFrame> {
  readonly label: string;
  readonly query: Known<Response>;
  chartsOf(response: Response): readonly Chart[];
  readonly empty: string;
  readonly note: string | undefined;
  /** The range at first. Default: an hour. */
  readonly minutes?: number;
}

function Panel<Response extends HistoryFrame>(props: PanelProps<Response>): ReactElement {
  return (
    <WhenKnown data={props.query} what="the graphs">
      {(value) => <Charts {...props} value={value} />}
    </WhenKnown>
  );
}

function Charts<Response extends HistoryFrame>(
  props: PanelProps<Response> & { readonly value: Response },
): ReactElement {
  const { chartsOf, empty, label, note, value } = props;
  const { moment } = useViewing();
  const [chosenMinutes, setMinutes] = useState(props.minutes ?? 60);
  const pastMs = moment.kind === 'past' ? moment.atMs : undefined;
  const ageMs = pastMs === undefined ? 0 : value.endMs - pastMs;
  // The range grows until it includes the chosen moment.
  const reaching = rangeMinutes.find((each) => each * 60_000 >= ageMs);
  const minutes = Math.max(chosenMinutes, reaching ?? 0);
  const shown = useMemo(() => {
    const times = timesOf(value, minutes * 60_000);
    const rollouts = value.rollouts.filter(({ atMs }) => atMs >= (times[0] ?? 0));
    return { times, rollouts, charts: chartsOf(value).map((chart) => lastSteps(chart, times.length)) };
  }, [value, minutes, chartsOf]);
  const { charts, rollouts, times } = shown;
  const markedMs = reaching === undefined ? undefined : pastMs;
  const notes = [
    value.isSimulated && charts.length > 0 ? 'These values are simulated.' : undefined,
    pastMs === undefined || charts.length === 0 ? undefined : pastText(pastMs, reaching !== undefined),
    charts.length === 0 ? empty : note,
  ].filter((text) => text !== undefined);
  return (
    // biome-ignore lint/a11y/useSemanticElements: it groups figures, not the fields of a form.
    <div className="graphs" role="group" aria-label={label}>
      <div className="tools">
        {charts.length > 0 && <RangeChoice minutes={minutes} minutesMin={reaching ?? 0} onChoose={setMinutes} />}
        {notes.length > 0 && <p className="graphs-note">{notes.join(' ')}</p>}
      </div>
      <div className="charts">
        {charts.map((chart) => (
          <ChartFigure key={chart.title} chart={chart} times={times} rollouts={rollouts} markedMs={markedMs} />
        ))}
      </div>
      {charts.length > 0 && rollouts.length > 0 && <RolloutList rollouts={rollouts} />}
    </div>
  );
}

function pastText(atMs: number, isReached: boolean): string {
  return isReached
    ? `The solid vertical line marks the chosen moment, ${clockText(atMs)}.`
    : 'The history does not reach the chosen moment, so the graphs show the last hour.';
}

interface RangeChoiceProps {
  readonly minutes: number;
  readonly minutesMin: number;
  onChoose(minutes: number): void;
}

function RangeChoice({ minutes, minutesMin, onChoose }: RangeChoiceProps): ReactElement {
  const id = useId();
  return (
    <div className="graphs-range">
      <label htmlFor={id}>Range</label>
      <select id={id} value={minutes} onChange={({ target }) => onChoose(Number(target.value))}>
        {rangeMinutes.map((each) => (
          <option key={each} value={each} disabled={each < minutesMin}>
            {each === 60 ? 'Last hour' : `Last ${each} minutes`}
          </option>
        ))}
      </select>
    </div>
  );
}

function RolloutList({ rollouts }: Pick<HistoryFrame, 'rollouts'>): ReactElement {
  const earlier = rollouts.length - rolloutsListedMax;
  return (
    <ul className="legend" aria-label="Rollouts">
      {earlier > 0 && <li>{earlier === 1 ? '1 earlier rollout' : `${earlier} earlier rollouts`}</li>}
      {rollouts.slice(-rolloutsListedMax).map(({ atMs, name, namespace, resource }) => (
        <li key={`${atMs} ${resource} ${namespace} ${name}`}>
          <span className="rollout-swatch" />
          Rollout of {namespace}/{name} at {clockText(atMs)}
        </li>
      ))}
    </ul>
  );
}
