import { formatYaml } from '@berth/api/basics';
import { type ReactElement, type ReactNode, useState } from 'react';
import { Confirmation } from '../actions/confirmation.tsx';
import type { MergeChoices } from '../model/concurrent-merge.ts';
import { hiddenValue } from '../model/object-yaml.ts';
import { FieldChanges } from '../shell/field-changes.tsx';
import { ChangeSummary } from '../timeline/change-summary.tsx';
import type { ConcurrentChanges, Review } from './review.ts';

/** Who changed which fields while the user edited. */
export function ConcurrentSummary({
  children,
  concurrent: { fields, isRecreated, records },
}: {
  readonly concurrent: ConcurrentChanges;
  readonly children: ReactNode;
}): ReactElement {
  const unexplained = fields.filter(
    ({ field }) => !records.some((record) => record.fields.some((each) => each.field === field)),
  );
  return (
    <section className="review-concurrent">
      <h3>
        {isRecreated
          ? 'The object was deleted and created again while you edited it'
          : 'The object changed while you edited it'}
      </h3>
      {records.map((record) => (
        <div key={record.revision}>
          <ChangeSummary change={record} />
        </div>
      ))}
      <FieldChanges fields={unexplained} />
      <p>{children}</p>
    </section>
  );
}

interface ConflictFormProps {
  readonly review: Extract<Review, { kind: 'conflicts' }>;
  onChoose(choices: MergeChoices): void;
  onCancel(): void;
}

const sides = { mine: 'Use my value', theirs: 'Keep their value' } as const;

/** Lets the user choose a value for each field that both sides changed. */
export function ConflictForm({
  onCancel,
  onChoose,
  review: { concurrent, conflicts, isSecret },
}: ConflictFormProps): ReactElement {
  const [choices, setChoices] = useState<MergeChoices>(new Map());
  const textOf = (field: string, value: unknown): string =>
    value === undefined
      ? '(removed)'
      : isSecret && /^(?:data|metadata\.annotations)/.test(field)
        ? hiddenValue
        : formatYaml(value);
  return (
    <Confirmation
      label="Continue"
      isReady={choices.size === conflicts.length}
      act={async () => onChoose(choices)}
      onCancel={onCancel}
    >
      <ConcurrentSummary concurrent={concurrent}>
        You changed the following fields too. Choose a value for each; all other changes are merged.
      </ConcurrentSummary>
      {conflicts.map((conflict) => (
        <fieldset key={conflict.id} className="review-conflict">
          <legend className="name">{conflict.field}</legend>
          {(['mine', 'theirs'] as const).map((side) => (
            <label key={side} className="revision-choice">
              <input
                type="radio"
                name={conflict.field}
                checked={choices.get(conflict.id) === side}
                onChange={() => setChoices(new Map(choices).set(conflict.id, side))}
              />
              <span>
                {sides[side]} <code>{textOf(conflict.field, conflict[side])}</code>
              </span>
            </label>
          ))}
        </fieldset>
      ))}
    </Confirmation>
  );
}
