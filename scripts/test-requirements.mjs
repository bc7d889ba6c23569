// What a test file needs besides Node.js. A file declares that in its first line, for example:
//   // Requires: root, nft, ip
// Plain JavaScript for Node >= 20, since the test commands use it before anything is installed.
import { spawnSync } from 'node:child_process';
import { accessSync, constants, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { programNames } from './program-table.mjs';
import { ensurePrograms, root } from './setup.mjs';

/** `docker` stands for a Docker Engine that responds. */
const knownRequirements = ['root', ...programNames];

/** The words of a file's `Requires` line. A long test without one gets every program that the setup can install. */
export function requirementsOf(file) {
  const [, list] = /^\/\/ Requires: (.*)/.exec(readFileSync(join(root, file), 'utf8')) ?? [];
  if (list === undefined) return file.startsWith('test/long/') ? ['root', ...programNames] : [];
  const words = list.split(',').map((word) => word.trim());
  const unknown = words.find((word) => !knownRequirements.includes(word));
  if (unknown !== undefined)
    throw new Error(`${file} requires "${unknown}"; expected one of ${knownRequirements.join(', ')}`);
  return words;
}

/** Whether the file's tests run fewer random cases in `npm test`, and all of them in `npm run test:long`. */
export function hasRandomCases(file) {
  return /^import .*\brandomCases\b.*'@berth\/testing'/m.test(readFileSync(join(root, file), 'utf8'));
}

/** Checks the requirements of the files, and installs the missing programs after one question. */
export async function ensureRequirements(files) {
  const needingRoot = files.filter((file) => requirementsOf(file).includes('root'));
  if (needingRoot.length > 0 && process.getuid() !== 0) {
    const others = needingRoot.length === 1 ? 'needs' : `and ${needingRoot.length - 1} more test files need`;
    throw new Error(
      `${needingRoot[0]} ${others} root. Run the command as root, or select only the tests that need nothing but Node.js: npm test -- --project unit --project integration --project 'slow*' PATH`,
    );
  }
  const wanted = new Set(files.flatMap(requirementsOf));
  // The tests prefer the plug-in, and a distribution's package could replace the installed engine.
  if (wanted.has('docker-compose') && spawnSync('docker', ['compose', 'version']).status === 0)
    wanted.delete('docker-compose');
  const programs = programNames.filter((name) => wanted.has(name) && name !== 'docker' && name !== 'dockerd');
  await ensurePrograms(programs, { docker: wanted.has('docker') });
}

/**
 * Fills `directory` with links to the commands on `searchPath`, except the programs that the setup can install. With
 * that directory as PATH, a test that lacks a `Requires` line fails on every machine, not only on a new one.
 */
export function linkBasePrograms(searchPath, directory) {
  // The repository checks list the files of the checkout with git.
  const seen = new Set(programNames.filter((name) => name !== 'git'));
  for (const source of searchPath.split(':').filter((each) => isAbsolute(each) && isReadable(each)))
    for (const name of readdirSync(source).filter((each) => !seen.has(each))) {
      seen.add(name);
      symlinkSync(join(source, name), join(directory, name));
    }
}

function isReadable(directory) {
  try {
    accessSync(`${directory}/`, constants.R_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
