/**
 * Throws if the error or one of its causes is a failed system call, as on a full disk. The files may then be intact, and
 * must not be treated as damaged. LevelDB also reports a missing or short file in this way, which is damage.
 */
export function throwIfDiskFailure(error: unknown): void {
  if (!(error instanceof Error)) return;
  const { code, message, syscall } = error as NodeJS.ErrnoException;
  if ((code === 'LEVEL_IO_ERROR' || syscall !== undefined) && !/no such file|invalid argument/i.test(message))
    throw new Error(`the store cannot use its files (${message}): correct that, and try again`, { cause: error });
  throwIfDiskFailure(error.cause);
}
