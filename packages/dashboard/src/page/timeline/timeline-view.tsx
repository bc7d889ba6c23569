import type { ChangeRecord } from '@berth/api';
import { type ReactElement, useMemo, useState } from 'react';
import { useApiKinds } from '../cluster/discovery.ts';
import { findKind, objectRoute } from '../model/api-kind.ts';
import { type ChangeGroup, groupByCause, matchingChanges } from '../model/change.ts';
import { mapKnown } from '../model/known.ts';
import { Empty } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { WhenKnown } from '../shell/when-known.tsx';
import { ChangeSummary } from './change-summary.tsx';
import { dayText, timeText } from './clock-time.ts';
import { useChanges } from './use-changes.ts';

/** Lists all changes with their causes, up to the selected time. */
export function TimelineView({ routing }: { readonly routing: Routing }): ReactElement {
  const [onlyUsers, setOnlyUsers] = useState(false);
  const [filter, setFilter] = useState('');
  const { changes, more } = useChanges(onlyUsers ? 'user' : undefined);
  const groups = useMemo(
    () => mapKnown(changes, (all) => groupByCause(matchingChanges(all, filter))),
    [changes, filter],
  );
  return (
    <>
      <header className="opening">
        <h1>Change history</h1>
        <div className="tools">
          <input
            type="search"
            aria-label="Filter by name or kind"
            placeholder="Filter by name or kind"
            spellCheck={false}
            value={filter}
            onChange={(event) => setFilter(event.currentTarget.value)}
          />
          <label className="together">
            <input
              type="checkbox"
              checked={onlyUsers}
              onChange={(event) => setOnlyUsers(event.currentTarget.checked)}
            />
            Only changes by users
          </label>
        </div>
      </header>
      <WhenKnown data={groups} what="the changes">
        {(all) =>
          all.length === 0 ? (
            <Empty title={filter.trim() === '' ? 'No changes yet' : 'None of the loaded changes matches'}>
              <p>New changes appear here.</p>
            </Empty>
          ) : (
            <ol className="stories">
              {all.map((group, place) => (
                <li key={keyOf(group.change)}>
                  <GroupEntry group={group} above={all[place - 1]} routing={routing} />
                </li>
              ))}
            </ol>
          )
        }
      </WhenKnown>
      {more === undefined ? null : (
        <button type="button" onClick={() => void more()}>
          Load earlier changes
        </button>
      )}
    </>
  );
}

interface GroupEntryProps {
  readonly group: ChangeGroup;
  /** The entry above, whose date is not repeated. */
  readonly above: ChangeGroup | undefined;
  readonly routing: Routing;
}

function GroupEntry({ above, group: { change, followed }, routing }: GroupEntryProps): ReactElement {
  const kinds = useApiKinds();
  const historyOf = ({ object }: ChangeRecord): string | undefined => {
    const kind = kinds && findKind(kinds, object);
    if (kind === undefined || object.name === undefined) return undefined;
    return routing.href({
      view: 'resources',
      chosen: [...objectRoute(kind.id, object.namespace, object.name), 'history'],
    });
  };
  const day = dayText(change.time);
  return (
    <>
      <div>
        {(above === undefined || dayText(above.change.time) !== day) && <strong className="day">{day}</strong>}
        <a
          className="moment"
          href={routing.href({ at: change.time })}
          aria-label={`${timeText(change.time)}: show the cluster as it was then`}
        >
          {timeText(change.time)}
        </a>
      </div>
      <div data-by={change.by.kind}>
        <ChangeSummary change={change} href={historyOf(change)} />
        {followed.length === 0 ? null : <Followed changes={followed} historyOf={historyOf} />}
      </div>
    </>
  );
}

/** Rendered only when expanded, because a rollout has hundreds of changes. */
function Followed({
  changes,
  historyOf,
}: {
  readonly changes: readonly ChangeRecord[];
  historyOf(change: ChangeRecord): string | undefined;
}): ReactElement {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{changes.length === 1 ? 'One change followed' : `${changes.length} changes followed`}</summary>
      {isOpen ? (
        <ol className="followed">
          {changes.map((change) => (
            <li key={keyOf(change)}>
              <ChangeSummary change={change} href={historyOf(change)} />
            </li>
          ))}
        </ol>
      ) : null}
    </details>
  );
}

function keyOf({ object, revision }: ChangeRecord): string {
  return `${revision} ${object.kind} ${object.namespace} ${object.name}`;
}
