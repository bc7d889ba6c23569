// `npm run release [DIRECTORY]` builds the files of a release from the checked-out commit (docs/internals/releasing.md).
// Plain JavaScript for Node >= 20, since it runs before anything is installed.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ensurePackages, node, root, runHere } from './setup.mjs';
import { fail } from './terminal.mjs';

const usage = 'npm run release [DIRECTORY]';
const defaultDirectory = 'out/release';
const changesShownMax = 10;

function expectCleanCheckout() {
  if (!existsSync(join(root, '.git')))
    throw new Error(`a release is built from a commit, but ${root} is not a Git checkout`);
  const args = ['status', '--porcelain', '--untracked-files=normal'];
  const { error, status, stderr, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  if (status !== 0) throw new Error(`git status failed: ${error?.message ?? stderr.trim()}`);
  if (stdout === '') return;
  const lines = stdout.trimEnd().split('\n');
  const rest = lines.length > changesShownMax ? [`and ${lines.length - changesShownMax} more`] : [];
  const changes = [...lines.slice(0, changesShownMax), ...rest].join('\n');
  throw new Error(`a release is built from a commit, but the checkout is modified. Commit or remove:\n${changes}`);
}

function expectChangelogSection() {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const file = join(root, 'CHANGELOG.md');
  const sections = (existsSync(file) ? readFileSync(file, 'utf8') : '').split(/^## /m).slice(1);
  if (!sections.some((text) => text.trim().startsWith(`${version}\n`)))
    throw new Error(`CHANGELOG.md does not describe version ${version}. Add a section "## ${version}", and commit it`);
}

async function release(args) {
  if (args.includes('--help') || args.includes('-h')) {
    process.stdout.write(`Usage: ${usage}\nBuilds the files of a release, by default in ${defaultDirectory}.\n`);
    return 0;
  }
  if (args.length > 1 || /^(?:-|$)/.test(args[0] ?? defaultDirectory))
    throw new Error(`expected "${usage}", got the arguments ${JSON.stringify(args)}`);
  expectCleanCheckout();
  expectChangelogSection();
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch))
    throw new Error(`a release is built on Linux for x64 or arm64, but this is ${process.platform}/${process.arch}`);
  // The bundle contains the installed libraries, so they must be those of the lock file.
  await ensurePackages();
  const directory = args[0] === undefined ? join(root, defaultDirectory) : resolve(args[0]);
  if (Number.parseInt(process.versions.node, 10) < 26) return await runHere(node, [process.argv[1], directory]);
  const { writeRelease } = await import('./release-steps.mjs');
  await writeRelease(directory);
  return 0;
}

try {
  process.exitCode = await release(process.argv.slice(2));
} catch (error) {
  fail(error);
}
