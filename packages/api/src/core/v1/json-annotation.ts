export function isFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isListOf<T>(value: unknown, isItem: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.length <= itemsMax && value.every(isItem);
}

/** The maximum length of a list in an annotation. */
const itemsMax = 100;

export function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

export function isAbsolutePath(value: unknown): value is string {
  return isText(value) && value.startsWith('/');
}
