import { quantile } from '../bench/scheduler/measure.ts';
import { hasFailed, type Period, type RequestRecord } from './requests.ts';

const [width, left, right] = [1000, 56, 980];
const [laneHeight, panelHeight, panelGap] = [20, 120, 42];
const shadeOpacity = 0.08;
const bucketMs = 2_000;
export const colors: Readonly<Record<'good' | 'bad' | 'first' | 'second' | 'grey', string>> = {
  good: '#1a7f5a',
  bad: '#cf222e',
  first: '#0b62c4',
  second: '#b36b00',
  grey: '#59636e',
};

interface Series {
  readonly name: string;
  readonly color: string;
  /** An undefined value interrupts the line. */
  readonly points: readonly (readonly [atMs: number, value: number | undefined])[];
}

interface Panel {
  readonly title: string;
  readonly series: readonly Series[];
  readonly isLogarithmic?: true;
}

interface ChartEvent extends Period {
  readonly name: string;
  readonly color: string;
  readonly repairMs?: number | undefined;
}

export interface Chart {
  readonly title: string;
  readonly requests: readonly RequestRecord[];
  readonly events: readonly ChartEvent[];
  /** They follow the panels of the requests. */
  readonly panels: readonly Panel[];
  /** The time before a repair has two layers of its color. */
  readonly legend: readonly (readonly [name: string, color: string, layers: 1 | 2])[];
}

type Scale = (atMs: number) => number;

/** Draws requests and latency over time as SVG, with the events above them. */
export function chartOf(chart: Chart): string {
  const { events, legend, requests, title } = chart;
  const endMs = [...requests, ...events].reduce((latest, each) => Math.max(latest, each.endMs), bucketMs);
  const x: Scale = (atMs) => Math.round((left + ((right - left) * atMs) / endMs) * 10) / 10;
  const lanes = lanesOf(events, x);
  const top = 44 + (Math.max(0, ...lanes) + 1) * laneHeight + 28;
  const panels = [...panelsOf(requests, endMs), ...chart.panels];
  const bottom = top + panels.length * (panelHeight + panelGap) - panelGap;
  const minutes = Array.from({ length: Math.floor(endMs / 60_000) + 1 }, (_, minute) => minute);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${bottom + 56}" font-family="sans-serif" font-size="12" fill="#1f2328">`,
    `<title>${title}</title><rect width="100%" height="100%" fill="#fff"/>`,
    `<text x="${left}" y="24" font-size="16" font-weight="bold">${title}</text>`,
    ...events.map((event, index) => drawEvent(event, x, 44 + (lanes[index] ?? 0) * laneHeight, bottom)),
    ...panels.map((panel, index) => drawPanel(panel, x, top + index * (panelHeight + panelGap))),
    ...minutes.map(
      (minute) =>
        `<text x="${x(minute * 60_000)}" y="${bottom + 18}" text-anchor="middle" fill="${colors.grey}">${minute} min</text>`,
    ),
    drawLegend(legend, bottom + 44),
    '</svg>\n',
  ].join('\n');
}

function panelsOf(requests: readonly RequestRecord[], endMs: number): readonly Panel[] {
  const buckets = Map.groupBy(requests, (request) => Math.floor(request.endMs / bucketMs));
  const over = (value: (bucket: readonly RequestRecord[]) => number | undefined): Series['points'] =>
    Array.from({ length: Math.floor(endMs / bucketMs) }, (_, index) => [
      (index + 0.5) * bucketMs,
      value(buckets.get(index) ?? []),
    ]);
  const rate = (isFailure: boolean) =>
    over((bucket) => (bucket.filter((each) => hasFailed(each) === isFailure).length * 1000) / bucketMs);
  const latency = (share: number) =>
    over((bucket) => {
      const times = bucket.filter((each) => !hasFailed(each)).map((each) => each.endMs - each.startMs);
      return times.length === 0
        ? undefined
        : quantile(
            times.sort((a, b) => a - b),
            share,
          );
    });
  return [
    {
      title: 'Requests per second',
      series: [
        { name: 'successful', color: colors.good, points: rate(false) },
        { name: 'failed', color: colors.bad, points: rate(true) },
      ],
    },
    {
      title: 'Latency of successful requests in ms',
      isLogarithmic: true,
      series: [
        { name: 'median', color: colors.first, points: latency(0.5) },
        { name: '99th percentile', color: colors.second, points: latency(0.99) },
      ],
    },
  ];
}

/** The row of each event, so that no two labels or bars touch, and no band covers the label of an earlier event. */
function lanesOf(events: readonly ChartEvent[], x: Scale): readonly number[] {
  const ends: number[] = [];
  return events.map((event) => {
    const startX = labelX(event, x);
    const lane = ends.findLastIndex((end) => end > startX) + 1;
    ends[lane] = Math.max(x(event.endMs), startX + labelWidth(event));
    return lane;
  });
}

const labelWidth = ({ name }: ChartEvent): number => name.length * 6.8 + 4;
const labelX = (event: ChartEvent, x: Scale): number => Math.min(x(event.startMs), width - labelWidth(event));

function drawLegend(entries: Chart['legend'], y: number): string {
  return entries
    .map(
      ([name, color, layers], index) =>
        `<rect x="${left + 150 * index}" y="${y - 11}" width="14" height="14" fill="${color}" fill-opacity="${layers * shadeOpacity}" stroke="#d1d9e0"/><text x="${left + 150 * index + 19}" y="${y}">${name}</text>`,
    )
    .join('');
}

/** Shades the event. Of a fault, the time before the repair is darker. */
function drawEvent(event: ChartEvent, x: Scale, y: number, bottom: number): string {
  const { color, repairMs } = event;
  const shade = (untilMs: number) =>
    `<rect x="${x(event.startMs)}" y="${y}" width="${(x(untilMs) - x(event.startMs)).toFixed(1)}" height="${bottom - y}" fill="${color}" opacity="${shadeOpacity}"/>`;
  return [
    shade(event.endMs),
    repairMs === undefined ? '' : shade(repairMs),
    `<path d="M${x(event.startMs)} ${y}V${bottom}" stroke="${color}" opacity="0.5"/>`,
    `<path d="M${x(event.startMs)} ${y}H${x(event.endMs)}" stroke="${color}" stroke-width="2"/>`,
    `<text x="${labelX(event, x) + 3}" y="${y + 14}">${event.name}</text>`,
  ].join('');
}

function drawPanel({ title, series, isLogarithmic }: Panel, x: Scale, top: number): string {
  const most = Math.max(2, ...series.flatMap(({ points }) => points.map(([, value]) => value ?? 0)));
  const ticks = isLogarithmic
    ? Array.from({ length: Math.ceil(Math.log10(most)) + 1 }, (_, power) => 10 ** power)
    : linearTicks(most);
  const height = (value: number) => (isLogarithmic ? Math.log10(Math.max(1, value)) : value);
  const y = (value: number) => (top + panelHeight * (1 - height(value) / height(ticks.at(-1) ?? most))).toFixed(1);
  const pathOf = ({ points }: Series) =>
    points
      .map(([atMs, value], index) =>
        value === undefined ? '' : `${points[index - 1]?.[1] === undefined ? 'M' : 'L'}${x(atMs)} ${y(value)}`,
      )
      .join('');
  const legend = series.map(
    ({ name, color }) => `<tspan dx="16" fill="${color}" font-weight="normal">― ${name}</tspan>`,
  );
  return [
    `<text x="${left}" y="${top - 10}" font-weight="bold">${title}${legend.join('')}</text>`,
    ...ticks.map(
      (tick) =>
        `<path d="M${left} ${y(tick)}H${right}" stroke="#d1d9e0"/><text x="${left - 6}" y="${y(tick)}" dy="4" text-anchor="end" fill="${colors.grey}">${tick.toLocaleString('en-US')}</text>`,
    ),
    ...series.map((each) => `<path d="${pathOf(each)}" fill="none" stroke="${each.color}" stroke-width="1.5"/>`),
  ].join('\n');
}

/** At most five round values from 0 to at least `most`. */
function linearTicks(most: number): readonly number[] {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(most / 4)));
  const step = ([1, 2, 5].find((factor) => factor * unit * 4 >= most) ?? 10) * unit;
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, index) => index * step);
}
