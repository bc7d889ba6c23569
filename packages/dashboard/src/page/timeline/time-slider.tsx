import { formatDuration } from '@berth/api';
import { type ReactElement, useEffect, useMemo, useRef, useState } from 'react';
import { useApiQuery } from '../cluster/use-api-query.ts';
import { useNow, useViewing } from '../cluster/viewing.ts';
import type { ChangeList } from '../model/change.ts';
import type { Known } from '../model/known.ts';
import { UnknownNote } from '../shell/when-known.tsx';
import { timeText } from './clock-time.ts';

const spans = [
  { minutes: 15, text: '15 min' },
  { minutes: 60, text: '1 hour' },
  { minutes: 360, text: '6 hours' },
  { minutes: 1_440, text: '1 day' },
] as const;

/** Slider positions: enough for smooth dragging, few enough that revisited times hit the cache. */
const steps = 600;
/** The throttle interval for page updates during a drag. */
const paceMs = 120;
const marksEveryMs = 15_000;

interface TimeSliderProps {
  /** Called during a drag; undefined means the present. */
  onDrag(atMs: number | undefined): void;
  /** Called when the slider is released. */
  onSettle(atMs: number | undefined): void;
}

/** A slider over the retained history. The whole page shows the selected time. */
export function TimeSlider({ onDrag, onSettle }: TimeSliderProps): ReactElement {
  const { moment, namespace } = useViewing();
  const [minutes, setMinutes] = useState<number>(spans[1].minutes);
  const [place, setPlace] = useState<number>();
  const spanMs = minutes * 60_000;
  const endMs = useEnd(spanMs / steps, place !== undefined || moment.kind === 'past');
  const startMs = endMs - spanMs;
  const nowMs = Math.max(endMs, useNow({ isPaused: moment.kind === 'now' }));
  const marks = useUserChanges(startMs, spanMs, namespace);
  const pace = usePace(onDrag);
  const atMs = (step: number): number | undefined => (step >= steps ? undefined : startMs + (step * spanMs) / steps);
  const shownMs = place === undefined ? (moment.kind === 'past' ? moment.atMs : undefined) : atMs(place);
  const shownPlace = shownMs === undefined ? steps : Math.round(((shownMs - startMs) / spanMs) * steps);
  const text =
    shownMs === undefined ? 'now' : `${timeText(shownMs)}, ${formatDuration(Math.max(0, nowMs - shownMs))} ago`;
  const settle = (): void => {
    if (place === undefined) return;
    pace.stop();
    setPlace(undefined);
    onSettle(atMs(place));
  };
  return (
    <footer className="rail">
      <select
        aria-label="Time range"
        value={minutes}
        onChange={(event) => setMinutes(Number(event.currentTarget.value))}
      >
        {spans.map((span) => (
          <option key={span.minutes} value={span.minutes}>
            {span.text}
          </option>
        ))}
      </select>
      <div className="line">
        {marks.state === 'known' && <UserChangeMarks changes={marks.value} startMs={startMs} spanMs={spanMs} />}
        <input
          type="range"
          aria-label="Time shown"
          aria-valuetext={text}
          min={0}
          max={steps}
          value={Math.min(steps, Math.max(0, shownPlace))}
          onChange={(event) => {
            const next = Number(event.currentTarget.value);
            setPlace(next);
            pace.call(atMs(next));
          }}
          onPointerUp={settle}
          onKeyUp={settle}
          onBlur={settle}
        />
      </div>
      <output>{text}</output>
      {/* The button keeps its space, so that the track does not change under the pointer. */}
      <button type="button" className="strong" data-hidden={shownMs === undefined} onClick={() => onSettle(undefined)}>
        Back to now
      </button>
      {marks.state === 'unknown' && marks.cause === 'failed' && (
        <UnknownNote data={marks} what="the marks of changes" />
      )}
    </footer>
  );
}

/** The time at the right end of the slider. It advances unless `isHeld` is set. */
function useEnd(stepMs: number, isHeld: boolean): number {
  const [endMs, setEnd] = useState(Date.now);
  useEffect(() => {
    if (isHeld) return undefined;
    setEnd(Date.now());
    const moving = setInterval(() => setEnd(Date.now()), Math.max(1_000, stepMs));
    return () => clearInterval(moving);
  }, [isHeld, stepMs]);
  return endMs;
}

/** Throttles `run` to one call per `paceMs`, always with the latest value. */
function usePace(run: (atMs: number | undefined) => void): {
  call(atMs: number | undefined): void;
  stop(): void;
} {
  const waiting = useRef<ReturnType<typeof setTimeout>>(undefined);
  const last = useRef<number>(undefined);
  useEffect(() => () => clearTimeout(waiting.current), []);
  return {
    call(atMs) {
      last.current = atMs;
      waiting.current ??= setTimeout(() => {
        waiting.current = undefined;
        run(last.current);
      }, paceMs);
    },
    stop() {
      clearTimeout(waiting.current);
      waiting.current = undefined;
    },
  };
}

interface UserChangeMarksProps {
  readonly startMs: number;
  readonly spanMs: number;
  readonly changes: ChangeList;
}

function useUserChanges(startMs: number, spanMs: number, namespace: string | undefined): Known<ChangeList> {
  const query = new URLSearchParams({
    by: 'user',
    limit: '500',
    // Round the start, so that the query changes only after the range has moved by a twentieth.
    since: new Date(Math.floor(startMs / (spanMs / 20)) * (spanMs / 20)).toISOString(),
    ...(namespace === undefined ? {} : { namespace }),
  });
  return useApiQuery<ChangeList>(`/berth/v1/history?${query}`, { everyMs: marksEveryMs });
}

/** Marks changes by users on the slider, because one usually looks for the time just before one. */
function UserChangeMarks({ changes: { items }, spanMs, startMs }: UserChangeMarksProps): ReactElement {
  const places = useMemo(() => {
    const shares = items
      .map(({ time }) => (Date.parse(time) - startMs) / spanMs)
      .filter((share) => share > 0 && share < 1);
    return [...new Set(shares.map((share) => Math.round(share * steps)))];
  }, [items, startMs, spanMs]);
  return (
    <svg className="marks" viewBox={`0 0 ${steps} 10`} preserveAspectRatio="none" aria-hidden="true">
      {places.map((place) => (
        <path key={place} d={`M${place} 0v10`} />
      ))}
    </svg>
  );
}
