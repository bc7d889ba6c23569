// The durations of the test files, which decide their order and whether `npm test` runs them.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Seconds by test file, relative to the root. */
export type Durations = Readonly<Record<string, number>>;

const root = join(import.meta.dirname, '..');
/** Committed. `npm run test:record` updates it from `measuredFile`. */
export const recordedFile: string = join(root, 'test/durations.json');
/** Ignored by Git. Every run adds the durations of the files that have passed. */
export const measuredFile: string = join(root, 'out/test-durations.json');

export function readDurations(path: string): Durations {
  if (!existsSync(path)) return {};
  try {
    const durations: Durations = JSON.parse(readFileSync(path, 'utf8'));
    for (const [file, seconds] of Object.entries(durations))
      if (typeof seconds !== 'number') throw new Error(`${file} has ${JSON.stringify(seconds)}, expected a number`);
    return durations;
  } catch (error) {
    const remedy = path === recordedFile ? 'After a merge conflict, take the file of either side' : 'Delete the file';
    throw new Error(`${path} is damaged: ${(error as Error).message}. ${remedy}`);
  }
}

/** Also removes the entries of files that no longer exist. */
export function addDurations(path: string, durations: Durations): void {
  const entries = Object.entries({ ...readDurations(path), ...durations })
    .filter(([file]) => existsSync(join(root, file)))
    .map(([file, seconds]) => [file, Math.round(seconds * 10) / 10] as const)
    .sort(([left], [right]) => (left < right ? -1 : 1));
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}

export interface FastTierRule {
  readonly durations: Durations;
  readonly budgetSeconds: number;
  /** Whether the file is fast whatever its duration. Its duration counts against the budget. */
  isRequired(file: string): boolean;
  /** Whether the file is fast while it has no recorded duration. */
  isPresumedFast(file: string): boolean;
}

/** The required files, and then the shortest of the others for as long as the sum stays within the budget. */
export function fastFiles(files: readonly string[], rule: FastTierRule): ReadonlySet<string> {
  const { budgetSeconds, durations, isPresumedFast, isRequired } = rule;
  const secondsOf = (file: string): number => durations[file] ?? 0;
  const fast = new Set(files.filter((file) => isRequired(file) || (!(file in durations) && isPresumedFast(file))));
  let seconds = [...fast].reduce((sum, file) => sum + secondsOf(file), 0);
  const others = files.filter((file) => file in durations && !fast.has(file)).sort();
  for (const file of others.sort((left, right) => secondsOf(left) - secondsOf(right))) {
    seconds += secondsOf(file);
    if (seconds <= budgetSeconds) fast.add(file);
  }
  return fast;
}
