/**
 * Reads the JSON of an annotation. Users can write any annotation, so a value for which `isValid` is false or throws
 * counts as missing.
 */
export function recordedState<T>(text: string | undefined, isValid: (value: NoInfer<T>) => boolean): T | undefined {
  if (text === undefined) return undefined;
  try {
    const value = JSON.parse(text) as T;
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function isText(value: unknown): boolean {
  return typeof value === 'string';
}

export function isAmount(value: unknown): boolean {
  return Number.isFinite(value) && Number(value) >= 0;
}
