import './graphs.css';
import { gapTexts, type RequestGaps, type RequestHistory, type RequestList, requestsPath } from '@berth/api/requests';
import { type ReactElement, useEffect, useId, useMemo, useRef, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { byteText } from '../model/amount-text.ts';
import { valueText } from '../model/charts.ts';
import { isForbidden, type Known } from '../model/known.ts';
import {
  dayTimeText,
  pathChoice,
  type RequestChoice,
  requestCharts,
  slowMs,
  stepChoice,
  troubledPaths,
} from '../model/request-charts.ts';
import { DataTable } from '../shell/data-table.tsx';
import { UnknownNote } from '../shell/when-known.tsx';
import { ChartFigure } from './chart-figure.tsx';

interface StackName {
  readonly namespace: string;
  readonly stack: string;
}

/** Every node is asked, and the counts have steps of a minute or more. */
const refreshMs = 30_000;
const ranges = { '7d': 'Last 7 days', '24h': 'Last 24 hours', '6h': 'Last 6 hours' };
const releasesListedMax = 5;
/** `berth stack requests` prints further ones. */
const recordsMax = 200;

const countText = (count: number): string => count.toLocaleString('en');
const durationText = (milliseconds: number): string => valueText('seconds', milliseconds / 1000);

/** A stack's requests, errors and latency with its releases, and the paths that fail or are slow. */
export function RequestPanel({ namespace, stack }: StackName): ReactElement {
  const id = useId();
  const [since, setSince] = useState('7d');
  // Each click reads its requests again.
  const [chosen, setChosen] = useState<{ readonly choice: RequestChoice; readonly round: number }>();
  const setChoice = (choice: RequestChoice): void => setChosen({ choice, round: (chosen?.round ?? 0) + 1 });
  const path = `${requestsPath(namespace, 'history')}?${new URLSearchParams({ stack, since })}`;
  const history = useApiQuery<RequestHistory>(path, { everyMs: refreshMs });
  if (isForbidden(history)) return <p>You may not read the logs of this namespace, which include its requests.</p>;
  const value = history.state === 'known' ? history.value : undefined;
  const hasRequests = value?.steps.some(({ requests }) => requests > 0) === true;
  return (
    <div className="graphs">
      <div className="tools">
        <div className="graphs-range">
          <label htmlFor={id}>Range</label>
          <select id={id} value={since} onChange={({ target }) => setSince(target.value)}>
            {Object.entries(ranges).map(([range, label]) => (
              <option key={range} value={range}>
                {label}
              </option>
            ))}
          </select>
        </div>
        {value !== undefined && (
          <p className="graphs-note">
            {hasRequests
              ? 'Click a peak to see its requests.'
              : value.unreachable.length === 0 && 'No request was recorded in this time.'}
          </p>
        )}
      </div>
      <Notes data={history} />
      {value !== undefined && hasRequests && <Charts history={value} onChoose={setChoice} />}
      {chosen !== undefined && (
        <Records
          key={chosen.round}
          choice={chosen.choice}
          {...{ namespace, stack }}
          onClose={() => setChosen(undefined)}
        />
      )}
      {value !== undefined && hasRequests && <Paths history={value} onChoose={setChoice} />}
    </div>
  );
}

function Notes({ data }: { readonly data: Known<RequestGaps> }): ReactElement | null {
  if (data.state !== 'known') return <UnknownNote data={data} what="the requests" />;
  const texts = [
    ...(data.staleBecause === undefined ? [] : [`These figures are no longer updated: ${data.staleBecause}.`]),
    ...gapTexts(data.value, (time) => dayTimeText(Date.parse(time))),
  ];
  return texts.length === 0 ? null : (
    <p className="fault" role="alert">
      {texts.join(' ')}
    </p>
  );
}

interface HistoryProps {
  readonly history: RequestHistory;
  onChoose(choice: RequestChoice): void;
}

function Charts({ history, onChoose }: HistoryProps): ReactElement {
  const { charts, rollouts, times } = useMemo(
    () => ({
      charts: requestCharts(history),
      times: history.steps.map((_, at) => history.startMs + at * history.stepMs),
      rollouts: history.releases.map(({ release, time }) => ({ atMs: Date.parse(time), name: `release ${release}` })),
    }),
    [history],
  );
  const earlier = rollouts.length - releasesListedMax;
  return (
    <>
      <div className="charts request-charts">
        {charts.map((chart) => (
          <ChartFigure
            key={chart.title}
            {...{ chart, rollouts, times }}
            markedMs={undefined}
            timeText={dayTimeText}
            onChoose={(at) => onChoose(stepChoice(history, chart, at))}
          />
        ))}
      </div>
      {rollouts.length > 0 && (
        <ul className="legend" aria-label="Marked releases">
          {earlier > 0 && <li>{earlier === 1 ? '1 earlier release' : `${earlier} earlier releases`}</li>}
          {history.releases.slice(-releasesListedMax).map(({ release, time }) => (
            <li key={release}>
              <span className="rollout-swatch" />
              Release {release} on {dayTimeText(Date.parse(time))}
            </li>
          ))}
        </ul>
      )}
    </>
  );
}

function Paths({ history, onChoose }: HistoryProps): ReactElement {
  const paths = troubledPaths(history);
  const label = 'Paths that fail or are slow';
  if (paths.length === 0)
    return <p className="graphs-note">No listed path has errors, or a 95th percentile of {slowMs} ms or more.</p>;
  const columns = ['Path', 'Requests', 'Errors', 'Median', '95th percentile', 'Action'];
  return (
    <div className="request-table">
      <h3>{label}</h3>
      <DataTable label={label} columns={columns} items={paths} firstRows={10}>
        {(each) => {
          const name = `${each.method} ${each.host}${each.path}`;
          const share = valueText('percent', (100 * each.errors) / each.requests);
          return (
            <tr key={name}>
              <td className="name long">{name}</td>
              <td>{countText(each.requests)}</td>
              <td>{each.errors === 0 ? '0' : `${countText(each.errors)} (${share})`}</td>
              <td>{durationText(each.p50Ms)}</td>
              <td>{durationText(each.p95Ms)}</td>
              <td>
                <button
                  type="button"
                  className="quiet"
                  aria-label={`Show requests for ${name}`}
                  onClick={() => onChoose(pathChoice(history, each))}
                >
                  Show requests
                </button>
              </td>
            </tr>
          );
        }}
      </DataTable>
    </div>
  );
}

interface RecordsProps extends StackName {
  readonly choice: RequestChoice;
  onClose(): void;
}

function Records({ choice, namespace, onClose, stack }: RecordsProps): ReactElement {
  const search = new URLSearchParams({ stack, ...choice.query, tail: 'true', limit: String(recordsMax) });
  const list = useApiQuery<RequestList>(`${requestsPath(namespace, 'records')}?${search}`);
  const value = list.state === 'known' ? list.value : undefined;
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    heading.current?.scrollIntoView({ block: 'center' });
  }, []);
  const columns = ['Time', 'Request', 'Status', 'Duration', 'Size', 'Client', 'Answered by', 'Release'];
  return (
    <div className="request-table">
      <div className="tools">
        <h3 ref={heading}>{choice.title}</h3>
        <button type="button" className="quiet" onClick={onClose}>
          Close
        </button>
      </div>
      <Notes data={list} />
      {value?.items.length === 0 && <p className="graphs-note">No such request is recorded.</p>}
      {value?.hasMore === true && <p className="graphs-note">These are the last {recordsMax}.</p>}
      {value !== undefined && value.items.length > 0 && (
        <DataTable label="Chosen requests" columns={columns} items={value.items.toReversed()} firstRows={10}>
          {({ bytes, client, durationMs, host, id, method, node, path, reason, release, replica, status, time }) => (
            <tr key={`${node} ${id}`} data-health={status >= 500 ? 'bad' : undefined}>
              <td>{`${dayTimeText(Date.parse(time))}:${time.slice(17, 19)}`}</td>
              <td className="name long">{`${method} ${host}${path}`}</td>
              <td>{status}</td>
              <td>{durationText(durationMs)}</td>
              <td>{byteText(bytes)}</td>
              <td className="name">{client}</td>
              <td className="name">{reason === undefined ? replica : `proxy: ${reason}`}</td>
              <td>{release}</td>
            </tr>
          )}
        </DataTable>
      )}
    </div>
  );
}
