import { type Event, formatDuration, type Stored } from '@berth/api';
import { type ReactElement, useState } from 'react';
import { pathOfKind } from '../cluster/kinds.ts';
import { useClock, useObjectsAt } from '../cluster/viewing.ts';
import { ConditionText } from '../shell/mark.tsx';
import { StaleNote, UnknownNote } from '../shell/when-known.tsx';
import '../style/event-list.css';

interface EventListProps {
  /** Undefined for cluster-scoped objects, whose events may be in any namespace. */
  readonly namespace: string | undefined;
  readonly uids: readonly string[];
}

const firstCount = 10;

/** The events of some objects, newest first, without a heading. With several objects, each event names its own. */
export function EventList({ namespace, uids }: EventListProps): ReactElement {
  const nowMs = useClock();
  const [shownCount, setShownCount] = useState(firstCount);
  const fieldSelector = uids.length === 1 ? `involvedObject.uid=${uids[0]}` : undefined;
  const listed = useObjectsAt<Stored<Event>>({
    path: pathOfKind('events', namespace),
    fieldSelector,
  });
  if (listed.state !== 'known') return <UnknownNote data={listed} what="the events" />;
  const stale = <StaleNote data={listed} what="the events" />;
  const wanted = new Set(uids);
  const events = listed.value
    .filter(({ involvedObject }) => wanted.has(involvedObject.uid ?? ''))
    .sort((a, b) => lastSeenMs(b) - lastSeenMs(a) || +b.metadata.resourceVersion - +a.metadata.resourceVersion);
  if (events.length === 0)
    return listed.staleBecause === undefined ? <p className="hint">No events in the last hour.</p> : stale;
  return (
    <>
      {stale}
      <ul className="event-list" aria-label="Events">
        {events.slice(0, shownCount).map((event) => {
          const { involvedObject, message, metadata, reason = '', type } = event;
          const count = event.series?.count ?? event.count ?? 1;
          const isWarning = type === 'Warning';
          return (
            <li key={metadata.uid}>
              <ConditionText health={isWarning ? 'bad' : 'ended'} label={reason} />
              <p>
                {isWarning ? <span className="unseen">Warning: </span> : null}
                {message} {uids.length > 1 ? <small>{`${involvedObject.kind} ${involvedObject.name}`}</small> : null}
              </p>
              <small>
                {formatDuration(Math.max(0, nowMs - lastSeenMs(event)))} ago{count > 1 ? `, ${count} times` : ''}
              </small>
            </li>
          );
        })}
      </ul>
      {events.length <= shownCount ? null : (
        <p>
          <button type="button" className="quiet" onClick={() => setShownCount(shownCount + 100)}>
            Show older events ({events.length - shownCount})
          </button>
        </p>
      )}
    </>
  );
}

function lastSeenMs({ eventTime, lastTimestamp, metadata, series }: Stored<Event>): number {
  return Date.parse(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata.creationTimestamp);
}
