import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { hasRandomCases, requirementsOf } from './scripts/test-requirements.mjs';
import { fastFiles, readDurations, recordedFile } from './test/durations.ts';
import { LongestFirst } from './test/longest-first.ts';
import { SummaryReporter } from './test/summary-reporter.ts';

/** An unreachable proxy, which shows that connections inside a cluster bypass proxies. Only gRPC reads this variable. */
const env = { grpc_proxy: 'http://127.0.0.1:9' };

/** The launcher's compile cache. Without it, every thread and process that a test starts strips all types again. */
const compileCache = fileURLToPath(new URL('node_modules/.cache/berth', import.meta.url));

/**
 * Tests that start processes, use sockets, open stores on disk or are slow. They are named `*.integration.test.ts`,
 * except in these directories, where nearly every test is of that kind.
 */
const integrationTests = [
  'packages/*/test/**/*.integration.test.ts',
  'packages/control-plane/test/{admission,browser,custom-resources,released,server,streams,tenancy}/**/*.test.ts',
  'packages/simulation/test/**/*.test.ts',
  'packages/store/test/{embedded,etcd,snapshot}/**/*.test.ts',
  'test/repository/**/*.test.ts',
];

/**
 * `npm test` runs these files whatever their durations: a stack on a real server, and the repository checks except the
 * one that needs the type checker.
 */
const requiredTests = [
  'test/repository/**/!(page-tables).test.ts',
  'packages/cli/test/release-cycle.integration.test.ts',
];

/** These files take long, and their code rarely changes. They are long tests that stay beside their fixtures. */
const longTests = [
  'packages/cli/test/completion-shells.integration.test.ts',
  'packages/cli/test/data/sftp-target.integration.test.ts',
  'packages/node-agent/test/ingress/request-cost.integration.test.ts',
  'packages/node-agent/test/overlay/overlay.integration.test.ts',
  'packages/node-agent/test/overlay/pool-addresses.integration.test.ts',
  'packages/fork/test/argo-cd.integration.test.ts',
  'packages/store/test/etcd/etcd-faults.test.ts',
  'test/dashboard/downloads.test.ts',
];

/** The sum of the recorded durations that `npm test` may have. With the static checks, about 90 s on 2 cores. */
const budgetSeconds = 68;

const filesOf = (patterns: readonly string[]): string[] =>
  globSync(patterns, { cwd: import.meta.dirname, exclude: ['**/node_modules'] });

const files = filesOf(['packages/*/test/**/*.test.ts', 'test/**/*.{test,system}.ts']);
const integrationFiles = new Set(filesOf(integrationTests));
const requiredFiles = new Set(filesOf(requiredTests));
const missing = [...requiredTests, ...longTests].find((pattern) => filesOf([pattern]).length === 0);
if (missing !== undefined) throw new Error(`vitest.config.ts: no file matches ${missing}`);

/** The kind of a file follows from its path and from what it requires. */
function kindOf(file: string): string {
  const requirements = requirementsOf(file);
  if (file.startsWith('test/long/')) return 'long';
  if (longTests.includes(file)) return 'long-files';
  if (file.startsWith('test/system/')) return 'system';
  if (requirements.includes('docker')) return file.startsWith('packages/') ? 'engine' : 'system';
  if (requirements.includes('chromium')) return 'browser';
  if (requirements.length > 0) return 'programs';
  return integrationFiles.has(file) || file.startsWith('test/') ? 'integration' : 'unit';
}

const { unit = [], integration = [], ...otherKinds } = Object.groupBy(files, kindOf);
const plainFiles = [...unit, ...integration];

const fast = fastFiles(plainFiles, {
  durations: readDurations(recordedFile),
  budgetSeconds,
  isRequired: (file) => requiredFiles.has(file),
  isPresumedFast: (file) => unit.includes(file),
});

const filesByProject: Readonly<Record<string, string[] | undefined>> = {
  ...otherKinds,
  unit: unit.filter((file) => fast.has(file)),
  integration: integration.filter((file) => fast.has(file)),
  'slow-unit': unit.filter((file) => !fast.has(file)),
  slow: integration.filter((file) => !fast.has(file)),
};

/** Projects with different `groupOrder` never run at the same time, so nothing takes CPU time from a real cluster. */
const project = (name: string, groupOrder: number) => ({
  name,
  include: filesByProject[name] ?? [],
  sequence: { groupOrder },
});

const setupFiles = [
  'test/fast-imports.ts',
  'test/file-times.ts',
  'test/no-pipeline.ts',
  'test/property-seed.ts',
  'test/server-logs.ts',
];
const unitSetupFiles = [...setupFiles, 'test/unit-guard.ts'];

/** The settings of the tests that start no real cluster. */
const sharedSettings = {
  env: { ...env, NODE_COMPILE_CACHE: compileCache },
  setupFiles,
  // Vitest would leave one core idle, which is half of a small machine.
  maxWorkers: '100%',
  // Reloading the modules for each file would take half of the run time, and few modules have state.
  isolate: false,
  // Node loads the modules itself, as in production: behind Vite every use of an imported name is a call of a getter, and every file is
  // transformed again in every run. So there is no `vi.mock`: what a test replaces comes in through a port.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // By itself V8 marks the whole heap for every 64 MiB of buffers, and this heap holds the modules of all tests.
  execArgv: ['--external-memory-accounted-in-global-limit'],
  // These timeouts only stop tests that hang. Tests set no timeouts of their own, so that slow machines pass.
  testTimeout: 180_000,
  hookTimeout: 180_000,
  expect: { poll: { timeout: 60_000 } },
};

/** The settings of the tests that may start servers in their own process. */
const serverSettings = {
  ...sharedSettings,
  globalSetup: ['test/thread-bundles.ts'],
  execArgv: [...sharedSettings.execArgv, `--import=${new URL('test/thread-hook.ts', import.meta.url)}`],
};

/** The settings of the tests that start a real cluster. Only one can run on a machine. */
const clusterSettings = {
  env,
  globalSetup: ['test/system/support/run-setup.ts'],
  setupFiles: ['test/file-times.ts', 'test/no-pipeline.ts', 'test/server-logs.ts'],
  fileParallelism: false,
  pool: 'forks',
};

/** `npm run test:long` adds this project, which repeats the unit and integration tests with all their random cases. */
const allCases = {
  ...serverSettings,
  ...project('cases', 0),
  include: plainFiles.filter(hasRandomCases),
};

/** A slow file runs as it would in `npm test`: without the installed programs, and with the same random cases. */
const slowEnv = {
  ...sharedSettings.env,
  PATH: process.env['BERTH_BASE_PATH'] ?? process.env['PATH'],
  BERTH_TEST_CASES: process.env['BERTH_BASE_CASES'] ?? process.env['BERTH_TEST_CASES'] ?? '0.1',
};

const config: ViteUserConfig = defineConfig({
  test: {
    reporters: ['default', new SummaryReporter()],
    sequence: { sequencer: LongestFirst },
    projects: [
      { ...sharedSettings, ...project('unit', 0), setupFiles: unitSetupFiles },
      { ...serverSettings, ...project('integration', 0) },
      ...(process.env['BERTH_REPEAT_CASES'] === undefined ? [] : [allCases]),
      { ...serverSettings, ...project('slow', 1), env: slowEnv },
      { ...sharedSettings, ...project('slow-unit', 1), env: slowEnv, setupFiles: unitSetupFiles },
      { ...serverSettings, ...project('programs', 1) },
      // Chromium aborts its requests when a link of the machine changes.
      { ...serverSettings, ...project('browser', 2) },
      { ...serverSettings, ...project('engine', 3) },
      {
        ...clusterSettings,
        ...project('system', 4),
        // Vite would transform all sources while the other cores are idle.
        experimental: sharedSettings.experimental,
        env: sharedSettings.env,
        testTimeout: 240_000,
        hookTimeout: 240_000,
        expect: { poll: { timeout: 60_000 } },
      },
      {
        ...clusterSettings,
        ...project('long', 5),
        testTimeout: 1_200_000,
        hookTimeout: 1_800_000,
        expect: { poll: { timeout: 120_000 } },
      },
      { ...serverSettings, ...project('long-files', 6), maxWorkers: 1 },
    ].map((test) => ({ test })),
  },
});
export default config;
