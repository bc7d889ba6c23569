// Turns the output of build.mjs into the files of an installation, for either architecture.
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  createReadStream,
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { unpackFiles } from '../packages/cli/src/machine/file-archive.ts';
import { buildFile } from '../packages/upgrade/src/build.ts';
import { expectArchitecture, expectIntegrity, nodeDirectory, prebuildsDirectory } from './architectures.mjs';
import { root } from './setup.mjs';

export const readJson = (...path) => JSON.parse(readFileSync(join(...path), 'utf8'));

/** Runs a command in the checkout, and returns its output. */
export function run(command, args, env = {}) {
  const options = { cwd: root, encoding: 'utf8', env: { ...process.env, ...env } };
  const { error, status, stderr, stdout } = spawnSync(command, args, options);
  if (status !== 0) throw new Error(`${command} ${args[0]} failed\n${stderr ?? error.message}`, { cause: error });
  return stdout;
}

export function scratchDirectory() {
  const path = mkdtempSync(join(tmpdir(), 'berth-build-'));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}

/** Copies what `npm pack` packs, except the README. */
export function copyBuild(home) {
  for (const path of globSync([...readJson(root, 'package.json').files, 'LICENSE', 'package.json'], { cwd: root }))
    cpSync(join(root, path), join(home, path), { recursive: true });
}

/** Builds for this machine into `home`. Like `postpack`, it leaves no build output in the checkout. */
export async function buildInto(home) {
  // `npm ci` installs it only on Linux.
  const pinned = join(root, `node_modules/node-linux-${process.arch}`);
  if (!existsSync(pinned)) await downloadNode(process.arch, pinned, ['package.json']);
  try {
    run(process.execPath, ['scripts/build.mjs']);
    copyBuild(home);
  } finally {
    for (const path of globSync(['packages/*/lib', 'packages/node_modules', 'third-party*'], { cwd: root }))
      rmSync(join(root, path), { recursive: true, force: true });
  }
}

/** Turns the result of `buildInto` into the installation for an architecture, and checks its binaries. */
export async function setArchitecture(home, architecture) {
  if (architecture !== process.arch) {
    rmSync(join(home, nodeDirectory(process.arch)), { recursive: true });
    await downloadNode(architecture, join(home, nodeDirectory(architecture)));
    writeFileSync(join(home, buildFile), `${JSON.stringify({ ...readJson(home, buildFile), architecture })}\n`);
  }
  removePrebuilds(home, (name) => name.startsWith('linux-') && name !== `linux-${architecture}`);
  expectArchitecture(home, architecture);
}

/** Removes the native modules of some platforms, such as `linux-arm`. */
export function removePrebuilds(home, isUnwanted) {
  for (const name of readdirSync(join(home, prebuildsDirectory)).filter(isUnwanted))
    rmSync(join(home, prebuildsDirectory, name), { recursive: true });
}

/** `npm ci` installs only the Node.js of this machine. */
async function downloadNode(architecture, directory, more = []) {
  const name = `node-linux-${architecture}`;
  const { integrity, version } = readJson(root, 'package-lock.json').packages[`node_modules/${name}`];
  using scratch = scratchDirectory();
  run('npm', [
    'pack',
    `${name}@${version}`,
    '--prefer-offline',
    '--loglevel=error',
    '--pack-destination',
    scratch.path,
  ]);
  const archive = join(scratch.path, `${name}-${version}.tgz`);
  expectIntegrity(archive, integrity);
  const unpacked = join(scratch.path, 'package');
  await pipeline(createReadStream(archive), createGunzip(), (bytes) => unpackFiles(bytes, 'package', unpacked));
  for (const file of ['bin/node', 'LICENSE', ...more]) cpSync(join(unpacked, file), join(directory, file));
}

/** Makes the modes in a package independent of the builder's umask. */
export function normalizeModes(directory) {
  run('chmod', ['-R', 'u=rwX,go=rX,a-s', directory]);
}
