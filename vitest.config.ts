import { fileURLToPath } from 'node:url';
import { defineConfig, type ViteUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Every test runs behind a proxy that is not there: nothing inside a cluster may go through one. Nothing but gRPC reads this variable. */
const env = { grpc_proxy: 'http://127.0.0.1:9' };

/** Where the launcher keeps compiled code: without it, every thread and process that a test starts strips all types anew. */
const compileCache = fileURLToPath(new URL('node_modules/.cache/berth', import.meta.url));

/** The local cluster keeps all cores busy by itself: it comes last, when the unit tests beside the system tests are over. */
class BusiestLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      Number(moduleId.endsWith('/system/local-cluster.test.ts'));
    return (await super.sort(files)).toSorted((left, right) => rank(left) - rank(right));
  }
}

const config: ViteUserConfig = defineConfig({
  test: {
    sequence: { sequencer: BusiestLast },
    projects: [
      {
        test: {
          name: 'unit',
          env: { ...env, NODE_COMPILE_CACHE: compileCache },
          include: ['packages/*/test/**/*.test.ts', 'test/{repository,packaging}/**/*.test.ts'],
          setupFiles: ['test/property-seed.ts'],
          // Vitest would leave one core idle, which is half of a small machine.
          maxWorkers: '100%',
          // To load the modules anew for each file would take half of the time; hardly one of them keeps anything between tests.
          isolate: false,
          // Node loads the modules itself, as in production: behind Vite every use of an imported name is a call of a getter, and every file is
          // transformed anew in every run. So there is no `vi.mock`: what a test replaces comes in through a port.
          experimental: { viteModuleRunner: false, nodeLoader: false },
          // By itself V8 marks the whole heap for every 64 MiB of buffers, and this heap holds the modules of all tests.
          execArgv: ['--external-memory-accounted-in-global-limit'],
          // They end what hangs, and say nothing about how fast a machine has to be: tests have no limits of their own.
          testTimeout: 180_000,
          hookTimeout: 180_000,
          expect: { poll: { timeout: 60_000 } },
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
