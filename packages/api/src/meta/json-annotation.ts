export function isFields(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Only the size of the annotation limits its length. */
export function isListOf<T>(value: unknown, isItem: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.every(isItem);
}

/** For the lists whose items servers compare with each other, or with many objects. */
export function isShortListOf<T>(value: unknown, isItem: (item: unknown) => item is T): value is readonly T[] {
  return Array.isArray(value) && value.length <= shortListLengthMax && value.every(isItem);
}

export const shortListLengthMax = 100;

export function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}

export function isAbsolutePath(value: unknown): value is string {
  return isText(value) && value.startsWith('/');
}
