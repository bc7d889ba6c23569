/** Prints a line of results to standard output. */
export function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Prints a line of progress to standard error, so that the results can be redirected separately. */
export function printProgress(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** "3 seeds", "1 seed". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
