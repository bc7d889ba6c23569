import type { FieldErrorList } from '../errors/field-error-list.ts';
import type { ObjectMeta } from '../meta/v1/object-meta.ts';
import type { AnnotationRule } from './annotation-rule.ts';
import { annotationRule } from './annotation-table.ts';

type Annotations = ObjectMeta['annotations'];

/** An annotation that a write adds, changes or removes. */
export interface AnnotationChange {
  readonly key: string;
  /** Undefined when it is removed. */
  readonly value: string | undefined;
  /** Undefined when it has no effect on this kind. */
  readonly rule: AnnotationRule | undefined;
}

/** Only changes are checked, so a value that was stored under older rules does not block other updates. */
export function annotationChanges(kind: string, next: Annotations = {}, before: Annotations = {}): AnnotationChange[] {
  return Object.keys({ ...before, ...next })
    .filter((key) => next[key] !== before[key])
    .map((key) => {
      const rule = annotationRule(key);
      return { key, value: next[key], rule: rule?.kinds.includes(kind) === true ? rule : undefined };
    });
}

/** Reports each invalid value that the annotation table rejects. `path` is the field path of the metadata. */
export function checkAnnotationValues(
  changes: readonly AnnotationChange[],
  path: string,
  errors: FieldErrorList,
): void {
  for (const { key, rule, value } of changes) {
    const error = value === undefined || rule?.onInvalid !== 'refuse' ? undefined : rule.schema.validate(value);
    if (error !== undefined) errors.invalid(`${path}.annotations[${key}]`, value, error);
  }
}

/** Warnings about annotations that are accepted but will have no effect. */
export function annotationWarnings(changes: readonly AnnotationChange[], path: string): readonly string[] {
  return changes.flatMap(({ key, rule, value }) => {
    if (value === undefined) return [];
    const place = `${path}.annotations[${key}]`;
    if (/^(?:[^/]*\.)?berth\.dev\//.test(key) && annotationRule(key) === undefined)
      return [`${place}: Berth does not know this annotation, so it has no effect`];
    const error = rule?.onInvalid === 'warn' ? rule.schema.validate(value) : undefined;
    return error === undefined ? [] : [`${place}: ${error}`];
  });
}
