import { type KeyboardEvent, type MouseEvent, type ReactElement, useEffect, useId, useRef, useState } from 'react';
import { clockText, type Line, peakNear, summaryOf, totalOf, valueText } from '../model/charts.ts';
import { lineStyleOf, Plot, type PlotContent } from './plot.ts';

/** The steps by which a key moves the cursor. */
const keySteps: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -10,
  PageUp: 10,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

/** A click chooses the highest value within this distance, because a step can be narrower than a pixel. */
const reachPx = 6;

interface FigureProps extends PlotContent {
  readonly timeText?: (atMs: number) => string;
  /** Called with the step that a click or the Enter key chooses. */
  readonly onChoose?: (index: number) => void;
}

/** One chart. For the keyboard and screen readers, it is a slider over time whose text has the values. */
export function ChartFigure(content: FigureProps): ReactElement {
  const { chart, markedMs, onChoose, rollouts, times, timeText = clockText } = content;
  const id = useId();
  const holder = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot>(undefined);
  const [pointed, setPointed] = useState<number>();
  useEffect(() => {
    if (holder.current === null) return undefined;
    const opened = new Plot(holder.current, setPointed);
    plot.current = opened;
    return () => opened.close();
  }, []);
  useEffect(() => plot.current?.show({ chart, markedMs, rollouts, times }), [chart, markedMs, rollouts, times]);

  const last = times.length - 1;
  const resting =
    markedMs === undefined
      ? last
      : Math.max(
          0,
          times.findLastIndex((atMs) => atMs <= markedMs),
        );
  const index = Math.min(last, pointed ?? resting);
  const [previousMs = 0, atMs = 0] = [times[index - 1], times[index]];
  const isLatest = pointed === undefined && markedMs === undefined;
  const lineText = ({ values }: Line): string => valueText(chart.unit, values[index]);
  const begun = rollouts.filter((rollout) => rollout.atMs > previousMs && rollout.atMs <= atMs);
  const spoken = [
    ...chart.lines.map((line) => `${line.label} ${lineText(line)}`),
    ...begun.map(({ name }) => `rollout of ${name}`),
  ];
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Enter') onChoose?.(index);
    const steps = keySteps[event.key];
    if (steps === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    plot.current?.point(Math.max(0, Math.min(last, index + steps)));
  };
  const onClick = ({ clientX }: MouseEvent): void => {
    const clicked = plot.current?.indexAt(clientX);
    const reach = Math.round((reachPx * times.length) / (holder.current?.clientWidth || 1));
    if (clicked !== undefined) onChoose?.(peakNear(chart.lines[0]?.values ?? [], clicked, reach));
  };
  return (
    <figure className="chart" aria-labelledby={`${id}-title`} aria-describedby={`${id}-summary`}>
      <figcaption>
        <strong id={`${id}-title`}>{chart.title}</strong>
        <small>{timeText(atMs)}</small>
      </figcaption>
      <p className="unseen chart-summary" id={`${id}-summary`}>
        {summaryOf(chart)}
      </p>
      <div
        ref={holder}
        className="plot"
        role="slider"
        tabIndex={0}
        aria-label={`${chart.title} over time`}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={index}
        aria-valuetext={`${timeText(atMs)}: ${spoken.join(', ')}`}
        onKeyDown={onKeyDown}
        onClick={onClick}
        onBlur={() => plot.current?.point(undefined)}
      />
      <ul className="legend">
        {chart.lines.map((line, position) => (
          <li key={line.label}>
            <Swatch line={line} position={position} />
            <span>
              {line.label}{' '}
              <b>{line.role === 'events' && isLatest ? `${totalOf(line.values)} in this range` : lineText(line)}</b>
            </span>
          </li>
        ))}
      </ul>
    </figure>
  );
}

function Swatch({ line, position }: { readonly line: Line; readonly position: number }): ReactElement {
  const { colour, dash } = lineStyleOf(line, position);
  return (
    <svg className="swatch" viewBox="0 0 22 8" aria-hidden="true">
      <path d="M0 4h22" stroke={`var(${colour})`} strokeWidth={2} strokeDasharray={dash.join(' ')} />
    </svg>
  );
}
