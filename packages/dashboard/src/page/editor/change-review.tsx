import { counted } from '@berth/scenario';
import { type ReactElement, useMemo, useState } from 'react';
import { type PlanBody, usePlan } from '../cluster/plan-request.ts';
import { comparedYaml, fieldsOf, isSecret } from '../model/object-yaml.ts';
import { TextDiff } from '../resources/text-diff.tsx';
import { Mark } from '../shell/mark.tsx';
import { PlanReport } from '../shell/plan-report.tsx';
import { ConcurrentSummary } from './conflict-form.tsx';
import { type ObjectChange, type ReadyReview, titleOf } from './review.ts';
import { needsConfirmation, StackFindings } from './stack-findings.tsx';

const outcomeTexts = {
  created: 'will be created',
  configured: 'will be changed',
  deleted: 'will be deleted',
  unchanged: 'is unchanged',
} as const;
/** With more objects, a diff is shown only when the user opens it. */
const openDiffsMax = 5;

/** The result of the dry run, and the plan. Applying does not wait for the plan. */
export function ChangeReview({
  onApply,
  onCancel,
  review,
}: {
  readonly review: ReadyReview;
  onApply(): void;
  onCancel(): void;
}): ReactElement {
  const { changes, concurrent, plan, stack, warnings } = review;
  const [isAccepted, setAccepted] = useState(false);
  const [showSecrets, setShowSecrets] = useState(false);
  const changed = changes.filter(({ outcome }) => outcome !== 'unchanged');
  const counts = [...Map.groupBy(changes, ({ outcome }) => outcome)].map(
    ([outcome, same]) =>
      `${counted(same.length, 'object')} ${outcome === 'unchanged' ? outcome : outcomeTexts[outcome]}`,
  );
  return (
    <div className="action-form">
      <p role="status">{changed.length === 0 ? 'The text changes nothing.' : `${counts.join(', ')}.`}</p>
      {concurrent !== undefined && (
        <ConcurrentSummary concurrent={concurrent}>
          The diff below shows the result of merging your edit with these changes.
        </ConcurrentSummary>
      )}
      {stack && <StackFindings review={stack} isAccepted={isAccepted} onAccept={setAccepted} />}
      <Warnings
        texts={[
          ...warnings,
          ...changed.flatMap((change) => change.warnings.map((text) => `${titleOf(change)}: ${text}`)),
        ]}
      />
      {changed.length > 0 && <PlanSection body={plan} />}
      {changed.map((change) => (
        <Change
          key={`${change.apiVersion} ${titleOf(change)}`}
          {...{ change, showSecrets }}
          isOpen={(changed.length <= openDiffsMax && change.outcome === 'configured') || changed.length === 1}
        />
      ))}
      <div className="object-actions review-buttons">
        <button
          type="button"
          className="strong"
          disabled={!isAccepted && needsConfirmation(stack).length > 0}
          onClick={onApply}
        >
          Apply
        </button>
        <button type="button" onClick={onCancel}>
          Cancel
        </button>
        {changed.some(isSecret) && (
          <button type="button" onClick={() => setShowSecrets(!showSecrets)}>
            {showSecrets ? 'Hide values' : 'Show values'}
          </button>
        )}
      </div>
    </div>
  );
}

function PlanSection({ body }: { readonly body: PlanBody }): ReactElement {
  const plan = usePlan(body);
  return (
    <section className="review-plan">
      <h3>Plan</h3>
      <PlanReport plan={plan} />
      {plan.kind !== 'done' && <small>You can apply without a plan.</small>}
    </section>
  );
}

export function Change({
  change,
  isOpen,
  showSecrets,
}: {
  readonly change: ObjectChange;
  readonly isOpen: boolean;
  readonly showSecrets: boolean;
}): ReactElement {
  const [isShown, setShown] = useState(isOpen);
  const texts = useMemo(
    () => comparedYaml(written(change.before), written(change.after), { showSecrets }),
    [change, showSecrets],
  );
  return (
    <section className="review-change">
      <details open={isShown} onToggle={({ currentTarget }) => setShown(currentTarget.open)}>
        <summary>
          <strong>{titleOf(change)}</strong> {outcomeTexts[change.outcome]}
        </summary>
        {isShown && <TextDiff {...texts} label={`Changes to ${titleOf(change)}`} />}
      </details>
    </section>
  );
}

/** Without the fields that the server generates again in each dry run. */
function written(object: object | undefined): object | undefined {
  const { metadata, status: _status, ...rest } = fieldsOf(object);
  return object && { ...rest, metadata: { ...fieldsOf(metadata), uid: undefined, creationTimestamp: undefined } };
}

export function Warnings({ texts }: { readonly texts: readonly string[] }): ReactElement | null {
  if (texts.length === 0) return null;
  return (
    <ul className="consequences" aria-label="Warnings">
      {texts.map((text) => (
        <li key={text}>
          <Mark health="waiting" />
          {text}
        </li>
      ))}
    </ul>
  );
}
