// Builds what the npm package, the Debian package and the container image contain: the bundle (bundle.mjs), the
// dashboard, the manual, Node.js and the licence notices. npm runs this script when it packs. A checkout needs no build.
// `--image DIRECTORY` copies the result there, without Node.js and the build's identity, which the image gets from its
// base and its environment.

import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdirSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const packages = join(root, 'packages');
const imageDirectory = process.argv[2] === '--image' ? process.argv[3] : undefined;
const isImage = imageDirectory !== undefined;
const pinnedNode = `node_modules/node-linux-${process.arch}`;
// `npm install -g` of a git URL does not install the dependencies first, although it should. Instead it links the
// global package path to this temporary directory, and later unpacks the package at that path (npm/cli#8440,
// npm/cli#3692).
if (!existsSync(join(root, 'node_modules'))) {
  // Include dev dependencies: they build the bundle and the dashboard, but are not shipped.
  run('npm', ['ci', '--global=false', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund']);
  const { npm_config_global: isGlobal, npm_config_global_prefix: prefix = '' } = process.env;
  const place = join(prefix, 'lib/node_modules/berth');
  if (isGlobal === 'true' && existsSync(place) && lstatSync(place).isSymbolicLink()) {
    unlinkSync(place);
    mkdirSync(place);
  }
}
// npm runs this script with the user's Node, which may be too old for the sources.
if (Number.parseInt(process.versions.node, 10) < 26) {
  run(join(root, pinnedNode, 'bin/node'), process.argv.slice(1));
  process.exit();
}

function run(command, args) {
  const { error, status } = spawnSync(command, args, { cwd: root, stdio: 'inherit' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed`, { cause: error });
}

/** The version identifies the build, so each build from modified or unknown sources gets its own. */
async function writeIdentity() {
  const { buildFile, sourceBuild } = await import('../packages/upgrade/src/build.ts');
  const build = sourceBuild();
  const isExact = changes.status === 0 && changes.stdout === '' && !build.version.endsWith('+unknown');
  const own = isExact
    ? build.version
    : `${build.version}.${new Date().toISOString().replaceAll(/\D/g, '').slice(0, 14)}`;
  // `berth server add` builds in a copy without Git, and identifies the sources itself.
  const version = process.env.BERTH_BUILD_VERSION || own;
  mkdirSync(dirname(join(root, buildFile)), { recursive: true });
  writeFileSync(join(root, buildFile), `${JSON.stringify({ ...build, version })}\n`);
}

// Node 20 does not have this function.
const { globSync } = await import('node:fs');
for (const path of globSync(['*/lib', 'node_modules'], { cwd: packages }))
  rmSync(join(packages, path), { recursive: true });
const changes = spawnSync('git', ['status', '--porcelain'], { cwd: root, encoding: 'utf8' });
// These import the dependencies, which may have been installed only just now.
const { writeBundle } = await import('./bundle.mjs');
const { writeNotices } = await import('./notices.mjs');
const { copyBuild } = await import('./package-files.mjs');

const bundled = await writeBundle();
run(process.execPath, [join(packages, 'dashboard/src/build-page.ts')]);
run(process.execPath, [join(packages, 'dashboard/src/build-manual.ts')]);
if (!isImage) {
  await writeIdentity();
  // npm does not see the files at this path, so it does not build, replace or download anything.
  for (const file of ['bin/node', 'LICENSE']) cpSync(join(root, pinnedNode, file), join(packages, pinnedNode, file));
}
writeNotices(bundled, isImage ? undefined : join(root, pinnedNode));
if (isImage) copyBuild(imageDirectory);
