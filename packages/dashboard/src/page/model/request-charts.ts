import type { PathFigures, RequestFigures, RequestHistory } from '@berth/api/requests';
import { type Chart, valueText } from './charts.ts';

/** A path is slow if a twentieth of its requests wait this long for the response. */
export const slowMs = 500;

/** The requests that a click has chosen. */
export interface RequestChoice {
  readonly title: string;
  readonly query: Readonly<Record<string, string>>;
}

export interface RequestChart extends Chart {
  /** Which requests of a step explain its value. */
  filterOf(step: RequestFigures): { readonly noun: string; readonly query: RequestChoice['query'] };
}

const failed = { noun: 'Failed requests', query: { status: '5xx' } };

/** A percentile is the middle of a range of durations, so the filter begins a little lower. */
function slowest({ p95Ms }: RequestFigures): ReturnType<RequestChart['filterOf']> {
  const durationMsMin = Math.floor(p95Ms * 0.95);
  return {
    noun: `Requests of ${valueText('seconds', durationMsMin / 1000)} or more`,
    query: { durationMsMin: String(durationMsMin) },
  };
}

export function requestCharts({ stepMs, steps }: RequestHistory): readonly RequestChart[] {
  const per = stepMs === 60_000 ? 'per minute' : `per ${stepMs / 60_000} minutes`;
  const latency = (label: string, field: 'p50Ms' | 'p95Ms') =>
    ({
      label,
      role: 'measured',
      values: steps.map((step) => (step.requests === 0 ? null : step[field] / 1000)),
    }) as const;
  return [
    {
      title: `Requests ${per}`,
      unit: 'count',
      lines: [
        { label: 'All', role: 'measured', values: steps.map(({ requests }) => requests) },
        { label: '4xx', role: 'measured', values: steps.map(({ clientErrors }) => clientErrors) },
      ],
      filterOf: () => ({ noun: 'Requests', query: {} }),
    },
    {
      title: `Errors ${per}`,
      unit: 'count',
      lines: [{ label: '5xx', role: 'events', values: steps.map(({ errors }) => errors) }],
      filterOf: () => failed,
    },
    {
      title: 'Latency',
      unit: 'seconds',
      lines: [latency('95th percentile', 'p95Ms'), latency('Median', 'p50Ms')],
      filterOf: slowest,
    },
  ];
}

/** For example `Tue 3 Mar, 02:30`. */
export function dayTimeText(atMs: number): string {
  const day = new Date(atMs).toLocaleDateString('en-GB', { weekday: 'short', day: 'numeric', month: 'short' });
  return `${day.replace(',', '')}, ${new Date(atMs).toLocaleTimeString('en-GB').slice(0, 5)}`;
}

export function stepChoice({ startMs, stepMs, steps }: RequestHistory, chart: RequestChart, at: number): RequestChoice {
  const atMs = startMs + at * stepMs;
  const { noun, query } = chart.filterOf(steps[at] as RequestFigures);
  const [since, until] = [new Date(atMs).toISOString(), new Date(atMs + stepMs).toISOString()];
  const title = `${noun}, ${dayTimeText(atMs)} to ${dayTimeText(atMs + stepMs).slice(-5)}`;
  return { title, query: { ...query, since, until } };
}

export function pathChoice({ startMs }: RequestHistory, figures: PathFigures): RequestChoice {
  const { errors, host, method, path } = figures;
  const { noun, query } = errors > 0 ? failed : slowest(figures);
  return {
    title: `${noun} for ${method} ${host}${path}`,
    query: { ...query, method, host, path, since: new Date(startMs).toISOString() },
  };
}

/** Those with the most errors come first, and then the slowest. */
export function troubledPaths({ paths }: RequestHistory): readonly PathFigures[] {
  return paths
    .filter(({ errors, p95Ms, path }) => path.startsWith('/') && (errors > 0 || p95Ms >= slowMs))
    .sort((a, b) => b.errors - a.errors || b.p95Ms - a.p95Ms);
}
