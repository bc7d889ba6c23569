import {
  type HistoryFrame,
  type RevisionHistoryResponse,
  type RouteHistoryResponse,
  type TrafficColumn,
  type UsageColumn,
  type UsageHistoryResponse,
  usageHistoryPath,
} from '@berth/api/health';
import { byteText } from './amount-text.ts';

/** What a set of usage charts describes. `resource` may have its group (`deployments.apps`) or not. */
export type Subject =
  | { readonly kind: 'cluster' }
  | { readonly kind: 'namespace'; readonly namespace: string }
  | { readonly kind: 'node'; readonly name: string }
  | { readonly kind: 'pod' | 'claim'; readonly namespace: string; readonly name: string }
  | { readonly kind: 'workload'; readonly resource: string; readonly namespace: string; readonly name: string };

export type Unit = 'cores' | 'bytes' | 'bytesPerSecond' | 'count' | 'perSecond' | 'seconds' | 'percent';
type Values = readonly (number | null)[];

export interface Line {
  readonly label: string;
  /** `measured` lines are solid, the others are dashed references. `events` are bars. */
  readonly role: 'measured' | 'events' | 'request' | 'limit';
  readonly values: Values;
}

export interface Chart {
  readonly title: string;
  readonly unit: Unit;
  readonly lines: readonly Line[];
}

export function subjectPath(subject: Subject): string {
  const parts =
    subject.kind === 'cluster'
      ? ['cluster']
      : subject.kind === 'node'
        ? ['nodes', subject.name]
        : ['namespaces', subject.namespace, ...partsInNamespace(subject)];
  return [usageHistoryPath, ...parts.map(encodeURIComponent)].join('/');
}

function partsInNamespace(subject: Extract<Subject, { namespace: string }>): readonly string[] {
  if (subject.kind === 'namespace') return [];
  return subject.kind === 'workload'
    ? ['workloads', subject.resource, subject.name]
    : [`${subject.kind}s`, subject.name];
}

type LineOfColumn = readonly [column: UsageColumn, label: string, role: Line['role']];

const usageLayout: readonly (readonly [title: string, unit: Unit, ...lines: LineOfColumn[]])[] = [
  [
    'CPU',
    'cores',
    ['cpuCores', 'Used', 'measured'],
    ['cpuRequestCores', 'Request', 'request'],
    ['cpuLimitCores', 'Limit', 'limit'],
    ['cpuAllocatableCores', 'Allocatable', 'limit'],
  ],
  [
    'Memory',
    'bytes',
    ['memoryBytes', 'Used', 'measured'],
    ['memoryRequestBytes', 'Request', 'request'],
    ['memoryLimitBytes', 'Limit', 'limit'],
    ['memoryAllocatableBytes', 'Allocatable', 'limit'],
  ],
  [
    'Network',
    'bytesPerSecond',
    ['receiveBytesPerSecond', 'Received', 'measured'],
    ['transmitBytesPerSecond', 'Sent', 'measured'],
  ],
  ['Volumes', 'bytes', ['volumeUsedBytes', 'Used', 'measured'], ['volumeCapacityBytes', 'Capacity', 'limit']],
  ['Pods', 'count', ['pods', 'Scheduled', 'measured']],
  ['Restarts', 'count', ['restarts', 'Restarts', 'events']],
];

/** The charts that have a line. A request of 0 means that none is set. */
export function usageCharts({ series }: UsageHistoryResponse): readonly Chart[] {
  // On a machine, the sum of the limits bounds nothing: the allocatable amount does.
  const isMachine = series.cpuAllocatableCores !== undefined;
  return usageLayout.flatMap(([title, unit, ...columns]) => {
    const lines = columns.flatMap(([column, label, role]) => {
      const values = series[column];
      const isUnset = role === 'request' && values?.every((value) => !value) === true;
      return values === undefined || isUnset || (isMachine && label === 'Limit') ? [] : [{ label, role, values }];
    });
    return lines.length === 0 ? [] : [{ title, unit, lines }];
  });
}

/** More lines cannot be distinguished. The busiest routes come first. */
export const routeLinesMax = 5;

const routeLayout: readonly (readonly [title: string, unit: Unit, column: TrafficColumn])[] = [
  ['Requests', 'perSecond', 'requestsPerSecond'],
  ['Errors', 'perSecond', 'errorsPerSecond'],
  ['Mean latency', 'seconds', 'responseSeconds'],
];

/** Each route has a line in every chart, so that it keeps its colour. */
export function routeCharts({ routes }: RouteHistoryResponse): readonly Chart[] {
  if (routes.length === 0) return [];
  return routeLayout.map(([title, unit, column]) => ({
    title,
    unit,
    lines: routes.slice(0, routeLinesMax).map(({ kind, name, series, service }) => ({
      label: `${kind} ${name} ${service === '' ? 'without a Service' : `to ${service}`}`,
      role: 'measured',
      values: series[column] ?? (series.requestsPerSecond ?? []).map(() => null),
    })),
  }));
}

/** `labels` are those of the revisions. Errors are a percentage, because the revisions get different shares. */
export function revisionCharts({ revisions }: RevisionHistoryResponse, labels: readonly string[]): readonly Chart[] {
  const gaps = revisions.find(({ series }) => series.requestsPerSecond)?.series.requestsPerSecond?.map(() => null);
  if (gaps === undefined) return [];
  return routeLayout.map(([title, unit, column]) => ({
    title,
    unit: column === 'errorsPerSecond' ? 'percent' : unit,
    lines: revisions.map(({ name, series }, position) => ({
      label: labels[position] ?? name,
      role: 'measured',
      values: (series[column] ?? gaps).map((value, at) => {
        if (column !== 'errorsPerSecond' || value === null) return value;
        const requests = series.requestsPerSecond?.[at];
        return requests ? (100 * value) / requests : null;
      }),
    })),
  }));
}

/** The times of the steps in the last `rangeMs` of a response. */
export function timesOf({ endMs, startMs, stepMs }: HistoryFrame, rangeMs: number): readonly number[] {
  const length = Math.floor(Math.min(rangeMs, endMs - startMs) / stepMs) + 1;
  return Array.from({ length }, (_, index) => endMs - (length - 1 - index) * stepMs);
}

export function lastSteps(chart: Chart, count: number): Chart {
  return { ...chart, lines: chart.lines.map((line) => ({ ...line, values: line.values.slice(-count) })) };
}

const digits = (value: number): string =>
  value.toLocaleString('en', value >= 100 ? { maximumFractionDigits: 0 } : { maximumSignificantDigits: 3 });

const unitTexts: Readonly<Record<Unit, (value: number) => string>> = {
  cores: (value) => (value > 0 && value < 1 ? `${digits(value * 1000)}m` : digits(value)),
  bytes: byteText,
  bytesPerSecond: (value) => `${byteText(value)}/s`,
  count: (value) => value.toLocaleString('en'),
  perSecond: (value) => `${digits(value)}/s`,
  percent: (value) => `${digits(value)}%`,
  seconds: (value) => (value < 1 ? `${digits(value * 1000)} ms` : `${digits(value)} s`),
};

/** A value on an axis, where the title of the chart names the quantity. */
export function tickText(unit: Unit, value: number): string {
  return unitTexts[unit](value);
}

export function valueText(unit: Unit, value: number | null | undefined): string {
  if (value === null || value === undefined) return 'no data';
  const text = tickText(unit, value);
  return unit !== 'cores' || text.endsWith('m') ? text : `${text} ${value === 1 ? 'core' : 'cores'}`;
}

/** The lines of a chart in words. */
export function summaryOf({ lines, unit }: Chart): string {
  const text = (value: number | null | undefined): string => valueText(unit, value);
  const sentences = lines.map(({ label, role, values }) => {
    const known = values.filter((value) => value !== null);
    if (known.length === 0) return `${label}: no data.`;
    if (role === 'request' || role === 'limit') return `${label}: ${text(values.at(-1))}.`;
    const total = role === 'events' ? `, total ${text(totalOf(values))}` : '';
    const extremes = `lowest ${text(Math.min(...known))}, highest ${text(Math.max(...known))}`;
    return `${label}: latest ${text(values.at(-1))}, ${extremes}${total}.`;
  });
  return sentences.join(' ');
}

/** The step with the highest value at most `reach` steps from `index`. Of equal values, that of `index` counts. */
export function peakNear(values: Values, index: number, reach: number): number {
  const near = [...values.keys()].filter((at) => Math.abs(at - index) <= reach);
  return near.reduce((peak, at) => ((values[at] ?? 0) > (values[peak] ?? 0) ? at : peak), index);
}

export function totalOf(values: Values): number {
  return values.reduce((sum: number, value) => sum + (value ?? 0), 0);
}

/** Says when the latest sums lack the share of some pods or nodes. */
export function incompleteText({ series }: UsageHistoryResponse): string | undefined {
  const isMachine = series.cpuAllocatableCores !== undefined;
  const count = (isMachine ? series.unmeasuredNodes : series.unmeasuredPods)?.at(-1) ?? 0;
  if (count === 0) return undefined;
  const noun = `${isMachine ? 'node' : 'pod'}${count === 1 ? '' : 's'}`;
  return `The latest values do not include ${count} ${noun} that reported no usage.`;
}

export const clockText = (atMs: number): string => new Date(atMs).toLocaleTimeString('en-GB');
