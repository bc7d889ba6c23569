// Builds the package for `npm install -g`. Node does not strip types under node_modules, so each `packages/*/src` gets
// a sibling `lib` with the same files as JavaScript. npm runs this script when it packs. A checkout needs no build.

import { spawnSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import * as nodeModule from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const packages = fileURLToPath(new URL('../packages', import.meta.url));
const { stripTypeScriptTypes } = nodeModule;

const root = fileURLToPath(new URL('..', import.meta.url));
const pinnedNode = `node_modules/node-linux-${process.arch}`;
// `npm install -g` of a git URL does not install the dependencies first, although it should. Instead it links the
// global package path to this temporary directory, and later unpacks the package at that path (npm/cli#8440,
// npm/cli#3692).
if (!existsSync(join(root, 'node_modules'))) {
  // Include dev dependencies: they build the dashboard, but are not shipped.
  run('npm', ['ci', '--global=false', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund']);
  const { npm_config_global: isGlobal, npm_config_global_prefix: prefix = '' } = process.env;
  const place = join(prefix, 'lib/node_modules/berth');
  if (isGlobal === 'true' && existsSync(place) && lstatSync(place).isSymbolicLink()) {
    unlinkSync(place);
    mkdirSync(place);
  }
}
// npm runs this script with the user's Node, which may be too old to strip types.
if (stripTypeScriptTypes === undefined) {
  run(join(root, pinnedNode, 'bin/node'), [fileURLToPath(import.meta.url)]);
  process.exit();
}

function run(command, args) {
  const { error, status } = spawnSync(command, args, { cwd: root, stdio: 'inherit' });
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} failed`, { cause: error });
}

/** Maps an import of a file in the same package, or of another package, to its built path. */
function builtName(name, directory, file) {
  const [, own, part = ''] = /^@berth\/([a-z-]+)(\/[a-z-]+)?$/.exec(name) ?? [];
  if (own !== undefined) {
    const from = join(packages, directory, 'lib', dirname(file));
    const source = JSON.parse(readFileSync(join(packages, own, 'package.json'), 'utf8')).exports[`.${part}`];
    return relative(from, join(packages, own, source.replace(/^\.\/src(.*)\.ts$/, 'lib$1.js')));
  }
  const isFile = /^\.\.?\//.test(name) && existsSync(join(packages, directory, 'src', dirname(file), name));
  return isFile ? name.replace(/\.ts$/, '.js') : name;
}

/** The directories under `packages` that the `berth` command depends on. */
function ownPackages(directory = 'cli', found = new Set()) {
  if (found.has(directory)) return found;
  found.add(directory);
  const { dependencies = {} } = JSON.parse(readFileSync(join(packages, directory, 'package.json'), 'utf8'));
  for (const name of Object.keys(dependencies))
    if (name.startsWith('@berth/')) ownPackages(name.slice('@berth/'.length), found);
  return found;
}

/** The dashboard's sources and build script. The package contains only their output. */
const isDashboardSource = (file) => file.startsWith('page/') || file === 'build-page.ts';

for (const directory of ownPackages()) {
  const source = join(packages, directory, 'src');
  const target = join(packages, directory, 'lib');
  rmSync(target, { recursive: true, force: true });
  for (const entry of readdirSync(source, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const file = relative(source, path);
    if (directory === 'dashboard' && isDashboardSource(file)) continue;
    mkdirSync(dirname(join(target, file)), { recursive: true });
    if (!file.endsWith('.ts')) {
      copyFileSync(path, join(target, file));
      continue;
    }
    // Types are replaced by spaces, so that lines and columns in stack traces match the source.
    const code = stripTypeScriptTypes(readFileSync(path, 'utf8')).replaceAll(
      // Generated files use double quotes.
      /(['"])(@berth\/[a-z-]+(?:\/[a-z-]+)?|\.\.?\/[^'"\n]+\.ts)\1/g,
      (_, quote, name) => `${quote}${builtName(name, directory, file)}${quote}`,
    );
    writeFileSync(join(target, file.replace(/\.ts$/, '.js')), code);
  }
}

// The version identifies the build, so each build from modified or unknown sources gets its own.
const { buildFile, sourceBuild } = await import('../packages/upgrade/src/build.ts');
const build = sourceBuild();
const changes = spawnSync('git', ['status', '--porcelain'], { cwd: root, encoding: 'utf8' });
const isExact = changes.status === 0 && changes.stdout === '' && !build.version.endsWith('+unknown');
const version = isExact
  ? build.version
  : `${build.version}.${new Date().toISOString().replaceAll(/\D/g, '').slice(0, 14)}`;
writeFileSync(join(root, buildFile), `${JSON.stringify({ ...build, version })}\n`);

run(process.execPath, [join(packages, 'dashboard/src/build-page.ts')]);

// Bundle the locked third-party packages and the Node binary for this platform. npm does not see them at this path, so
// it does not build, replace or download anything.
const { packages: locked } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
const isNeeded = ({ dev, devOptional, link, optional }) => !(dev || devOptional || link || optional);
rmSync(join(packages, 'node_modules'), { recursive: true, force: true });
for (const [path, entry] of Object.entries(locked)) {
  if (!path.startsWith('node_modules/') || !isNeeded(entry)) continue;
  cpSync(join(root, path), join(packages, path), {
    recursive: true,
    filter: (file) =>
      !/\.(?:[cm]?ts|map)$/.test(file) && !file.slice(root.length + path.length).includes('/node_modules'),
  });
}
for (const file of ['bin/node', 'LICENSE']) cpSync(join(root, pinnedNode, file), join(packages, pinnedNode, file));

run(process.execPath, [join(root, 'scripts/archive-modules.mjs')]);
