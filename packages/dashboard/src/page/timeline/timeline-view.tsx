import type { ChangeRecord } from '@berth/api';
import { type ReactElement, useMemo, useState } from 'react';
import { type ChangeGroup, groupByCause } from '../model/change.ts';
import { Empty, Loading } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { ChangeSummary } from './change-summary.tsx';
import { timeText } from './clock-time.ts';
import { useChanges } from './use-changes.ts';

/** Lists all changes with their causes, up to the selected time. */
export function TimelineView({ routing }: { readonly routing: Routing }): ReactElement {
  const [onlyUsers, setOnlyUsers] = useState(false);
  const { items, more, problem, state } = useChanges(onlyUsers ? 'user' : undefined);
  const groups = useMemo(() => groupByCause(items), [items]);
  return (
    <>
      <header className="opening">
        <h1>Change history</h1>
        <div className="tools">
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
      {problem === undefined ? null : (
        <p className="fault" role="alert">
          {problem}
        </p>
      )}
      {state === 'loading' && problem === undefined ? <Loading what="the history" /> : null}
      {state === 'current' && items.length === 0 ? (
        <Empty title="No changes yet">
          <p>New changes appear here.</p>
        </Empty>
      ) : null}
      <ol className="stories">
        {groups.map((group) => (
          <li key={keyOf(group.change)}>
            <GroupEntry group={group} routing={routing} />
          </li>
        ))}
      </ol>
      {more === undefined ? null : (
        <button type="button" onClick={() => void more()}>
          Load earlier changes
        </button>
      )}
    </>
  );
}

function GroupEntry({ routing, group }: { readonly group: ChangeGroup; readonly routing: Routing }): ReactElement {
  const { change, followed } = group;
  return (
    <>
      <a
        className="moment"
        href={routing.href({ at: change.time })}
        aria-label={`${timeText(change.time)}: show the cluster as it was then`}
      >
        {timeText(change.time)}
      </a>
      <div data-by={change.by.kind}>
        <ChangeSummary change={change} />
        {followed.length === 0 ? null : <Followed changes={followed} />}
      </div>
    </>
  );
}

/** Rendered only when expanded, because a rollout has hundreds of changes. */
function Followed({ changes }: { readonly changes: readonly ChangeRecord[] }): ReactElement {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{changes.length === 1 ? 'One change followed' : `${changes.length} changes followed`}</summary>
      {isOpen ? (
        <ol className="followed">
          {changes.map((change) => (
            <li key={keyOf(change)}>
              <ChangeSummary change={change} />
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
