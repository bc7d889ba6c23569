// Runs in Vitest's worker. It repeats each test with every remaining mutant that would change a value in that test.
import { enableCompileCache } from 'node:module';
import { fileURLToPath } from 'node:url';
import { inject, type RunnerTask, type RunnerTestCase, TestRunner } from 'vitest';
import { MutantSwitch } from './mutant-switch.ts';
import { type Patch, patchSources } from './source-patches.ts';

declare module 'vitest' {
  interface ProvidedContext {
    instrumented: readonly Patch[];
    /** The only mutant of this run. It is already active while the modules load. */
    staticMutant: string | undefined;
  }
  interface TaskMeta {
    caughtMutants?: readonly string[];
    /** The mutants that would have changed a value between the previous test and this one. */
    staticMutants?: readonly string[];
  }
}

const [instrumented, staticMutant] = [inject('instrumented'), inject('staticMutant')];
const mutantSwitch = new MutantSwitch();
const caught = new Set<string>();

mutantSwitch.activate(staticMutant);
Object.assign(globalThis, { mutantSwitch });
enableCompileCache(fileURLToPath(new URL('../../node_modules/.cache/berth-mutants', import.meta.url)));
patchSources(instrumented);

/** Yields for each further attempt of a test that has passed. */
function* attempts(test: RunnerTestCase): Generator<void, void> {
  const reached = mutantSwitch.activate(undefined);
  if (test.result?.state !== 'pass') return;
  const own: string[] = [];
  for (const [id, hits] of reached) {
    if (caught.has(id)) continue;
    mutantSwitch.activate(id, 1_000 + 20 * hits);
    yield;
    if (test.result.state !== 'pass') own.push(id);
  }
  mutantSwitch.activate(undefined);
  // A test that cannot be repeated would seem to catch every mutant, so it must pass once more.
  if (own.length > 0) yield;
  for (const id of own) caught.add(id);
  test.meta.caughtMutants = own;
  mutantSwitch.activate(undefined);
}

/** Attempts are Vitest's retries, so each has its own hooks and fixtures. */
// biome-ignore lint/style/noDefaultExport: Vitest loads the default export.
export default class MutantRunner extends TestRunner {
  #attempts: Generator<void, void> | undefined;
  #isRepeating = false;

  override async onBeforeRunTask(test: RunnerTask): Promise<void> {
    await super.onBeforeRunTask(test);
    if (staticMutant !== undefined || test.type !== 'test') return;
    test.meta.staticMutants = [...mutantSwitch.activate(undefined).keys()];
    test.retry = { count: Number.MAX_SAFE_INTEGER, condition: () => this.#isRepeating };
    this.#attempts = attempts(test);
  }

  override async onAfterRetryTask(test: RunnerTestCase): Promise<void> {
    this.#isRepeating = this.#attempts?.next().done === false;
    if (this.#isRepeating) test.result = { state: 'fail', errors: [{ message: 'next attempt' }], attempts: [] };
  }
}
