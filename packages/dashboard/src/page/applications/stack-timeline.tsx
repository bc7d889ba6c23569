import { formatDuration } from '@berth/api';
import { readTimeline, type Timeline, type TimelineEntry } from '@berth/stack';
import { type ReactElement, useState } from 'react';
import { jsonClient } from '../cluster/json-client.ts';
import type { Health } from '../model/health.ts';
import { dayTimeText } from '../model/request-charts.ts';
import type { Stack } from '../model/stacks.ts';
import { Part } from '../shell/data-table.tsx';
import { Mark } from '../shell/mark.tsx';
import { WhenKnown } from '../shell/when-known.tsx';
import { useReading } from './use-reading.ts';

/** Every node is asked for its requests. */
const everyMs = 30_000;
const firstEntries = 10;

const healths: Readonly<Record<TimelineEntry['severity'], Health>> = {
  info: 'ended',
  warning: 'waiting',
  critical: 'bad',
};

/** The entries of `berth stack timeline`, the newest first. */
export function StackTimeline({ stack: { health, name, namespace } }: { readonly stack: Stack }): ReactElement {
  const timeline = useReading('week', { of: health, everyMs }, (signal) =>
    readTimeline({ client: jsonClient({ signal }), namespace, stack: name, world: { clock: { wallMs: Date.now } } }),
  );
  return (
    <Part title="Timeline of the last week">
      <WhenKnown data={timeline} what="the timeline">
        {(value) => <Entries {...value} />}
      </WhenKnown>
    </Part>
  );
}

function Entries({ entries, gaps }: Timeline): ReactElement {
  const [showsAll, setShowsAll] = useState(false);
  const shown = (showsAll ? entries : entries.slice(-firstEntries)).toReversed();
  return (
    <>
      {gaps.map(({ kind, text }) => (
        <p
          key={text}
          className={kind === 'failed' ? 'fault' : 'hint'}
          data-unknown={kind === 'failed' ? kind : undefined}
        >
          {text}
        </p>
      ))}
      {entries.length === 0 && gaps.every(({ kind }) => kind !== 'failed') && <p>Nothing is recorded.</p>}
      {entries.length > 0 && (
        <ol className="stack-facts stack-timeline" aria-label="Timeline">
          {shown.map(({ severity, text, ...entry }) => (
            <li key={`${entry.time} ${text}`}>
              <Mark health={healths[severity]} />
              <time dateTime={entry.time}>{timeText(entry.time)}</time>
              <p>
                {text} <small>{extentText(entry)}</small>
              </p>
            </li>
          ))}
        </ol>
      )}
      {shown.length < entries.length && (
        <p>
          <button type="button" className="quiet" onClick={() => setShowsAll(true)}>
            Show {entries.length - shown.length} earlier
          </button>
        </p>
      )}
    </>
  );
}

const timeText = (time: string): string => `${dayTimeText(Date.parse(time))}:${time.slice(17, 19)}`;

function extentText({ count, endTime, time }: Pick<TimelineEntry, 'count' | 'endTime' | 'time'>): string {
  const duration = endTime && formatDuration(Date.parse(endTime) - Date.parse(time));
  if (count > 1) return `(the last of ${count}${duration ? ` in ${duration}` : ''})`;
  return duration ? `(${duration})` : '';
}
