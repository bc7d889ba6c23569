import 'uplot/dist/uPlot.min.css';
import type { RolloutMark } from '@berth/api/health';
import uPlot from 'uplot';
import { type Chart, clockText, type Line, tickText, type Unit } from '../model/charts.ts';

export interface PlotContent {
  readonly chart: Chart;
  readonly times: readonly number[];
  readonly rollouts: readonly Pick<RolloutMark, 'atMs' | 'name'>[];
  /** The past moment that the page shows. */
  readonly markedMs: number | undefined;
}

interface LineStyle {
  /** The name of a CSS variable. */
  readonly colour: string;
  readonly dash: readonly number[];
}

/** Lines differ in their dashes too, so that colour is not the only signal. */
const measuredDashes: readonly (readonly number[])[] = [[], [7, 2], [2, 2], [9, 2, 2, 2], [4, 4]];

export function lineStyleOf({ role }: Line, position: number): LineStyle {
  if (role === 'request') return { colour: '--soft-ink', dash: [2, 3] };
  if (role === 'limit') return { colour: '--bad', dash: [8, 4] };
  if (role === 'events') return { colour: '--bad', dash: [] };
  return { colour: `--line-${position + 1}`, dash: measuredDashes[position] ?? [] };
}

const heightPx = 168;
/** All charts of a page share one cursor. */
const cursors = uPlot.sync('graphs');
const binarySteps = Array.from({ length: 60 }, (_, power) => 2 ** power);
const wholeSteps = Array.from({ length: 7 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat();
const tickSteps: Partial<Record<Unit, number[]>> = {
  bytes: binarySteps,
  bytesPerSecond: binarySteps,
  count: wholeSteps,
};
const timeSteps = [1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 2880].map((minutes) => minutes * 60_000);
const dayMs = 86_400_000;

/** The ticks fall on whole hours and days of the local time. */
function timeTicks(firstMs: number, lastMs: number, stepMs: number): number[] {
  const offsetAt = (atMs: number): number => new Date(atMs).getTimezoneOffset() * 60_000;
  const startMs = Math.ceil((firstMs - offsetAt(firstMs)) / stepMs) * stepMs;
  const ticks = Array.from({ length: (lastMs - firstMs) / stepMs + 1 }, (_, at) => startMs + at * stepMs);
  return ticks.map((localMs) => localMs + offsetAt(localMs)).filter((atMs) => atMs <= lastMs);
}

/** In a range of several days, a tick at midnight names the day. */
function timeTickText(atMs: number, rangeMs: number): string {
  const time = clockText(atMs).slice(0, 5);
  const isDay = time === '00:00' && rangeMs > dayMs / 2;
  return isDay ? new Date(atMs).toLocaleDateString('en-GB', { weekday: 'short', day: 'numeric' }) : time;
}

/** A uPlot chart that follows the size of its element and the colours of the page. */
export class Plot {
  readonly #holder: HTMLElement;
  readonly #onPoint: (index: number | undefined) => void;
  readonly #resizing = new ResizeObserver(() => this.#plot?.setSize(this.#size()));
  readonly #closing = new AbortController();
  readonly #colours = new Map<string, string>();
  #plot: uPlot | undefined;
  #content: PlotContent | undefined;

  /** `onPoint` is called with the step under the cursor, whichever chart moved it. */
  constructor(holder: HTMLElement, onPoint: (index: number | undefined) => void) {
    this.#holder = holder;
    this.#onPoint = onPoint;
    this.#resizing.observe(holder);
    const repaint = (): void => {
      this.#colours.clear();
      this.#plot?.redraw(false);
    };
    const { signal } = this.#closing;
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', repaint, { signal });
  }

  close(): void {
    this.#closing.abort();
    this.#resizing.disconnect();
    this.#plot?.destroy();
  }

  show(content: PlotContent): void {
    const labelsOf = (of: PlotContent | undefined) => JSON.stringify(of?.chart.lines.map(({ label }) => label));
    const hasSameLines = labelsOf(content) === labelsOf(this.#content);
    this.#content = content;
    this.#colours.clear();
    const data: uPlot.AlignedData = [[...content.times], ...content.chart.lines.map(({ values }) => [...values])];
    if (hasSameLines) this.#plot?.setData(data);
    else {
      this.#plot?.destroy();
      this.#plot = new uPlot(this.#options(content.chart), data, this.#holder);
    }
  }

  /** Moves the cursor of all charts to a step of this one, or hides it. */
  point(index: number | undefined): void {
    const atMs = index === undefined ? undefined : this.#content?.times[index];
    for (const plot of cursors.plots) {
      const left = atMs === undefined ? -10 : plot.valToPos(atMs, 'x');
      plot.setCursor({ left, top: left < 0 ? -10 : 1 });
    }
  }

  /** The step at this distance from the left edge of the window. A touch moves no cursor. */
  indexAt(clientX: number): number | undefined {
    return this.#plot?.posToIdx(clientX - this.#plot.over.getBoundingClientRect().left);
  }

  #size(): { width: number; height: number } {
    return { width: this.#holder.clientWidth, height: heightPx };
  }

  /** A canvas cannot read CSS variables, so the element resolves them. */
  #colour(variable: string): string {
    let colour = this.#colours.get(variable);
    if (colour === undefined) {
      this.#holder.style.color = `var(${variable})`;
      colour = getComputedStyle(this.#holder).color;
      this.#colours.set(variable, colour);
    }
    return colour;
  }

  #options({ lines, unit }: Chart): uPlot.Options {
    const axis: uPlot.Axis = {
      font: `12px ${getComputedStyle(this.#holder).fontFamily}`,
      stroke: () => this.#colour('--soft-ink'),
      grid: { stroke: () => this.#colour('--shore'), width: 1 },
      ticks: { show: false },
    };
    const incrs = tickSteps[unit];
    return {
      ...this.#size(),
      legend: { show: false },
      padding: [8, 16, 0, 0],
      // By default, uPlot swallows a click after which its cursor has moved, as it does when it snaps to an edge.
      cursor: { y: false, drag: { x: false, y: false, click: () => undefined }, sync: { key: cursors.key } },
      scales: { x: { time: false }, y: { range: (_plot, _low, high) => [0, high > 0 ? high * 1.08 : 1] } },
      axes: [
        {
          ...axis,
          size: 28,
          gap: 9,
          space: 56,
          incrs: timeSteps,
          splits: (_plot, _axis, firstMs, lastMs, stepMs) => timeTicks(firstMs, lastMs, stepMs),
          values: (_plot, ticks) => ticks.map((atMs) => timeTickText(atMs, (ticks.at(-1) ?? 0) - (ticks[0] ?? 0))),
        },
        {
          ...axis,
          size: 70,
          space: 26,
          ...(incrs === undefined ? {} : { incrs }),
          values: (_plot, ticks) => ticks.map((tick) => tickText(unit, tick)),
        },
      ],
      series: [{}, ...lines.map((line, position) => this.#series(line, position))],
      hooks: {
        setCursor: [({ cursor }) => this.#onPoint(cursor.idx ?? undefined)],
        draw: [(plot) => this.#drawMarks(plot)],
      },
    };
  }

  #series(line: Line, position: number): uPlot.Series {
    const { colour, dash } = lineStyleOf(line, position);
    const stroke = (): string => this.#colour(colour);
    if (line.role === 'events') {
      const paths = uPlot.paths.bars?.({ size: [0.9, 8, 2] });
      return { stroke, fill: stroke, width: 0, points: { show: false }, ...(paths && { paths }) };
    }
    // A value between two gaps has no line, so it gets a point.
    const isolated = ({ data }: uPlot, series: number): number[] => {
      const values = [...(data[series] ?? [])];
      const isKnown = (index: number): boolean => typeof values[index] === 'number';
      return [...values.keys()].filter((index) => isKnown(index) && !isKnown(index - 1) && !isKnown(index + 1));
    };
    return {
      stroke,
      width: line.role === 'measured' ? 2 : 1.25,
      dash: dash.map((length) => length * uPlot.pxRatio),
      points: { show: false, filter: isolated, size: 5, fill: stroke },
    };
  }

  /** A rollout is a dotted line with a triangle on the time axis. The chosen moment is a solid line. */
  #drawMarks(plot: uPlot): void {
    const { bbox, ctx } = plot;
    const { markedMs, rollouts = [] } = this.#content ?? {};
    const [pixel, bottom] = [uPlot.pxRatio, bbox.top + bbox.height];
    const drawLine = (atMs: number, colour: string, dash: readonly number[]): number => {
      // The chosen moment can be later than the latest step.
      const x = Math.min(bbox.left + bbox.width, Math.round(plot.valToPos(atMs, 'x', true)));
      ctx.strokeStyle = this.#colour(colour);
      ctx.lineWidth = (dash.length === 0 ? 2 : 1) * pixel;
      ctx.setLineDash(dash.map((length) => length * pixel));
      ctx.stroke(new Path2D(`M${x} ${bbox.top}V${bottom}`));
      return x;
    };
    ctx.save();
    for (const { atMs } of rollouts) {
      const x = drawLine(atMs, '--touch', [2, 3]);
      ctx.fillStyle = this.#colour('--touch');
      ctx.fill(new Path2D(`M${x} ${bottom}l${5 * pixel} ${8 * pixel}h${-10 * pixel}z`));
    }
    if (markedMs !== undefined) drawLine(markedMs, '--ink', []);
    ctx.restore();
  }
}
