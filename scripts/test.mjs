// npm test: sets the machine up, then checks types, style and dead code, and runs all unit, integration and system tests.
// Arguments go to vitest: `npm test -- --project integration packages/store`.
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, relative } from 'node:path';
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

/** The names of the failed tests in a JSON report of Vitest. A file that failed outside its tests is named alone. */
function failuresIn(report) {
  const files = JSON.parse(readFileSync(report, 'utf8')).testResults.filter(({ status }) => status === 'failed');
  return files.flatMap(({ assertionResults, message, name }) => {
    const file = relative(process.cwd(), name);
    const failed = assertionResults.filter(({ status }) => status === 'failed');
    const line = (what, reason = '') => `FAILED ${what}: ${reason.split('\n')[0].slice(0, 200)}\n`;
    if (failed.length === 0) return [line(file, message)];
    return failed.map(({ failureMessages, fullName }) => line(`${file} > ${fullName}`, failureMessages[0]));
  });
}

/** Runs one group of tests. Groups share a terminal, so their reports may not redraw it. */
async function runGroup(name, args, env = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'berth-test-report-'));
  const report = join(directory, 'report.json');
  try {
    const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
    const code = await runTests([...args, ...reporters], { CI: 'true', ...env });
    return { name, code, failures: existsSync(report) ? failuresIn(report) : [] };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Runs the unit and browser tests first, on all cores. System tests run one after the other and mostly wait, so the integration
 * tests run beside them, on half of the cores.
 */
async function runAll() {
  await runChecks();
  const unit = await runGroup('unit', ['--project', 'unit']);
  const browser = await runGroup('browser', [browserTests]);
  const others = ['--project', 'integration', '--exclude', `${engineTests}**`, '--exclude', `${browserTests}**`];
  const concurrent = await Promise.all([
    runGroup('integration', others, { VITEST_MAX_WORKERS: String(Math.ceil(availableParallelism() / 2)) }),
    runGroup('engine and system', [engineTests, 'test/system/', '.system.ts']),
  ]);
  const groups = [unit, browser, ...concurrent];
  const outcomes = groups.map(({ name, code }) => `${name} tests ${code === 0 ? 'passed' : 'FAILED'}`);
  process.stdout.write(`\n${groups.flatMap(({ failures }) => failures).join('')}${outcomes.join('; ')}\n`);
  return groups.find(({ code }) => code !== 0)?.code ?? 0;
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
