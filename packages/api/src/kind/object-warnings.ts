import { WarningList } from '../schema/field-warnings.ts';
import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';

/** The warnings about a valid object, each with the path of its field, for `Warning` headers. */
export function objectWarnings<T extends ApiObject>(kind: Kind<T>, object: T): readonly string[] {
  const warnings = new WarningList();
  if (kind.noEffect !== undefined) warnings.say(`${kind.kind} objects are stored, but ${kind.noEffect}`);
  kind.form.warn(object, warnings);
  return warnings.texts;
}

/** The warnings for a new object as it was sent, before `prepareForCreate` drops anything. */
export function creationWarnings<T extends ApiObject>(kind: Kind<T>, object: T): readonly string[] {
  const warnings = new WarningList();
  const uids = (object.metadata.ownerReferences ?? []).map(({ uid }) => uid);
  if (new Set(uids).size < uids.length)
    warnings.add('metadata.ownerReferences', 'contains duplicate entries; equal ones are dropped');
  kind.warnOnCreate?.(object, warnings);
  return warnings.texts;
}
