// npm test: checks types, style and dead code, and runs the fast tests that need nothing but Node.js.
// npm run test:system (--system): runs the tests that need root, Docker or other programs, and the slow tests.
// npm run test:long (--long): runs the long tests and all random cases.
// Other arguments select tests as in Vitest, and only what those tests need is set up: `npm test -- packages/store`.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { checkFindings, reportChecks, toolEnvironment } from './checks.mjs';
import { ensurePackages, root, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';
import { ensureRequirements, linkBasePrograms } from './test-requirements.mjs';

const projects = (...names) => names.flatMap((name) => ['--project', name]);

const commands = {
  default: {
    args: projects('unit', 'integration'),
    other: '`npm run test:system` runs the tests that need root, Docker or other programs, and the slow tests.',
  },
  system: {
    args: projects('slow', 'slow-unit', 'programs', 'browser', 'engine', 'system'),
    other: '`npm test` runs the checks, and the fast tests that need only Node.js.',
  },
  long: {
    args: projects('cases', 'long', 'long-files'),
    other: '`npm test` and `npm run test:system` run the other tests.',
  },
};

/** The test files that the arguments select, relative to the root. */
function selectedFiles(args, env, directory) {
  const list = join(directory, 'files.json');
  const command = ['list', ...args, '--filesOnly', `--json=${list}`];
  const { status, stderr, stdout } = spawnSync('vitest', command, { cwd: root, env, encoding: 'utf8' });
  if (status !== 0) throw new Error(`Vitest cannot list the tests:\n${stdout}${stderr}`);
  const files = JSON.parse(readFileSync(list, 'utf8')).map(({ file }) => relative(root, file));
  if (files.length === 0) throw new Error(`no test file matches "${args.join(' ')}"`);
  return files;
}

/** Options alone, such as `-t TITLE`, would otherwise select the system tests and the long tests too. */
function selectsAllFiles(args, env, directory) {
  if (!args[0].startsWith('-') || args.includes('--project')) return false;
  return selectedFiles(args, env, directory).length === selectedFiles([], env, directory).length;
}

async function runTests(words, directory) {
  const hasTier = ['--system', '--long'].includes(words[0]);
  const selection = hasTier ? words.slice(1) : words;
  const command = hasTier ? commands[words[0].slice(2)] : commands.default;
  const env = {
    ...(hasTier && { BERTH_REPEAT_CASES: '1', BERTH_TEST_CASES: '1', BERTH_BASE_PATH: directory }),
    ...(hasTier && { BERTH_BASE_CASES: process.env.BERTH_TEST_CASES ?? '0.1' }),
    ...(selection.length === 0 && { BERTH_OTHER_TESTS: command.other }),
    ...toolEnvironment,
  };
  if (words.includes('--help') || words.includes('-h')) {
    process.stdout.write(`${commands.system.other}\n${commands.default.other}\nBoth take Vitest's arguments:\n\n`);
    return await runHere('vitest', ['run', '--help'], { env });
  }
  if (hasTier || words.length === 0) linkBasePrograms(env.PATH, directory);
  if (words.length === 0) {
    const checks = checkFindings().then((findings) => {
      if (findings.length > 0)
        process.stderr.write(`${findings.join('\n')}\nA check has failed. The tests continue.\n`);
      return findings;
    });
    const code = await runHere('vitest', ['run', ...command.args], { env: { ...env, PATH: directory } });
    await reportChecks(checks, '(beside the tests)');
    return code;
  }
  const args = hasTier || selectsAllFiles(selection, env, directory) ? [...command.args, ...selection] : selection;
  await ensureRequirements(selectedFiles(args, env, directory));
  return await runHere('vitest', ['run', ...args], { env });
}

const directory = mkdtempSync(join(tmpdir(), 'berth-test-'));
process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
process.on('SIGINT', () => process.exit(130));
try {
  await ensurePackages();
  process.exitCode = await runTests(process.argv.slice(2), directory);
} catch (error) {
  fail(error);
}
