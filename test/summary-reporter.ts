import type { Reporter, SerializedError, TestModule } from 'vitest/node';
import { addDurations, measuredFile } from './durations.ts';
import type { FileTimes } from './file-times.ts';

const slowestShown = 8;
const columns = ['wall', 'loading', 'servers', 'waiting', 'computing'] as const;
const reasonLengthMax = 200;

/** Ends a run with the times of each tier, its failures and one line of totals. It also saves the files' durations. */
export class SummaryReporter implements Reporter {
  readonly #startedMs = performance.now();
  /** When each tier's first file was started and its last file ended. */
  readonly #spans = new Map<string, { readonly fromMs: number; toMs: number }>();

  onTestModuleQueued({ project }: TestModule): void {
    const nowMs = performance.now();
    if (!this.#spans.has(project.name)) this.#spans.set(project.name, { fromMs: nowMs, toMs: nowMs });
  }

  onTestModuleEnd({ project }: TestModule): void {
    const span = this.#spans.get(project.name);
    if (span !== undefined) span.toMs = performance.now();
  }

  onTestRunEnd(modules: readonly TestModule[], unhandled: readonly SerializedError[], reason: string): void {
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const count = (state: string): number => tests.filter((test) => test.result().state === state).length;
    const failures = [...modules.flatMap(failuresOf), ...unhandled.map((error) => failure('outside a test', [error]))];
    const outcome = reason === 'passed' && failures.length === 0 ? 'PASSED' : 'FAILED';
    const notRun = tests.length - count('passed') - count('failed');
    const counts = `${count('passed')} tests passed, ${count('failed')} failed${notRun > 0 ? `, ${notRun} not run` : ''}`;
    const seconds = Math.round((performance.now() - this.#startedMs) / 1000);
    const tiers = [...this.#spans].flatMap(([name, { fromMs, toMs }]) => {
      const own = modules.filter(({ project }) => project.name === name);
      return [`Tier ${name}: ${filesText(own)} in ${Math.round((toMs - fromMs) / 1000)} s`, ...timeTable(own), ''];
    });
    const lines = [
      ...saveDurations(modules),
      ...(modules.length > 1 ? tiers : []),
      ...failures,
      process.env['BERTH_OTHER_TESTS'] ?? [],
      `${outcome}: ${counts}; ${filesText(modules)} in ${seconds} s`,
    ];
    process.stdout.write(`${lines.flat().join('\n')}\n`);
  }
}

const filesText = ({ length }: readonly TestModule[]): string => `${length} ${length === 1 ? 'file' : 'files'}`;

function timesOf(modules: readonly TestModule[]): readonly (FileTimes & { readonly file: string })[] {
  return modules.flatMap((module) => {
    const { times } = module.meta();
    return times === undefined ? [] : [{ ...times, file: module.relativeModuleId }];
  });
}

/** The sums of all files and the slowest files, in seconds. */
function timeTable(modules: readonly TestModule[]): readonly string[] {
  const files = timesOf(modules).toSorted((left, right) => right.wall - left.wall);
  const row = (own: readonly FileTimes[], title: string): string => {
    const sums = columns.map((column) => own.reduce((sum, times) => sum + times[column], 0));
    return `${sums.map((seconds) => seconds.toFixed(1).padStart(10)).join('')}  ${title}`;
  };
  return [
    columns.map((column) => column.padStart(10)).join(''),
    row(files, 'all files (seconds, summed over the workers)'),
    ...files.slice(0, slowestShown).map((times) => row([times], times.file)),
  ];
}

/** Saves those of the files that have passed all their tests. Returns a warning if that fails. */
function saveDurations(modules: readonly TestModule[]): readonly string[] {
  // The project `cases` repeats files with more random cases than their own tier runs.
  const passed = modules.filter(
    (module) =>
      module.project.name !== 'cases' &&
      module.ok() &&
      module.children.allTests().every((test) => test.result().state === 'passed'),
  );
  try {
    addDurations(measuredFile, Object.fromEntries(timesOf(passed).map(({ duration, file }) => [file, duration])));
    return [];
  } catch (error) {
    // For example, an earlier run as root owns the file.
    return [`The durations were not saved in ${measuredFile}: ${String(error)}`];
  }
}

/** The errors of the file, of its suites' hooks and of its tests. */
function failuresOf(module: TestModule): readonly string[] {
  const file = module.relativeModuleId;
  return [
    { what: file, errors: module.errors() },
    ...[...module.children.allSuites()].map((suite) => ({
      what: `${file} > ${suite.fullName}`,
      errors: suite.errors(),
    })),
    ...[...module.children.allTests('failed')].map((test) => ({
      what: `${file} > ${test.fullName}`,
      errors: test.result().errors ?? [],
    })),
  ].flatMap(({ errors, what }) => (errors.length === 0 ? [] : [failure(what, errors)]));
}

function failure(what: string, [first]: readonly { readonly message?: string }[]): string {
  return `FAILED ${what}: ${first?.message?.split('\n')[0]?.slice(0, reasonLengthMax)}`;
}
