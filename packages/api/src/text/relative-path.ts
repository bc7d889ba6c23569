/** A path inside a volume must be relative and must not escape it. Returns the error, or undefined. */
export function checkRelativePath(path: string): string | undefined {
  if (path.startsWith('/')) return 'must be a relative path';
  return checkNoBacksteps(path);
}

/** No part of the path may be `..`. */
export function checkNoBacksteps(path: string): string | undefined {
  return path.split('/').includes('..') ? "must not contain '..'" : undefined;
}

/** Files of volumes made from keys may not hide the links that make their replacement atomic. */
export function checkVolumeFilePath(path: string): string | undefined {
  const error = checkRelativePath(path);
  if (error !== undefined) return error;
  return path.startsWith('..') ? "must not start with '..'" : undefined;
}
