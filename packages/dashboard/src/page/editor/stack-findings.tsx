import { decide, type Finding, findingText, type StackReview } from '@berth/stack';
import type { ReactElement } from 'react';
import { Mark } from '../shell/mark.tsx';

const marks = { added: '+', changed: '~', removed: '−' } as const;

export const needsConfirmation = (review: StackReview | undefined): readonly Finding[] =>
  review ? decide(review).open : [];

/** The changes and findings that `berth stack deploy` prints, and one confirmation for all that it would ask. */
export function StackFindings({
  isAccepted,
  onAccept,
  review,
}: {
  readonly review: StackReview;
  readonly isAccepted: boolean;
  onAccept(isAccepted: boolean): void;
}): ReactElement {
  const asked = needsConfirmation(review);
  const texts = new Map(review.findings.map((each) => [findingText(each), each]));
  return (
    <>
      <ul className="stack-changes" aria-label="Changes">
        {review.changes.map(({ action, note, subject }) => (
          <li key={action + subject}>
            <strong>
              {marks[action]} {subject}
            </strong>{' '}
            {note}
          </li>
        ))}
      </ul>
      <ul className="consequences" aria-label="Findings">
        {[...texts].map(([text, each]) => (
          <li key={text}>
            <Mark health={asked.includes(each) ? 'bad' : 'waiting'} />
            <span>{text}</span>
          </li>
        ))}
      </ul>
      {asked.length > 0 && (
        <label className="stack-acceptance">
          <input type="checkbox" checked={isAccepted} onChange={({ target }) => onAccept(target.checked)} />
          This is intended
        </label>
      )}
    </>
  );
}
