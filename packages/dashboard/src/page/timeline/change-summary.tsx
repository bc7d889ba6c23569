import { type ChangeRecord, type FieldDifference, requestsDeletion } from '@berth/api';
import type { ReactElement } from 'react';
import { FieldChanges } from '../shell/field-changes.tsx';
import { timeText } from './clock-time.ts';

const reportedMax = 3;

/** Who did what to which object. `href` makes the name of the object a link. */
export function ChangeSummary({
  change,
  href,
}: {
  readonly change: ChangeRecord;
  readonly href?: string | undefined;
}): ReactElement {
  const { by, moreFields, object, time, type } = change;
  const isRemoval = requestsDeletion(change);
  const fields = isRemoval ? [] : change.fields;
  // Show all fields of a user's change, but only the first few of an automatic one.
  const shown = by.kind === 'user' ? fields : fields.slice(0, reportedMax);
  const more = isRemoval ? 0 : moreFields + fields.length - shown.length;
  return (
    <>
      <p className="change">
        <time dateTime={time}>{timeText(time)}</time> <strong>{writerText(by)}</strong>{' '}
        {isRemoval ? 'started deleting' : type} {object.kind}{' '}
        {href === undefined ? (
          <span className="name">{object.name ?? 'that you do not have permission to view'}</span>
        ) : (
          <a className="name" href={href}>
            {object.name}
          </a>
        )}
        {object.namespace === undefined ? null : <small> in {object.namespace}</small>}
        {change.valuesDropped === true ? <small> (the values are no longer kept)</small> : null}
      </p>
      <FieldChanges
        fields={shown.map((each) =>
          by.kind === 'user' && !each.field.startsWith('status.') ? each : withoutJson(each),
        )}
        more={more}
      />
    </>
  );
}

/** A list or an object arrives as a piece of JSON, which is too short to be read. Its diff is in the object's history. */
function withoutJson(difference: FieldDifference): FieldDifference {
  const { after = '', before = '', field } = difference;
  return [before, after].some((value) => /^[[{…]/.test(value)) ? { field } : difference;
}

/** `jane`, `the deployment controller`, `node node-1`. */
function writerText({ client, kind, name }: ChangeRecord['by']): string {
  if (kind === 'user')
    return client === undefined || client === 'unknown' ? (name ?? 'unknown user') : `${name} (${client})`;
  if (kind === 'controller') return `the ${name} controller`;
  return kind === '' ? 'unknown client' : [kind, name].filter((part) => part !== undefined).join(' ');
}
