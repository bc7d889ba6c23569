import type { FieldDifference } from '@berth/api';
import type { ReactElement } from 'react';

interface FieldChangesProps {
  readonly fields: readonly FieldDifference[];
  /** The number of further changed fields that are not listed. */
  readonly more?: number;
}

/** Which fields changed, and from what to what. */
export function FieldChanges({ fields, more = 0 }: FieldChangesProps): ReactElement | null {
  if (fields.length === 0) return null;
  return (
    <ul className="fields">
      {fields.map(({ after, before, field }) => (
        <li key={field}>
          <code>{shortField(field)}</code>
          {before === undefined ? null : <del>{before}</del>}
          {after === undefined ? null : <ins>{after}</ins>}
        </li>
      ))}
      {more === 0 ? null : <li>and {more} more</li>}
    </ul>
  );
}

/** Strips the prefix that all container fields share. */
function shortField(field: string): string {
  return field.replace(/^(?:spec\.template\.)?spec\.(?=containers\[)/, '');
}
