// Bundles the client commands of a checkout into the directory in the first argument, for
// `packages/cli/src/command-cache.ts`. Unlike in a package, `import.meta.url` stays the URL of the source, so the
// commands find the files of the checkout, and their threads and child processes run the sources.

import { globSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { fileStamp, lockName } from '../packages/cli/src/command-cache.ts';
import {
  globalEffects,
  hasStatements,
  isOwn,
  ownImports,
  ownSource,
  withNamedExports,
  withoutBuiltinImports,
} from './bundle.mjs';

const root = resolve(fileURLToPath(new URL('..', import.meta.url)));
const directory = process.argv[2];
const entryId = '\0command';
/** A running command may still need the chunks of an earlier build, so they are removed only after this time. */
const keptMs = 24 * 3_600_000;

// The command that has started this build is still running.
setPriority(19);

const inputs = {};
const stamp = (path) => {
  inputs[path] ??= fileStamp(path);
};
// These decide how imports are resolved and how the sources are transformed.
const settings = ['tsconfig.json', 'node_modules/.package-lock.json', 'packages/*/package.json', 'scripts/*bundle.mjs'];
for (const path of globSync(settings, { cwd: root })) stamp(join(root, path));

const checkoutModules = {
  name: 'checkout-modules',
  resolveId: {
    filter: {
      id: /^(?:\0command$|(?:@grpc\/grpc-js|dockerode|ws)$|@berth\/(?:control-plane|fork|node-agent|store)(?:\/|$))/,
    },
    handler(id) {
      if (id === entryId) return id;
      // `onDemand` loads `ws` from `node_modules`, and a second copy would not recognize its sockets.
      const external = id.startsWith('@berth/') ? pathToFileURL(ownSource(id)).href : id;
      return { id: external, external: true, moduleSideEffects: false };
    },
  },
  load(id) {
    if (isAbsolute(id)) stamp(id);
    if (id !== entryId) return undefined;
    return `import ${JSON.stringify(globalEffects)};
      export { allowDistantHosts } from '@berth/world';
      export { runCommandLine } from ${JSON.stringify(join(root, 'packages/cli/src/command-line.ts'))};`;
  },
  transform: {
    filter: { id: /\.ts$/ },
    handler(code, id) {
      if (!isOwn(id)) return undefined;
      const located = withNamedExports(code)
        .replaceAll('import.meta.url', () => JSON.stringify(pathToFileURL(id).href))
        .replaceAll('import.meta.dirname', () => JSON.stringify(dirname(id)));
      return { code: located, moduleSideEffects: hasStatements(this.parse(code, { lang: 'ts' })) };
    },
  },
  renderChunk: withoutBuiltinImports,
};

const options = {
  cwd: root,
  input: { command: entryId },
  platform: 'node',
  experimental: { attachDebugInfo: 'none' },
  transform: { target: 'node26' },
  plugins: [checkoutModules, { name: 'own-imports', ...ownImports }],
  onLog(level, log) {
    if (level === 'warn' && log.code === 'UNRESOLVED_IMPORT') throw new Error(log.message);
  },
  write: false,
  output: {
    entryFileNames: '[name]-[hash].mjs',
    chunkFileNames: '[name]-[hash].mjs',
    keepNames: true,
    comments: false,
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
  },
};

/** Other commands may read the directory, or build the same files, at the same time. */
function write(name, text) {
  const temporary = join(directory, `${name}.${process.pid}`);
  writeFileSync(temporary, text);
  renameSync(temporary, join(directory, name));
}

mkdirSync(directory, { recursive: true, mode: 0o700 });
let entry;
try {
  const { output } = await build(options);
  for (const { code, fileName } of output) write(fileName, code);
  entry = output.find(({ isEntry }) => isEntry).fileName;
} finally {
  // Without an entry, the commands run their sources, and try no other build until an input changes.
  write('record.json', JSON.stringify({ root, entry, inputs }));
  rmSync(join(directory, lockName), { force: true });
}
for (const path of readdirSync(directory).map((name) => join(directory, name)))
  if (statSync(path, { throwIfNoEntry: false })?.mtimeMs < Date.now() - keptMs) rmSync(path, { force: true });
