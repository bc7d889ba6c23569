// Hooks for Node's module loader. A worker thread receives these functions as text, because it may start after their
// file has been replaced. They must therefore use nothing outside their own bodies.
import type { ModuleHooks } from 'node:module';

/**
 * Resolves the imports of Berth's own modules without the file system. Node would look for links and for the nearest
 * `package.json` for each of them, which is a third of the time to load. `root` is the URL of `packages/`.
 */
export function resolveDirectly(root: string): ModuleHooks {
  const packages = new Map<string, { readonly url: string }>();
  return process.getBuiltinModule('node:module').registerHooks({
    resolve(specifier, context, next) {
      const { parentURL = '' } = context;
      const isOwn = parentURL.startsWith(root) && !parentURL.includes('/node_modules/', root.length - 1);
      if (!isOwn) return next(specifier, context);
      const format = specifier.endsWith('.ts') ? 'module-typescript' : specifier.endsWith('.js') ? 'module' : undefined;
      if (specifier.startsWith('.') && format !== undefined && parentURL.endsWith(specifier.slice(-3)))
        return { url: new URL(specifier, parentURL).href, format, shortCircuit: true };
      if (!specifier.startsWith('@berth/')) return next(specifier, context);
      const resolved = packages.get(specifier) ?? next(specifier, context);
      packages.set(specifier, resolved);
      return { ...resolved, shortCircuit: true };
    },
  });
}

/**
 * The first part of a module archive, after its length in four bytes. The sources follow it. Paths are relative to
 * `packages/`. `scripts/archive-modules.mjs` writes the file.
 */
interface ArchiveIndex {
  /** By `import` or `require`, the importing module's directory and the specifier, separated by spaces. */
  readonly paths: Readonly<Record<string, string>>;
  readonly modules: Readonly<Record<string, readonly [format: string, offset: number, length: number]>>;
}

/** Loads modules from the open archive of a built package instead of from their files. */
export function readFromArchive(root: string, descriptor: number): ModuleHooks {
  const read = (position: number, length: number): Buffer => {
    const bytes = Buffer.allocUnsafe(length);
    if (process.getBuiltinModule('node:fs').readSync(descriptor, bytes, 0, length, position) === length) return bytes;
    throw new Error('the module archive of this installation is truncated; install the package again');
  };
  const indexBytes = read(0, 4).readUInt32BE();
  const { modules, paths } = JSON.parse(read(4, indexBytes).toString()) as ArchiveIndex;
  const pathOf = (url: string): string => (url.startsWith(root) ? url.slice(root.length) : '');
  return process.getBuiltinModule('node:module').registerHooks({
    resolve(specifier, context, next) {
      const directory = pathOf(context.parentURL ?? '').replace(/[^/]*$/, '');
      const kind = [...context.conditions].includes('require') ? 'require' : 'import';
      const path = paths[`${kind} ${directory} ${specifier}`] ?? pathOf(specifier);
      const format = modules[path]?.[0];
      return format === undefined ? next(specifier, context) : { url: root + path, format, shortCircuit: true };
    },
    load(url, context, next) {
      const entry = modules[pathOf(url)];
      if (entry === undefined) return next(url, context);
      const [format, offset, length] = entry;
      return { format, source: read(4 + indexBytes + offset, length).toString(), shortCircuit: true };
    },
  });
}
