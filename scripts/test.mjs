// npm test: sets the machine up, then checks types, style and dead code, and runs all unit, integration and system tests.
// Arguments go to vitest: `npm test -- --project integration packages/store`.
import { availableParallelism } from 'node:os';
import { runChecks, toolEnvironment } from './checks.mjs';
import { ensureDocker, ensurePackages, ensureTools, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

/** These integration tests use the machine's Docker Engine and network, which system tests want for themselves. */
const engineTests = 'packages/node-agent/test/engine/';

/** Chromium aborts its requests when a link of the machine changes, so these tests cannot run beside system tests. */
const browserTests = 'test/dashboard/';

function runTests(args, env = {}) {
  return runHere('vitest', ['run', ...args], { env: { ...toolEnvironment, ...env } });
}

/**
 * Runs the unit and browser tests first, on all cores. System tests run one after the other and mostly wait, so the integration
 * tests run beside them, on half of the cores.
 */
async function runAll() {
  await runChecks();
  const unit = await runTests(['--project', 'unit'], { CI: 'true' });
  const browser = await runTests([browserTests], { CI: 'true' });
  const workers = String(Math.ceil(availableParallelism() / 2));
  // Two reports on one terminal: neither may redraw it.
  const plain = { CI: 'true' };
  const [integration, system] = await Promise.all([
    runTests(['--project', 'integration', '--exclude', `${engineTests}**`, '--exclude', `${browserTests}**`], {
      ...plain,
      VITEST_MAX_WORKERS: workers,
    }),
    runTests([engineTests, 'test/system/', '.system.ts'], plain),
  ]);
  const outcome = (code) => (code === 0 ? 'passed' : 'FAILED');
  process.stdout.write(
    `\nunit tests ${outcome(unit)}; browser tests ${outcome(browser)}; integration tests ${outcome(integration)}; engine and system tests ${outcome(system)}\n`,
  );
  return unit || browser || integration || system;
}

try {
  await ensurePackages();
  await ensureDocker();
  await ensureTools({
    nft: 'nft',
    wg: 'wg',
    'wireguard-go': 'wireguard-go',
    arping: 'arping',
    tcpdump: 'tcpdump',
    ip: 'ip',
    conntrack: 'conntrack',
    iptables: 'iptables',
    socat: 'socat',
    haproxy: 'haproxy',
    pebble: 'pebble',
    sqlite3: 'sqlite3',
    restic: 'restic',
    rsync: 'rsync',
    busybox: 'busybox',
    kubectl: 'kubectl',
    etcd: 'etcd',
    'docker-compose': 'docker-compose',
    protoc: 'protoc',
    curl: 'curl',
    chromium: 'chromium',
  });
  const selection = process.argv.slice(2);
  process.exitCode = selection.length === 0 ? await runAll() : await runTests(selection);
} catch (error) {
  fail(error);
}
