/** A `catch` handler that rethrows unless the path does not exist. An unreadable file must not count as missing. */
export function undefinedIfMissing(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error;
}
