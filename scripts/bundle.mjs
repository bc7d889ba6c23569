// Bundles the `berth` command with its libraries. Each entry is written to the path of its source, with `lib` for `src`,
// and the shared chunks to `packages/cli/lib/chunks`. In the bundle, `import.meta.url` of a module also has that path,
// so the sources find their files in the same way in a checkout and in a package.

import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const packages = fileURLToPath(new URL('../packages/', import.meta.url));
const command = join(packages, 'cli/src/main.ts');
/** The one module that changes a built-in object. Every process and thread gets it, whichever exports it uses. */
export const globalEffects = join(packages, 'api/src/schema/int64.ts');
/** Marks a path below `packages` until the directory of its chunk is known. */
const pathMark = 'berth-packages:';
/** Marks the entry that exports a library as `require` does. */
const libraryMark = '\0library:';
/** Marks a module that has only some exports of a package. */
const exportsMark = '\0exports:';
/** Large parts of libraries that Berth never calls. Each is replaced with a function that throws. */
const unusedParts = new RegExp(
  `/node_modules/(?:${[
    // BuildKit sessions, and engines that are reached through SSH.
    'dockerode/lib/session',
    'docker-modem/lib/ssh',
    // No route has a Fastify schema.
    '@fastify/ajv-compiler/index',
    '@fastify/fast-json-stringify-compiler/index',
    // gRPC's channelz service and load reports.
    '@grpc/proto-loader/build/src/index',
  ].join('|')})\\.js$`,
);
/** `ws` works without these native modules. */
const absentModules = ['bufferutil', 'utf-8-validate'];

export const isOwn = (id) => id.startsWith(packages) && !id.includes('/node_modules/', packages.length - 1);
/** Relative to `packages`. */
const builtPath = (id) => relative(packages, id).replace('/src/', '/lib/').replace(/\.ts$/, '.js');
const libraryPath = (id) => id.slice(id.lastIndexOf('/node_modules/') + 1);
const urlOf = (path) => `new URL(${JSON.stringify(pathMark + path)}, import.meta.url)`;

/** The source of an import of another package. `node_modules` may link to those of another checkout. */
export function ownSource(specifier) {
  const [, name, part = ''] = /^@berth\/([a-z-]+)(\/[a-z-]+)?$/.exec(specifier) ?? [];
  if (name === undefined) return undefined;
  const { exports } = JSON.parse(readFileSync(join(packages, name, 'package.json'), 'utf8'));
  return join(packages, name, exports[`.${part}`]);
}

/** Whether a module does more than declare things. Other modules are left out where none of their exports is used. */
export function hasStatements(program) {
  return program.body.some(({ type }) => !type.endsWith('Declaration') && type !== 'TSDeclareFunction');
}

/** `import('@berth/NAME')` would load the whole package, so it is narrowed to the names that the expression reads. */
export function withNamedExports(code) {
  const narrowed = (name, exports) =>
    `await import(${JSON.stringify(`${exportsMark}${name}/${exports.match(/\w+/g).join('-')}`)})`;
  return code
    .replaceAll(
      /\{([\w\s,]+)\} = await import\(\s*'@berth\/([a-z-]+)',?\s*\)/g,
      (_, names, name) => `{${names}} = ${narrowed(name, names)}`,
    )
    .replaceAll(
      /\(await import\('@berth\/([a-z-]+)'\)\)\.(\w+)/g,
      (_, name, used) => `(${narrowed(name, used)}).${used}`,
    );
}

/** The hooks that resolve the imports of other packages, also those that `withNamedExports` has narrowed. */
export const ownImports = {
  resolveId: { filter: { id: /^(?:@berth\/|\0exports:)/ }, handler: (id) => ownSource(id) ?? id },
  load: {
    filter: { id: /^\0exports:/ },
    handler(id) {
      const [name, exports] = id.slice(exportsMark.length).split('/');
      return `export { ${exports.replaceAll('-', ', ')} } from '@berth/${name}';`;
    },
  },
};

/** Makes an entry of every thread, child process and module on demand. Adds the paths of all but the processes to `late`. */
function ownModules(late) {
  const emitted = new Set();
  const programs = new Set([command]);
  function addEntry(context, id, fileName, importer) {
    if (!emitted.has(fileName))
      context.emitFile({ type: 'chunk', id, fileName, importer, preserveSignature: 'strict' });
    emitted.add(fileName);
    return fileName;
  }
  function withEntries(context, code, id) {
    const fromHere = (path) => `'./${relative(dirname(builtPath(id)), path)}'`;
    let found = 0;
    const result = code
      .replaceAll(/(workerOnDemand\()?new URL\('(\.[^']+\.ts)', import\.meta\.url\)/g, (_, thread = '', name) => {
        const source = resolve(dirname(id), name);
        const path = addEntry(context, source, builtPath(source));
        programs.add(source);
        if (thread !== '') found += late.push(path) && 1;
        return `${thread}new URL(${fromHere(path)}, import.meta.url)`;
      })
      .replaceAll(/\(\s*import\.meta\.url,\s*'([^']+)',?\s*\)/g, (_, name) => {
        const source = name.startsWith('.') ? resolve(dirname(id), name) : ownSource(name);
        const path =
          source === undefined
            ? addEntry(context, libraryMark + name, `cli/lib/libraries/${name}.js`, id)
            : addEntry(context, source, builtPath(source));
        found += late.push(path) && 1;
        return `(import.meta.url, ${fromHere(path)})`;
      });
    if (found !== (code.match(/(?<!function )\b(?:onDemand|workerOnDemand)[<(]/g)?.length ?? 0))
      context.error(
        `${id}: expected onDemand(import.meta.url, 'NAME') or workerOnDemand(new URL('./NAME.ts', import.meta.url))`,
      );
    return result;
  }
  return {
    name: 'own-modules',
    ...ownImports,
    transform: {
      filter: { id: /\.ts$/ },
      handler(code, id) {
        if (!isOwn(id)) return undefined;
        const url = urlOf(builtPath(id));
        const located = withEntries(this, withNamedExports(code), id)
          .replaceAll('import.meta.url', `${url}.href`)
          .replaceAll('import.meta.dirname', directoryOf(dirname(builtPath(id))));
        if (/import\.meta\.(?!url)/.test(located)) this.error(`${id}: expected only url or dirname of import.meta`);
        const prelude = programs.has(id) ? `import ${JSON.stringify(globalEffects)};` : '';
        return { code: prelude + located, moduleSideEffects: hasStatements(this.parse(code, { lang: 'ts' })) };
      },
    },
    renderChunk: (code, { fileName }) =>
      withoutBuiltinImports(code).replaceAll(pathMark, `${relative(dirname(fileName), '.')}/`),
  };
}

/** An import of a built-in module evaluates all its lazy exports: that of `node:http` loads the client of `fetch`. */
export function withoutBuiltinImports(code) {
  return code.replaceAll(/^import (?:(\{[^}]*\}|[\w$]+) from )?("node:[\w/]+");$/gm, (_, names, name) =>
    names === undefined
      ? ''
      : `const ${names.replaceAll(' as ', ': ')} = globalThis.process.getBuiltinModule(${name});`,
  );
}

function directoryOf(path) {
  return `globalThis.process.getBuiltinModule('node:url').fileURLToPath(${urlOf(path)})`;
}

function libraries() {
  return {
    name: 'libraries',
    resolveId: { filter: { id: /^\0library:/ }, handler: (id) => id },
    load: {
      filter: { id: [/^\0library:/, unusedParts] },
      handler: (id) =>
        id.startsWith(libraryMark)
          ? `const library = require('${id.slice(libraryMark.length)}'); export { library as 'module.exports' };`
          : `module.exports = () => { throw new Error('${libraryPath(id)} is not part of this package'); };`,
    },
    transform: {
      filter: { id: /\/node_modules\//, code: '__dirname' },
      handler: (code, id) => code.replaceAll(/\b__dirname\b/g, directoryOf(dirname(libraryPath(id)))),
    },
  };
}

/** Copies the files that are read from the disk: the sources that are not modules, and LevelDB's native module. */
function copyFiles(modules) {
  for (const entry of globSync('*/src/**/*.*', { cwd: packages, exclude: ['**/*.ts', 'dashboard/src/page/**'] })) {
    const path = join(packages, entry);
    if (!modules.has(path)) cpSync(path, join(packages, builtPath(path)));
  }
  const binding = [...modules].find((id) => id.endsWith('/classic-level/binding.js'));
  const prebuilds = join(dirname(binding), 'prebuilds');
  cpSync(prebuilds, join(packages, libraryPath(prebuilds)), {
    recursive: true,
    filter: (path) => !/\/prebuilds\/(?:android|win32)/.test(path),
  });
}

/** Writes the bundle, and returns the paths of the third-party files whose code is in it. */
export async function writeBundle() {
  const late = [];
  const { output } = await build({
    cwd: join(packages, '..'),
    input: { [builtPath(command).replace(/\.js$/, '')]: command },
    platform: 'node',
    external: absentModules,
    experimental: { attachDebugInfo: 'none' },
    transform: { target: 'node26' },
    plugins: [ownModules(late), libraries()],
    onLog(level, log) {
      if (level === 'warn' && log.code === 'UNRESOLVED_IMPORT') throw new Error(log.message);
    },
    output: {
      dir: packages,
      // With the hash, a running command never loads a chunk of another build.
      chunkFileNames: 'cli/lib/chunks/[name]-[hash].js',
      keepNames: true,
      comments: false,
      // V8 keeps a source at two bytes per character unless it is Latin-1. The line breaks stay, because Node prints the
      // whole line of an uncaught error.
      minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
    },
  });
  const chunks = new Map(output.map((chunk) => [chunk.fileName, chunk]));
  const lateFiles = new Set(late);
  for (const path of lateFiles) for (const name of chunks.get(path).imports) if (chunks.has(name)) lateFiles.add(name);
  mkdirSync(join(packages, 'world/lib'), { recursive: true });
  writeFileSync(join(packages, 'world/lib/on-demand.json'), JSON.stringify([...lateFiles].sort()));
  const modules = new Set(
    output.flatMap((chunk) => Object.keys(chunk.modules).filter((id) => chunk.modules[id].renderedLength > 0)),
  );
  copyFiles(modules);
  return [...modules].filter((id) => id.includes('/node_modules/') && !unusedParts.test(id));
}
