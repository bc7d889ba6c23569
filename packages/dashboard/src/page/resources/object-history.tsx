import type { ChangeRecord } from '@berth/api';
import type { ComparedObject } from '@berth/api/backup';
import { restoreObstacle } from '@berth/client';
import { type ReactElement, useMemo, useState } from 'react';
import { useCan } from '../cluster/permissions.ts';
import { useViewing } from '../cluster/viewing.ts';
import { objectPath } from '../model/api-kind.ts';
import { historyEntries } from '../model/object-history.ts';
import type { Row } from '../model/resource-table.ts';
import { Empty } from '../shell/notice.tsx';
import type { Routing } from '../shell/routing.ts';
import { StaleNote, UnknownNote } from '../shell/when-known.tsx';
import { useChanges } from '../timeline/use-changes.ts';
import { ChangeEntry } from './change-entry.tsx';
import { Checkbox } from './detail-parts.tsx';
import type { ObjectAddress } from './object-page.tsx';
import { RestoreDialog } from './restore-dialog.tsx';

interface ObjectHistoryProps {
  readonly address: ObjectAddress;
  /** Undefined if it does not exist at the selected time. */
  readonly object: Row['object'] | undefined;
  readonly routing: Routing;
}

/** This many of the newest changes show their diff without being asked. */
const openDiffsMax = 3;

/** The changes of one object, newest first, each with its diff and a way to restore that version. */
export function ObjectHistory({ address, object, routing }: ObjectHistoryProps): ReactElement {
  const { kind, name, namespace } = address;
  const { moment } = useViewing();
  const path = objectPath(kind, namespace, name);
  const { changes, more } = useChanges(undefined, path);
  const entries = useMemo(() => (changes.state === 'known' ? historyEntries(changes.value) : []), [changes]);
  const [showSecrets, setShowSecrets] = useState(false);
  const [restoring, setRestoring] = useState<{ readonly revision: number; readonly time: string }>();
  const [outcome, setOutcome] = useState('');
  const asked = { group: kind.group, resource: kind.resource, namespace };
  const mayWrite = useCan(object === undefined ? { ...asked, verb: 'create' } : { ...asked, verb: 'update', name });
  const compared = object as ComparedObject | undefined;
  const obstacle = compared && restoreObstacle(compared, compared);
  const versions = entries.filter((entry) => entry.kind === 'version');
  const current = moment.kind === 'now' && object !== undefined ? versions[0] : undefined;
  return (
    <section className="object-section" aria-label="History">
      {kind.id === 'secrets' ? (
        <Checkbox label="Show Secret values" checked={showSecrets} onChange={setShowSecrets} />
      ) : null}
      <p className={outcome === '' ? 'unseen' : 'object-notice'} role="status">
        {outcome}
      </p>
      {mayWrite && obstacle !== undefined ? (
        <p className="hint">
          This {kind.kind} {obstacle}.
        </p>
      ) : null}
      <StaleNote data={changes} what="the changes" />
      {changes.state !== 'known' ? (
        <UnknownNote data={changes} what="the changes" />
      ) : (
        entries.length === 0 && <Empty title="No changes in the retained history" />
      )}
      <ol className="object-history" aria-label="Changes">
        {entries.map((entry) =>
          entry.kind === 'status' ? (
            <StatusChanges key={entry.changes.at(-1)?.revision} changes={entry.changes} path={path} />
          ) : (
            <ChangeEntry
              key={entry.change.revision}
              change={entry.change}
              path={path}
              showSecrets={showSecrets}
              startsOpen={entry.change.type === 'changed' && versions.indexOf(entry) < openDiffsMax}
            >
              {entry === current ? <small>Current version</small> : null}
              {entry !== current && mayWrite && obstacle === undefined ? (
                <button
                  type="button"
                  className="quiet"
                  onClick={() => setRestoring({ revision: entry.revision, time: entry.change.time })}
                >
                  Restore this version
                </button>
              ) : null}
            </ChangeEntry>
          ),
        )}
      </ol>
      {more === undefined ? null : (
        <p>
          <button type="button" onClick={() => void more()}>
            Load earlier changes
          </button>
        </p>
      )}
      {restoring === undefined ? null : (
        <RestoreDialog
          title={`${kind.kind} ${name}`}
          path={path}
          version={restoring}
          onClose={() => setRestoring(undefined)}
          onRestored={(message) => {
            setRestoring(undefined);
            setOutcome(message);
            routing.go({ at: undefined, chosen: [...routing.route.chosen.slice(0, 3), 'history'] });
          }}
        />
      )}
    </section>
  );
}

function StatusChanges({
  changes,
  path,
}: {
  readonly changes: readonly ChangeRecord[];
  readonly path: string;
}): ReactElement {
  const [isOpen, setOpen] = useState(false);
  return (
    <li>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{changes.length === 1 ? '1 status change' : `${changes.length} status changes`}</summary>
        {isOpen ? (
          <ol className="object-history">
            {changes.map((change) => (
              <ChangeEntry key={change.revision} change={change} path={path} showSecrets={false} startsOpen={false} />
            ))}
          </ol>
        ) : null}
      </details>
    </li>
  );
}
