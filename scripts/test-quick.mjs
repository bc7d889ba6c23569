// npm run test:quick: types, style, dead code, the repository checks, and those unit and integration tests of the changed
// packages that the change reaches.
// Compared is with where this branch left the one it follows; `npm run test:quick -- COMMIT` compares with that commit.
import { spawnSync } from 'node:child_process';
import { checkFindings, reportChecks, toolEnvironment } from './checks.mjs';
import { ensurePackages, root, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

const projects = ['unit', 'integration', 'slow', 'slow-unit'].flatMap((name) => ['--project', name]);

/** The output of a command; undefined when it fails. */
function outputOf(command, ...args) {
  const options = { cwd: root, env: toolEnvironment, encoding: 'utf8', maxBuffer: 1 << 26 };
  const { status, stdout } = spawnSync(command, args, options);
  return status === 0 ? stdout : undefined;
}

function branchPoint() {
  const points = ['@{upstream}', 'origin/HEAD', 'main'].map((upstream) =>
    outputOf('git', 'merge-base', 'HEAD', upstream),
  );
  return points.find((point) => point !== undefined)?.trim() ?? 'HEAD';
}

/** Paths relative to the root. */
function testsReachedSince(commit) {
  const changed = outputOf('git', 'diff', '--name-only', commit) ?? '';
  const created = outputOf('git', 'ls-files', '--others', '--exclude-standard') ?? '';
  const packages = new Set(`${changed}${created}`.match(/^packages\/[^/]+\//gm));
  if (packages.size === 0) return [];
  const listed = outputOf('vitest', 'list', ...projects, '--changed', commit, '--filesOnly', '--json') ?? '[]';
  return JSON.parse(listed)
    .map(({ file }) => file.slice(root.length))
    .filter((file) => [...packages].some((directory) => file.startsWith(directory)));
}

try {
  await ensurePackages();
  await reportChecks(checkFindings());
  const tests = testsReachedSince(process.argv[2] ?? branchPoint());
  process.exitCode = await runHere('vitest', ['run', ...projects, 'test/repository', ...tests], {
    env: toolEnvironment,
  });
} catch (error) {
  fail(error);
}
