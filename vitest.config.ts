import { globSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { hasRandomCases, requirementsOf } from './scripts/test-requirements.mjs';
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

/** The slowest files that run whole servers, real or simulated. Only `npm run test:system` runs them. */
const slowTests = [
  'packages/cli/test/{apply-prune,apply-wait,command-line,completion,completion-bash}.integration.test.ts',
  'packages/cli/test/{history-commands,list-flags,machine-commands,public-address}.integration.test.ts',
  'packages/cli/test/{several-issuers,stack,stack-restarts,stack-updates}.integration.test.ts',
  'packages/cli/test/{deploy-from-ci,examples,first-run,migrate-files,operations}.integration.test.ts',
  'packages/cli/test/{point-in-time-reads,recovery,restore-guards,rollout,service,status}.integration.test.ts',
  'packages/cli/test/{deleted-volumes,node-drain,stack-preparation,volume-failover}.integration.test.ts',
  'packages/control-plane/test/backup-batches.integration.test.ts',
  'packages/control-plane/test/gateway/node-conditions.integration.test.ts',
  'packages/control-plane/test/http/{incomplete-bodies,large-bodies}.integration.test.ts',
  'packages/control-plane/test/released/released-data.test.ts',
  'packages/control-plane/test/server/{ca-rotation,cluster,members,revocation,server,server-process,team-access}.test.ts',
  'packages/control-plane/test/server/{snapshot-schedule,upgrades}.test.ts',
  'packages/control-plane/test/tenancy/{can-reach,change-records,marker-leaks,network-budgets,shared-limits}.test.ts',
  'packages/control-plane/test/usage-history/usage-history.integration.test.ts',
  'packages/simulation/test/cluster/{fixed-searches,operation-search,regressions,search}.test.ts',
  'packages/store/test/embedded/{kill,membership,replication,scrubbing,stalls}.test.ts',
  'test/releases/{failed-updates,regressions,rollbacks}.test.ts',
  'test/rest-api/openapi-document.test.ts',
  'test/scale/small-size.test.ts',
];

const filesOf = (patterns: readonly string[]): string[] =>
  globSync(patterns, { cwd: import.meta.dirname, exclude: ['**/node_modules'] });

const files = filesOf(['packages/*/test/**/*.test.ts', 'test/**/*.{test,system}.ts']);
const integrationFiles = new Set(filesOf(integrationTests));
const slowFiles = new Set(filesOf(slowTests));

/** The project of a file follows from what the file requires. */
function projectOf(file: string): string {
  const requirements = requirementsOf(file);
  if (file.startsWith('test/long/')) return 'long';
  if (file.startsWith('test/system/')) return 'system';
  if (requirements.includes('docker')) return file.startsWith('packages/') ? 'engine' : 'system';
  if (requirements.includes('chromium')) return 'browser';
  if (requirements.length > 0) return 'programs';
  if (slowFiles.has(file)) return 'slow';
  return integrationFiles.has(file) || file.startsWith('test/') ? 'integration' : 'unit';
}

const filesByProject = Map.groupBy(files, projectOf);

/** Projects with different `groupOrder` never run at the same time, so nothing takes CPU time from a real cluster. */
const project = (name: string, groupOrder: number) => ({
  name,
  include: filesByProject.get(name) ?? [],
  sequence: { groupOrder },
});

const setupFiles = ['test/fast-imports.ts', 'test/property-seed.ts', 'test/server-logs.ts'];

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

/** The settings of the tests that start a real cluster. Only one can run on a machine. */
const clusterSettings = {
  env,
  globalSetup: ['test/system/support/run-setup.ts'],
  setupFiles: ['test/server-logs.ts'],
  fileParallelism: false,
  pool: 'forks',
};

/** Repeats the files of `npm test` that have random cases, with all of them. `npm run test:long` adds this project. */
const allCases = {
  ...sharedSettings,
  ...project('cases', 0),
  include: files.filter((file) => ['unit', 'integration'].includes(projectOf(file)) && hasRandomCases(file)),
};

/** `npm run test:system` hides the installed programs from the slow tests, as `npm test` does from its own. */
const basePath = process.env['BERTH_BASE_PATH'] ?? process.env['PATH'];

const config: ViteUserConfig = defineConfig({
  test: {
    reporters: ['default', new SummaryReporter()],
    projects: [
      { ...sharedSettings, ...project('unit', 0), setupFiles: [...setupFiles, 'test/unit-guard.ts'] },
      { ...sharedSettings, ...project('integration', 0) },
      ...(process.env['BERTH_REPEAT_CASES'] === undefined ? [] : [allCases]),
      { ...sharedSettings, ...project('slow', 1), env: { ...sharedSettings.env, PATH: basePath } },
      { ...sharedSettings, ...project('programs', 1) },
      // Chromium aborts its requests when a link of the machine changes.
      { ...sharedSettings, ...project('browser', 2) },
      { ...sharedSettings, ...project('engine', 3) },
      {
        ...clusterSettings,
        ...project('system', 4),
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
    ].map((test) => ({ test })),
  },
});
export default config;
