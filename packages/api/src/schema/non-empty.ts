/**
 * Whether a value is non-empty. `{}`, `""`, `0`, `false`, an empty list, and objects that contain only these are empty:
 * templates print them for unset values, so an unsupported field may hold them.
 */
export function isNonEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === '' || value === '0' || value === 0 || value === false)
    return false;
  if (typeof value !== 'object') return true;
  return Array.isArray(value) ? value.length > 0 : Object.values(value).some(isNonEmpty);
}
