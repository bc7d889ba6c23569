import type { ReactElement } from 'react';
import type { Condition, Health } from '../model/health.ts';

/** A health icon whose shape and colour carry the same meaning. Adjacent text or a label serves screen readers. */
export function Mark({ health }: { readonly health: Health }): ReactElement {
  return <i className="mark" data-health={health} aria-hidden="true" />;
}

/** A health icon with its status text. */
export function ConditionText({ health, label }: Condition): ReactElement {
  return (
    <span className="condition">
      <Mark health={health} />
      {label}
    </span>
  );
}
