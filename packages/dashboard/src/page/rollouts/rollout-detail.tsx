import type { ReactElement } from 'react';
import { setTemplate } from '../cluster/actions.ts';
import { useCan } from '../cluster/permissions.ts';
import { useClock } from '../cluster/viewing.ts';
import { ageText } from '../model/amount-text.ts';
import {
  type Revision,
  type Rollout,
  revisionText,
  rollbackTarget,
  standingTexts,
  stateTexts,
} from '../model/rollouts.ts';
import { ActionButton } from '../shell/action-button.tsx';
import { FieldChanges } from '../shell/field-changes.tsx';
import type { Routing } from '../shell/routing.ts';
import { withClockTimes } from '../timeline/clock-time.ts';
import { CanaryPanel } from './canary-panel.tsx';
import { ReplicaComparison } from './replica-comparison.tsx';
import '../style/rollout-detail.css';

/** One rollout with its old and new replicas, what it is waiting for, and rollback actions. */
export function RolloutDetail({
  rollout,
  routing,
}: {
  readonly rollout: Rollout;
  readonly routing: Routing;
}): ReactElement {
  const { current, earlier, kind, name, namespace, state, status, waitsFor, label } = rollout;
  const before = rollbackTarget(rollout);
  const mayPatch = useCan({ verb: 'patch', group: 'apps', resource: kind, namespace, name });
  const rollBack = ({ template }: Revision): Promise<void> => setTemplate(rollout, template);
  return (
    <article className="rollout-detail">
      <header className="opening">
        <a className="back" href={routing.href({ chosen: [] })}>
          All rollouts
        </a>
        <h1>
          {name} <small>{`${label} in ${namespace}, ${stateTexts[state]}`}</small>
        </h1>
        <div className="tools">
          {before === undefined || !mayPatch ? null : (
            <ActionButton question={`Roll back to ${revisionText(before)}?`} act={() => rollBack(before)}>
              Roll back
            </ActionButton>
          )}
          <a className="button" href={routing.href({ view: 'applications', chosen: [kind, namespace, name] })}>
            Replicas and logs
          </a>
        </div>
      </header>
      <ReplicaComparison rollout={rollout} />
      {status?.canary && <CanaryPanel name={name} namespace={namespace} status={status} canary={status.canary} />}
      {waitsFor.length === 0 ? null : (
        <section aria-labelledby="waits-title">
          <h2 id="waits-title">Waiting for</h2>
          <ul className="sentences">
            {waitsFor.map((message) => (
              <li key={message}>{withClockTimes(message)}</li>
            ))}
          </ul>
        </section>
      )}
      <section aria-labelledby="revisions-title">
        <h2 id="revisions-title">Revisions</h2>
        <ol className="revisions">
          {[...(current === undefined ? [] : [current]), ...earlier].map((revision) => (
            <RevisionEntry
              key={revision.name}
              revision={revision}
              isCurrent={revision === current}
              rollBack={mayPatch ? rollBack : undefined}
            />
          ))}
        </ol>
      </section>
    </article>
  );
}

interface RevisionEntryProps {
  readonly revision: Revision;
  readonly isCurrent: boolean;
  /** Undefined if the user may not roll back. */
  readonly rollBack: ((revision: Revision) => Promise<void>) | undefined;
}

function RevisionEntry({ rollBack, isCurrent, revision }: RevisionEntryProps): ReactElement {
  const nowMs = useClock();
  return (
    <li>
      <h3>
        {revision.number}
        <small>{isCurrent ? 'current' : `created ${ageText(revision.createdAt, nowMs)} ago`}</small>
        {revision.standing !== undefined && (
          <small className="standing" data-standing={revision.standing}>
            {standingTexts[revision.standing]}
          </small>
        )}
      </h3>
      <div>
        <p className="images">{revision.images.join(', ')}</p>
        <FieldChanges fields={revision.changes} />
      </div>
      {isCurrent || revision.isBarred || rollBack === undefined ? null : (
        <ActionButton question={`Roll back to ${revisionText(revision)}?`} act={() => rollBack(revision)}>
          Roll back to this revision
        </ActionButton>
      )}
    </li>
  );
}
