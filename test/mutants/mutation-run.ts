import { fileURLToPath } from 'node:url';
import { BaseSequencer, createVitest, type TestModule, type TestSpecification } from 'vitest/node';
import type { Patch } from './source-patches.ts';

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

class ListedOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return files;
  }
}

/**
 * The IDs of the mutants that make a test fail. `instrumented` replaces whole files, and `tests` are absolute paths.
 * Rejects if a test fails without a mutant.
 */
export async function caughtMutants(
  instrumented: readonly Patch[],
  tests: readonly string[],
  onProgress: (step: string, caught: number) => void,
): Promise<ReadonlySet<string>> {
  const [caught, statics] = [new Set<string>(), new Set<string>()];
  const onTestModuleEnd = (module: TestModule): void => {
    const results = [...module.children.allTests()].map((test) => test.meta());
    for (const id of results.flatMap((each) => each.caughtMutants ?? [])) caught.add(id);
    for (const id of results.flatMap((each) => each.staticMutants ?? [])) statics.add(id);
    if (results.some((each) => each.caughtMutants !== undefined)) onProgress(module.relativeModuleId, caught.size);
  };
  const vitest = await createVitest({
    config: false,
    root: pathOf('../..'),
    watch: false,
    // A thread cannot outlive the command.
    pool: 'threads',
    maxWorkers: 1,
    isolate: false,
    bail: 1,
    testTimeout: 30_000,
    experimental: { viteModuleRunner: false, nodeLoader: false },
    runner: pathOf('mutant-runner.ts'),
    setupFiles: ['../fast-imports.ts', '../property-seed.ts', '../unit-guard.ts'].map(pathOf),
    sequence: { sequencer: ListedOrder },
    reporters: [{ onTestModuleEnd }],
  });
  await using _closing = { [Symbol.asyncDispose]: () => vitest.close() };
  await vitest.standalone();
  vitest.provide('instrumented', instrumented);
  const failuresWith = async (staticMutant: string | undefined): Promise<readonly string[]> => {
    vitest.provide('staticMutant', staticMutant);
    const files = tests.map((file) => vitest.getRootProject().createSpecification(file));
    const { testModules, unhandledErrors } = await vitest.runTestSpecifications(files);
    if (testModules.length === 0) throw new AggregateError(unhandledErrors, 'no test has run');
    return testModules.flatMap(failuresOf);
  };
  const failures = await failuresWith(undefined);
  if (failures.length > 0) throw new Error(`a test fails without a mutant, or when repeated:\n${failures.join('\n')}`);
  for (const id of statics.difference(caught)) {
    if ((await failuresWith(id)).length > 0) caught.add(id);
    onProgress(`static mutant ${id}`, caught.size);
  }
  return caught;
}

function failuresOf(module: TestModule): readonly string[] {
  const suites = [module, ...module.children.allSuites()];
  return [
    ...suites.flatMap((suite) => suite.errors().map(({ message }) => message)),
    ...module.children.allTests('failed').map((test) => `${test.fullName}: ${test.result().errors?.at(-1)?.message}`),
  ].map((text) => `${module.relativeModuleId}: ${text}`);
}
