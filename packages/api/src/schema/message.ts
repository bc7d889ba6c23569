import type { FieldErrorList } from '../errors/field-error-list.ts';
import type { Field } from './field.ts';
import { mayWarn, type WarningList } from './field-warnings.ts';

/** One field constant for every field of the interface, of its type, required exactly where the interface says so. */
export type FieldsOf<T> = { readonly [K in keyof T]-?: FieldOf<T, K> };

type FieldOf<T, K extends keyof T> =
  Record<never, never> extends Pick<T, K>
    ? Field<Exclude<T[K], undefined>, 'optional'>
    : Field<T[K], 'required' | 'filled'>;

/** A deeply mutable version of a type. */
export type Draft<T> = T extends readonly (infer Element)[]
  ? Draft<Element>[]
  : T extends object
    ? { -readonly [K in keyof T]: Draft<T[K]> }
    : T;

/** The definition of a message: its fields and rules. */
export interface MessageRules<T> {
  /** As in Kubernetes' definitions, without `io.k8s.api.`: `core.v1.Container`. */
  readonly name: string;
  readonly description: string;
  readonly fields: FieldsOf<T>;
  /** Server-side apply treats the message as one unit. */
  readonly atomic?: boolean;
  /** The presence of a field is significant even if it is empty, as with volume sources. */
  readonly union?: boolean;
  /** Defaults that depend on other fields. Runs before the defaults of the fields. */
  fill?(value: Draft<T>): void;
  /** Validation across several fields. Runs after the individual fields were validated. */
  check?(value: T, errors: FieldErrorList): void;
  /** Adds warnings about an accepted value. */
  warn?(value: T, warnings: WarningList): void;
}

/** A message with precomputed lookups for the schema walkers. */
export interface Message<T> extends MessageRules<T> {
  /** In the order of the interface, which is the order of stored bytes. */
  readonly fieldList: readonly NamedField[];
  readonly fieldsByName: ReadonlyMap<string, NamedField>;
  /** The fields that need handling when they are absent: required, filled or with a default. */
  readonly absenceHandled: readonly NamedField[];
  /** Whether this message or a descendant can cause a warning. */
  readonly warns: boolean;
}

export interface NamedField extends Field<unknown> {
  readonly name: string;
}

export function message<T extends object>(rules: MessageRules<NoInfer<T>>): Message<T> {
  const fieldList: NamedField[] = Object.entries<Field<unknown>>(rules.fields as Record<string, Field<unknown>>).map(
    ([name, field]) => ({ ...field, name }),
  );
  const absenceHandled = fieldList.filter((field) => field.presence !== 'optional' || field.default !== undefined);
  const warns =
    rules.warn !== undefined || fieldList.some(({ noEffect, type }) => noEffect !== undefined || mayWarn(type));
  return {
    ...rules,
    fieldList,
    absenceHandled,
    warns,
    fieldsByName: new Map(fieldList.map((field) => [field.name, field])),
  };
}
