// Copies the modules of a built server and agent into one file, from which a running process loads modules on demand.
// packages/world/src/module-hooks.ts describes the format. build.mjs runs this script in a process of its own.

import { readFileSync, writeFileSync } from 'node:fs';
import { registerHooks } from 'node:module';

const root = new URL('../packages/', import.meta.url).href;
const pathOf = (url = '') => (url.startsWith(root) ? url.slice(root.length) : undefined);
const index = { paths: {}, modules: {} };
const sources = [];
let offset = 0;

registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context);
    const [parent, path] = [pathOf(context.parentURL), pathOf(resolved.url)];
    const kind = [...context.conditions].includes('require') ? 'require' : 'import';
    if (parent !== undefined && path !== undefined)
      index.paths[`${kind} ${parent.replace(/[^/]*$/, '')} ${specifier}`] = path;
    return resolved;
  },
  load(url, context, next) {
    const loaded = next(url, context);
    const path = pathOf(url);
    if (path === undefined || path in index.modules || !/\.(?:[cm]?js|json)$/.test(path)) return loaded;
    const source = readFileSync(new URL(url));
    // `require` reports no format for the files of a package that does not state its type.
    index.modules[path] = [loaded.format ?? (path.endsWith('.json') ? 'json' : 'commonjs'), offset, source.length];
    sources.push(source);
    offset += source.length;
    return loaded;
  },
});

for (const path of ['cli/lib/services.js', 'control-plane/lib/index.js', 'node-agent/lib/index.js'])
  await import(root + path);
const { loadAllOnDemand } = await import(`${root}world/lib/index.js`);
for (const worker of loadAllOnDemand())
  await import(worker).catch((error) => {
    // The main module of a thread refuses to run here, after its imports have been loaded.
    if (!error.message.includes('worker thread')) throw error;
  });

const text = Buffer.from(JSON.stringify(index));
const length = Buffer.alloc(4);
length.writeUInt32BE(text.length);
writeFileSync(new URL('world/lib/modules.archive', root), Buffer.concat([length, text, ...sources]));
