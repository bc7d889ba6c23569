import { fileURLToPath } from 'node:url';
import { defaultExclude, defineConfig, type ViteUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** An unreachable proxy, which shows that connections inside a cluster bypass proxies. Only gRPC reads this variable. */
const env = { grpc_proxy: 'http://127.0.0.1:9' };

/** The launcher's compile cache. Without it, every thread and process that a test starts strips all types again. */
const compileCache = fileURLToPath(new URL('node_modules/.cache/berth', import.meta.url));

/** The local cluster keeps all cores busy by itself: it comes last, when the tests beside the system tests are over. */
class BusiestLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      Number(moduleId.endsWith('/system/local-cluster.test.ts'));
    return (await super.sort(files)).toSorted((left, right) => rank(left) - rank(right));
  }
}

/**
 * Tests that start processes, use sockets, open stores on disk or are slow. They are named `*.integration.test.ts`,
 * except in these directories, where nearly every test is of that kind.
 */
const integrationTests = [
  'packages/*/test/**/*.integration.test.ts',
  'packages/control-plane/test/{admission,browser,custom-resources,released,server,streams,tenancy}/**/*.test.ts',
  'packages/node-agent/test/engine/**/*.test.ts',
  'packages/simulation/test/**/*.test.ts',
  'packages/store/test/{embedded,etcd,snapshot}/**/*.test.ts',
  'test/{dashboard,packaging,repository}/**/*.test.ts',
];

/** The settings of both the unit and the integration tests. */
const sharedSettings = {
  env: { ...env, NODE_COMPILE_CACHE: compileCache },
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

const config: ViteUserConfig = defineConfig({
  test: {
    sequence: { sequencer: BusiestLast },
    projects: [
      {
        test: {
          ...sharedSettings,
          name: 'unit',
          include: ['packages/*/test/**/*.test.ts'],
          exclude: [...defaultExclude, ...integrationTests],
          setupFiles: ['test/fast-imports.ts', 'test/property-seed.ts', 'test/unit-guard.ts'],
        },
      },
      {
        test: {
          ...sharedSettings,
          name: 'integration',
          include: integrationTests,
          setupFiles: ['test/fast-imports.ts', 'test/property-seed.ts'],
        },
      },
      {
        test: {
          name: 'system',
          env,
          include: ['test/system/**/*.test.ts', 'test/repository/*.system.ts'],
          globalSetup: ['test/system/support/run-setup.ts'],
          testTimeout: 240_000,
          hookTimeout: 240_000,
          expect: { poll: { timeout: 60_000 } },
          fileParallelism: false,
          pool: 'forks',
        },
      },
      {
        test: {
          name: 'long',
          env,
          include: ['test/long/**/*.test.ts'],
          globalSetup: ['test/system/support/run-setup.ts'],
          testTimeout: 1_200_000,
          hookTimeout: 600_000,
          expect: { poll: { timeout: 120_000 } },
          fileParallelism: false,
          pool: 'forks',
        },
      },
    ],
  },
});
export default config;
