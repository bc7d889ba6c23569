import { deepEqual } from '../schema/deep-equal.ts';

/** A value of a stack's object into which a variable or an environment file can have been substituted. */
export type StackValue =
  | { readonly kind: 'variable' | 'label'; readonly name: string; readonly text: string }
  | { readonly kind: 'command'; readonly words: readonly string[] }
  | { readonly kind: 'config'; readonly name: string };

/** Whether the caller knows that a value is written in the Compose file, and so contains no variable. */
export type IsLiteral = (value: StackValue) => boolean;

type Fields = Readonly<Record<string, unknown>>;

interface Masking {
  readonly side: 'before' | 'after';
  readonly isLiteral: IsLiteral;
}

const systemAnnotation = /^(?:[^/]*\.)?(?:berth\.dev|kubernetes\.io)\//;

/**
 * Two versions of a stack's object or pod template for display. Objects do not record where a value came from, so every
 * value that could be from an environment file is masked, and shows only whether it differs. Other objects are unchanged.
 */
export function maskedPair<T extends object | undefined>(
  before: T,
  after: T,
  isLiteral: IsLiteral = () => false,
): readonly [T, T] {
  const isOfStack = (object: T): boolean =>
    fieldsOf(fieldsOf(fieldsOf(object)['metadata'])['labels'])['berth.dev/stack'] !== undefined;
  if (!isOfStack(before) && !isOfStack(after)) return [before, after];
  return [
    masked(before, after, { side: 'before', isLiteral }) as T,
    masked(after, before, { side: 'after', isLiteral }) as T,
  ];
}

function masked(value: unknown, other: unknown, masking: Masking): unknown {
  if (Array.isArray(value)) {
    const others = byName(other);
    return value.map((item) => masked(item, others.get(fieldsOf(item)['name']), masking));
  }
  if (typeof value !== 'object' || value === null) return value;
  return mapFields(value, (key) => maskedField(key, value as Fields, fieldsOf(other)[key], masking));
}

function maskedField(key: string, parent: Fields, other: unknown, masking: Masking): unknown {
  const value = parent[key];
  const { isLiteral, side } = masking;
  const mask = (own: unknown, counterpart: unknown): string =>
    counterpart === undefined || deepEqual(own, counterpart) ? '***' : `*** (${side})`;
  const entries = (isShown: (name: string, text: string) => boolean): Fields =>
    mapFields(value, (name, text) => (isShown(name, String(text)) ? text : mask(text, fieldsOf(other)[name])));
  if (value === undefined || key === 'managedFields') return value;
  if (key === 'annotations')
    return entries((name, text) =>
      name.endsWith('/last-applied-configuration')
        ? false
        : systemAnnotation.test(name) || isLiteral({ kind: 'label', name, text }),
    );
  if (parent['kind'] === 'ConfigMap' && (key === 'data' || key === 'binaryData'))
    return entries((name) => key === 'data' && isLiteral({ kind: 'config', name }));
  if (Array.isArray(value) && (key === 'command' || key === 'args'))
    return isLiteral({ kind: 'command', words: value }) ? value : [mask(value, other)];
  if (!Array.isArray(value) || key !== 'env') return masked(value, other, masking);
  const others = byName(other);
  return value.map((item: { readonly name: string; readonly value?: string }) =>
    !item.value || isLiteral({ kind: 'variable', name: item.name, text: item.value })
      ? item
      : { ...item, value: mask(item.value, others.get(item.name)?.['value']) },
  );
}

function byName(list: unknown): ReadonlyMap<unknown, Fields> {
  return new Map((Array.isArray(list) ? list : []).map(fieldsOf).map((item) => [item['name'], item]));
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

function mapFields(value: unknown, change: (name: string, value: unknown) => unknown): Fields {
  return Object.fromEntries(Object.entries(fieldsOf(value)).map(([name, each]) => [name, change(name, each)]));
}
